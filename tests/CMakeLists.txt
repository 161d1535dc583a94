# The tests, one folder per area, each test labelled with its area:
#   tests/<area>/test_*.c    a cmocka program, linked with the others of its area into one executable (support/area.h). The
#                            other .c files of the folder help its tests; tests/support/*.c help all of them.
#   tests/<area>/test_*.py   a script, run with the Python of build/venv when that is there (scripts/setup makes it; pyarrow and
#                            polars live in it), else the machine's.
#   tests/<area>/test_*.sh   a script, run with bash.
#   tests/fuzz/              fuzz targets; their kept corpus is replayed as tests of the area fuzz
#   tests/windows/           not built here: scripts/test --windows runs it
#   tests/golden/            small files of every format; C tests find them through TEST_GOLDEN_DIR
# Scripts get SLUICE (the program), SLUICE_SOURCE_DIR and SLUICE_BUILD_DIR in their environment. Exit status 77: skipped.
pkg_check_modules(CMOCKA REQUIRED IMPORTED_TARGET cmocka)

# Many programs link the same libraries: mold does that several times as fast.
find_program(mold ld.mold)
if(mold AND NOT SLUICE_FUZZ)
  add_link_options(-fuse-ld=mold)
endif()

file(GLOB simdisk CONFIGURE_DEPENDS simdisk/*.c)
add_library(sluice_simdisk STATIC ${simdisk})
target_link_libraries(sluice_simdisk PUBLIC sluice_platform PRIVATE sluice_options)
target_compile_options(sluice_simdisk PRIVATE ${allocation_port})

file(GLOB support CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/support/*.c)
add_library(sluice_test_support STATIC ${support})
target_link_libraries(sluice_test_support PUBLIC sluice_cli sluice_simdisk sluice_options PkgConfig::CMOCKA)

# Only these sources get the checkout's path, so that ccache can share all other objects among checkouts.
set_property(SOURCE arrow/foreign.c arrow/test_metadata.c coord/test_golden_intent.c fragment/test_golden.c
  fragment/test_key_directory.c load/test_conversion_table.c sim/scenes.c sim/test_sim.c support/seeds.c
  PROPERTY COMPILE_DEFINITIONS TEST_GOLDEN_DIR="${CMAKE_CURRENT_SOURCE_DIR}/golden")

set(python python3)
if(EXISTS ${PROJECT_SOURCE_DIR}/build/venv/bin/python)
  set(python ${PROJECT_SOURCE_DIR}/build/venv/bin/python)
endif()
set(script_environment SLUICE_SOURCE_DIR=${PROJECT_SOURCE_DIR} SLUICE_BUILD_DIR=${PROJECT_BINARY_DIR}
  PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}
  # build/venv has no bytecode, and many container images forbid writing it: each process would compile pandas again.
  PYTHONDONTWRITEBYTECODE= PYTHONPYCACHEPREFIX=${PROJECT_SOURCE_DIR}/build/bytecode
  PYTHONHASHSEED=0 # otherwise the order of a set of strings changes what a seed chooses
  TEST_RARE_GC=1 # see scripts/setup
  OPENBLAS_NUM_THREADS=1) # its idle threads spin whenever NumPy is imported
if(TARGET sluice)
  list(APPEND script_environment SLUICE=$<TARGET_FILE:sluice>)
endif()

function(sluice_test area name) # COMMAND...
  set(timeout 1800) # for a hang; the longest tests take 750 s beside five others on two processors
  if(DEFINED ENV{SLUICE_LONG})
    set(timeout 7200)
  elseif(DEFINED ENV{UNSAMPLED})
    set(timeout 2400) # a whole sweep under ASan, on a third of a processor
  endif()
  add_test(NAME ${area}.${name} COMMAND ${PROJECT_SOURCE_DIR}/scripts/lib/timed ${ARGN})
  set_property(GLOBAL PROPERTY command_of_${area}.${name} ${ARGN})
  set_tests_properties(${area}.${name} PROPERTIES LABELS ${area} TIMEOUT ${timeout} SKIP_RETURN_CODE 77)
  if(SLUICE_COVERAGE) # one mapped file for each program that the test runs, which all of its processes share
    set_tests_properties(${area}.${name} PROPERTIES
      ENVIRONMENT_MODIFICATION LLVM_PROFILE_FILE=set:${PROJECT_BINARY_DIR}/profiles/${area}.${name}/%m%c.profraw)
  endif()
endfunction()

function(sluice_script_test area script interpreter)
  get_filename_component(name ${script} NAME_WE)
  sluice_test(${area} ${name} ${interpreter} ${script})
  set_tests_properties(${area}.${name} PROPERTIES ENVIRONMENT "${script_environment}")
endfunction()

set(standalone test_promotion test_fork_allocation test_lib_budget test_lib_delegation) # programs that replace functions

file(GLOB areas CONFIGURE_DEPENDS LIST_DIRECTORIES true ${CMAKE_CURRENT_SOURCE_DIR}/*)
foreach(area_dir ${areas})
  if(NOT IS_DIRECTORY ${area_dir})
    continue()
  endif()
  get_filename_component(area ${area_dir} NAME)
  if(area MATCHES "^(support|simdisk|fuzz|bench|windows)$")
    continue()
  endif()
  # These look at the sources, documents and the model alone: one build is enough.
  if(SLUICE_SANITIZE AND area MATCHES "^(tree|contracts|model)$")
    continue()
  endif()
  file(GLOB programs CONFIGURE_DEPENDS ${area_dir}/test_*.c)
  file(GLOB helpers CONFIGURE_DEPENDS ${area_dir}/*.c)
  set(libraries sluice_test_support)
  if(programs)
    list(REMOVE_ITEM helpers ${programs})
  endif()
  if(programs AND helpers)
    add_library(sluice_test_${area} STATIC ${helpers})
    target_link_libraries(sluice_test_${area} PUBLIC sluice_test_support)
    target_include_directories(sluice_test_${area} PUBLIC ${area_dir})
    list(PREPEND libraries sluice_test_${area})
  endif()
  foreach(source ${programs})
    get_filename_component(program ${source} NAME_WE)
    if(program IN_LIST all_programs) # they share one directory, so one would silently run in place of the other
      message(FATAL_ERROR "two areas have a test program called ${program}")
    endif()
    list(APPEND all_programs ${program})
    set(executable area_${area})
    if(program IN_LIST standalone)
      set(executable ${program})
    else()
      set_property(SOURCE ${source} APPEND PROPERTY COMPILE_DEFINITIONS TEST_PROGRAM="${program}")
      set_property(SOURCE ${source} PROPERTY COMPILE_OPTIONS -include tests/support/area.h)
      file(CREATE_LINK ${executable} ${CMAKE_CURRENT_BINARY_DIR}/${program} SYMBOLIC)
    endif()
    if(NOT TARGET ${executable})
      add_executable(${executable})
      target_link_libraries(${executable} PRIVATE ${libraries} sluice_options)
      target_compile_options(${executable} PRIVATE -O0) # most tests take longer to optimize than to run
    endif()
    target_sources(${executable} PRIVATE ${source})
    sluice_test(${area} ${program} ${CMAKE_CURRENT_BINARY_DIR}/${program})
  endforeach()
  file(GLOB scripts CONFIGURE_DEPENDS ${area_dir}/test_*.py)
  foreach(script ${scripts})
    sluice_script_test(${area} ${script} ${python})
  endforeach()
  file(GLOB scripts CONFIGURE_DEPENDS ${area_dir}/test_*.sh)
  foreach(script ${scripts})
    sluice_script_test(${area} ${script} bash)
  endforeach()
endforeach()

# The same crashes, in a load that builds its adjacency before its checks.
sluice_test(load test_load_crash_early ${CMAKE_CURRENT_BINARY_DIR}/test_load_crash)
set_tests_properties(load.test_load_crash_early PROPERTIES
  ENVIRONMENT "SLUICE_TEST_ADJACENCY_RUNS=1;SLUICE_TEST=a_load_that_dies_at_any_call_is_old_or_new")

# The same crashes and conflicts, in a load that makes a key directory.
sluice_test(load test_load_crash_coded ${CMAKE_CURRENT_BINARY_DIR}/test_load_crash)
set_tests_properties(load.test_load_crash_coded PROPERTIES ENVIRONMENT SLUICE_TEST_PACK=1)

# The same conflicts, when edges come from a topology.
sluice_test(statements test_topology_reads ${CMAKE_CURRENT_BINARY_DIR}/test_statement_reads)
set_tests_properties(statements.test_topology_reads PROPERTIES ENVIRONMENT SLUICE_TEST_TOPOLOGY=1)

set_tests_properties(lib.test_lib_parquet_cost PROPERTIES ENVIRONMENT SLUICE_DUCKDB=${PROJECT_BINARY_DIR}/libduckdb.so)

# These open graphs by the million. Without the option, jemalloc clears each large block by giving its pages back: a fifth of the time.
set_tests_properties(sim.test_sim sim.test_queue sim.test_bucket sim.test_statement_sim matrix.test_every_disk matrix.test_power_loss
  lib.test_lib_damage PROPERTIES ENVIRONMENT MALLOC_CONF=thp:always)

# It maps a host's paths to a simulated disk.
foreach(name pf_volume_open pf_folder_is_missing pf_path_exists st_folder_prepare st_graph_open host_keys_each)
  target_link_options(test_promotion PRIVATE -Wl,--wrap=${name})
endforeach()

# It counts neither lazy binding, the examination of the filesystem, nor xxHash.
target_link_options(test_lib_budget PRIVATE LINKER:-z,now,--wrap=pf_preflight_classify,--wrap=pf_preflight_probe
  LINKER:--wrap=pf_xxh64_avx2,--wrap=pf_xxh128_avx2)
target_link_options(test_lib_delegation PRIVATE LINKER:-z,now,--wrap=pf_file_memory_wait)

# The recovery matrix writes by loads, too.
target_link_libraries(sluice_test_matrix PUBLIC sluice_test_load)
# Its table of writers as C, and what runs the rows that name a C function or a Python method.
add_custom_command(OUTPUT matrix_rows.c DEPENDS matrix/writers.py matrix/write_rows.py
  COMMAND ${python} -B ${CMAKE_CURRENT_SOURCE_DIR}/matrix/write_rows.py matrix_rows.c VERBATIM)
target_sources(sluice_test_matrix PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/matrix_rows.c)
target_link_options(area_matrix PRIVATE -Wl,--wrap=co_graph_open)
add_executable(matrix_driver matrix/driver/driver.c matrix/calls.c)
target_link_libraries(matrix_driver PRIVATE sluice_cli sluice_lib sluice_options)
add_library(matrix_library MODULE matrix/driver/failpoints.c ${public_objects})
target_link_libraries(matrix_library PRIVATE sluice_ops sluice_options)
target_link_options(matrix_library PRIVATE $<TARGET_PROPERTY:sluice_shared,LINK_OPTIONS>)
add_dependencies(area_matrix matrix_driver matrix_library)

# The simulator has the small writer with effects of its own, too.
target_link_libraries(sluice_test_sim PUBLIC sluice_test_coord)

# Chores meet a stopped leader in the simulator's coroutines.
target_sources(sluice_test_mutate PRIVATE sim/fiber.c)

# The embedded process of the history tests.
add_executable(history_actor history/actor/actor.c)
target_link_libraries(history_actor PRIVATE sluice_lib sluice_options)

# For tests that search packed files (support/stored_text.py).
add_executable(decode_fragment fragment/tools/decode_fragment.c)
target_link_libraries(decode_fragment PRIVATE sluice_lib sluice_options)

# The objects port as a program, for tests that run a server and a proxy.
add_executable(s3_driver s3/driver/driver.c)
target_link_libraries(s3_driver PRIVATE sluice_platform sluice_options)
add_executable(s3_follower s3/driver/follower.c)
target_link_libraries(s3_follower PRIVATE sluice_lib sluice_options)
add_executable(s3_parts s3/driver/parts.c)
target_link_libraries(s3_parts PRIVATE sluice_lib sluice_options)

if(NOT SLUICE_SANITIZE)
  add_subdirectory(sabotage)
endif()

# What takes longest begins first, so that nothing long runs alone at the end.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS tiers.txt)
file(STRINGS tiers.txt rows REGEX "^[a-z]")
foreach(row IN LISTS rows)
  if(row MATCHES "^([^ ]+) +[^ ]+ +[^ ]+ +([0-9]+)")
    if(TEST ${CMAKE_MATCH_1})
      set_tests_properties(${CMAKE_MATCH_1} PROPERTIES COST ${CMAKE_MATCH_2})
    endif()
  endif()
endforeach()
if(DEFINED ENV{SLUICE_LONG})
  # These long forms compare rates and times, so they need the machine.
  set_tests_properties(serve.test_sights serve.test_storm PROPERTIES RUN_SERIAL TRUE)
  set_tests_properties(matrix.test_matrix matrix.test_every_disk shm.test_instruction_kill PROPERTIES COST 300)
  set_tests_properties(serve.test_api_soak s3.test_soak PROPERTIES COST 250)
  set_tests_properties(python.test_wheel serve.test_conversions serve.test_many_types sim.test_bucket sim.test_ntfs_sweeps sim.test_queue
    lib.test_lib_damage PROPERTIES COST 200)
endif()
if(DEFINED ENV{SLUICE_LONG})
  include(shards.cmake)
endif()
add_subdirectory(bench)
add_subdirectory(fuzz)

# Its users compile it themselves; the target gives the linters its flags.
add_executable(without EXCLUDE_FROM_ALL platform/tools/without.c)
