# fuzz_*.c: one target per parser of bytes that may be anything. Each hands the input over as the file of a simulated disk, or as text.
# Checksums would keep a fuzzer out: they compare as equal here, and the digest that an edit holds is taken from the input.
#
# Everywhere, the kept corpus (corpus/<target>) is replayed as a test. With Clang, as libFuzzer programs:
#   cmake --preset fuzz && ninja -C build/fuzz fuzz_fragment && build/fuzz/tests/fuzz/fuzz_fragment -max_total_time=60 NEW tests/fuzz/corpus/fragment
# scripts/test --long fuzzing runs each of them for a while (scripts/fuzz).
set(golden ${CMAKE_CURRENT_SOURCE_DIR}/../golden)
set(more_fragment ${golden}/fragment-1.arrow ${golden}/fragment-1-zstd.arrow ${golden}/fragment-1-coded.arrow
  ${golden}/directory-1.keys ${golden}/foreign.arrow)
set(more_arrow ${golden}/arrow ${golden}/foreign.arrow)
set(more_run ${golden}/run-1.run ${golden}/run-2.run)
set(more_deletion ${golden}/deletions-1.rows)
set(more_adjacency ${golden}/adjacency-1.out ${golden}/adjacency-2.out ${golden}/adjacency-3.out
  ${golden}/adjacency-4.n.out)
set(wraps_log -Wl,--wrap=pf_sha256_equal)
foreach(shared support replay)
  add_library(sluice_fuzz_${shared} OBJECT ${shared}.c)
  target_link_libraries(sluice_fuzz_${shared} PRIVATE sluice_external sluice_options)
endforeach()
file(GLOB targets CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_*.c)
foreach(source ${targets})
  get_filename_component(target ${source} NAME_WE)
  string(REPLACE fuzz_ replay_ replay ${target})
  string(REPLACE fuzz_ "" name ${target})
  add_executable(${replay} ${source})
  target_link_libraries(${replay} PRIVATE sluice_fuzz_support sluice_fuzz_replay sluice_host sluice_simdisk sluice_options sluice_allocator)
  target_link_options(${replay} PRIVATE -Wl,--wrap=pf_xxh128_equal ${wraps_${name}})
  sluice_test(fuzz ${replay} $<TARGET_FILE:${replay}> ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name} ${more_${name}})
  if(SLUICE_FUZZ)
    add_executable(${target} ${source})
    target_link_libraries(${target} PRIVATE sluice_fuzz_support sluice_host sluice_simdisk sluice_options)
    target_link_options(${target} PRIVATE -fsanitize=fuzzer -Wl,--wrap=pf_xxh128_equal ${wraps_${name}})
  endif()
endforeach()
