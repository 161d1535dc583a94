# A release is compiled with -O2, which builds faster. These paths get -O3, because loads, commits and queries run measurably
# fewer instructions with it. Before adding one, compare both builds with scripts/bench or `valgrind --tool=cachegrind`.
set(hot_paths
  platform/buffer.c platform/digest.c
  store/arrow store/edges store/format store/fragment store/index store/pack store/read store/search store/value
  query/algo query/graph query/run query/value query/vector
  worker adapters/mutate adapters/query/statement.c lib/handle.c
  ops/cypher ops/output ops/input/bind/bound_format.c ops/input/import/summary.c
  ops/input/import/groups.c)

foreach(path ${hot_paths})
  if(NOT EXISTS ${PROJECT_SOURCE_DIR}/${path})
    message(FATAL_ERROR "${path} does not exist: correct cmake/optimization.cmake")
  endif()
  set(sources ${path})
  if(IS_DIRECTORY ${PROJECT_SOURCE_DIR}/${path})
    file(GLOB_RECURSE sources ${path}/*.c) # modules.cmake configures again when a file is added
  endif()
  if(CMAKE_BUILD_TYPE STREQUAL Release AND CMAKE_C_FLAGS_RELEASE MATCHES -O2)
    set_property(SOURCE ${sources} APPEND PROPERTY COMPILE_OPTIONS -O3)
  endif()
endforeach()
