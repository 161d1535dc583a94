# Programs that measure, for people: scripts/bench builds (in an optimised build) and runs them. They are no tests; that they go
# together is tested (tests/measure), with what is built here. By hand:
#   cmake --preset release -B build/bench-release -DSLUICE_TESTS=ON && ninja -C build/bench-release bench_store
#
#   bench_*.c   of Sluice's inside     harness/   the inside of scripts/bench       limits/   what the machine gives
#   peers/      one program a peer     graph_files.c   makes the files of the graphs, and next_dump.c changes them
file(GLOB benches CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/bench_*.c)
foreach(source ${benches})
  get_filename_component(bench ${source} NAME_WE)
  add_executable(${bench} EXCLUDE_FROM_ALL ${source})
  target_link_libraries(${bench} PRIVATE sluice_lib sluice_allocator sluice_options)
endforeach()
# its processes are the tests' crew
target_link_libraries(bench_gate PRIVATE sluice_test_support)

# Sluice as one of the peers of scripts/bench; the others are compiled by it, where their libraries are.
add_executable(peer_sluice EXCLUDE_FROM_ALL peers/sluice.c peers/peer.c peers/files.c)
target_link_libraries(peer_sluice PRIVATE sluice_lib sluice_allocator sluice_options)
if(NOT SLUICE_SANITIZE)
  set_target_properties(peer_sluice bench_commits bench_kinds bench_gate bench_statements PROPERTIES EXCLUDE_FROM_ALL FALSE)
endif()
