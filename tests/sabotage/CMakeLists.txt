# Programs of the tests with planted defects in them (platform/sabotage.h): the files that have one are compiled a second time, in front
# of the libraries that they come from; which defect acts is chosen at run time.
set(sabotaged)
set(sabotaged_command) # of the modules that the library lacks
foreach(module ${sluice_modules})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${module}/*.c)
  foreach(source ${sources})
    file(STRINGS ${source} planted REGEX "PF_SABOTAGE\\(" LIMIT_COUNT 1)
    if(planted AND module MATCHES "^(host|cli)$")
      list(APPEND sabotaged_command ${source})
    elseif(planted)
      list(APPEND sabotaged ${source})
    endif()
  endforeach()
endforeach()
add_library(sluice_sabotaged OBJECT ${sabotaged} ${CMAKE_CURRENT_SOURCE_DIR}/sabotage.c)
add_library(sluice_sabotaged_command OBJECT ${sabotaged_command})
foreach(objects sluice_sabotaged sluice_sabotaged_command)
  target_compile_definitions(${objects} PRIVATE SLUICE_SABOTAGE)
  target_link_libraries(${objects} PRIVATE sluice_options sluice_external)
  target_compile_options(${objects} PRIVATE ${allocation_port})
endforeach()

# The command and the library, for tests that are scripts.
add_executable(sabotage_command ${PROJECT_SOURCE_DIR}/cli/main.c $<TARGET_OBJECTS:sluice_sabotaged>
  $<TARGET_OBJECTS:sluice_sabotaged_command>)
target_link_libraries(sabotage_command PRIVATE sluice_cli sluice_options)
add_library(sabotage_library MODULE ${public_objects} $<TARGET_OBJECTS:sluice_sabotaged>)
target_link_libraries(sabotage_library PRIVATE sluice_ops sluice_options)
target_link_options(sabotage_library PRIVATE $<TARGET_PROPERTY:sluice_shared,LINK_OPTIONS>)
set_target_properties(sabotage_command sabotage_library PROPERTIES OUTPUT_NAME sluice) # so that they find each other

foreach(test coord/test_die_at_every_call coord/test_interrupt_at_every_call coord/test_recover coord/test_intent coord/test_write
        coord/test_trust sim/test_sim coord/test_branch_control coord/test_retention log/test_log_crash log/test_log_torn log/test_log_suspect
        load/test_load_crash sim/test_queue sim/test_clearance sim/test_bucket lib/test_lib_streak lib/test_lib_clearance mutate/test_chores
        mutate/test_encoded_plans statements/test_topology statements/test_statement_reads coord/test_backup)
  get_filename_component(area ${test} DIRECTORY)
  get_filename_component(program ${test} NAME)
  add_executable(sabotage_${program} ${CMAKE_CURRENT_SOURCE_DIR}/../${test}.c $<TARGET_OBJECTS:sluice_sabotaged>)
  target_link_libraries(sabotage_${program} PRIVATE sluice_test_${area} sluice_options)
  target_compile_options(sabotage_${program} PRIVATE -O0)
endforeach()
target_compile_definitions(sabotage_test_sim PRIVATE TEST_GOLDEN_DIR="${PROJECT_SOURCE_DIR}/tests/golden")
