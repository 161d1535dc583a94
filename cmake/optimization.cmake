# A release is compiled with -O2, which builds faster. These sources get -O3, because loads, commits and queries run up to
# 16% more instructions without it. Measure before adding one.
file(GLOB_RECURSE hot_sources
  platform/buffer.c platform/digest.c
  store/arrow/*.c store/edges/*.c store/format/*.c store/fragment/*.c store/index/*.c store/read/*.c store/search/*.c store/value/*.c
  query/algo/*.c query/graph/*.c query/run/*.c query/value/*.c query/vector/*.c
  worker/*.c adapters/mutate/*.c adapters/query/statement.c lib/handle.c
  ops/cypher/*.c ops/output/*.c ops/input/bind/bound_format.c ops/input/import/summary.c ops/input/import/survey.c)
if(CMAKE_BUILD_TYPE STREQUAL Release AND CMAKE_C_FLAGS_RELEASE MATCHES -O2)
  set_property(SOURCE ${hot_sources} APPEND PROPERTY COMPILE_OPTIONS -O3)
endif()
