# One static library, sluice_NAME, for each directory in layers.txt, linked against the layers below it; and the command.
# Sets `sluice_modules` to the directories, lowest first.
set(allocation_port -include ${PROJECT_SOURCE_DIR}/platform/allocation.h) # all of their memory comes through it
if(WIN32)
  list(PREPEND allocation_port "SHELL:-include \"${PROJECT_SOURCE_DIR}/platform/windows/libc.h\"")
endif()

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS cmake/layers.txt)
file(STRINGS cmake/layers.txt layers REGEX "^[a-z]")
set(below sluice_external)
foreach(layer ${layers})
  separate_arguments(layer)
  foreach(module ${layer})
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR} ${module}/*.c)
    list(REMOVE_ITEM sources cli/main.c) # so that tests can link the rest of cli/
    foreach(pattern ${foreign_sources})
      list(FILTER sources EXCLUDE REGEX "^${pattern}")
    endforeach()
    if(NOT sources)
      add_library(sluice_${module} INTERFACE)
      continue()
    endif()
    add_library(sluice_${module} STATIC ${sources})
    target_link_libraries(sluice_${module} PUBLIC ${below} PRIVATE sluice_options)
    target_compile_options(sluice_${module} PRIVATE ${allocation_port})
  endforeach()
  list(APPEND sluice_modules ${layer})
  list(TRANSFORM layer PREPEND sluice_ OUTPUT_VARIABLE below)
endforeach()

# Only where it is used, so that a new version does not recompile everything.
set_property(SOURCE cli/cmd_help.c cli/cmd_version.c cli/delegate.c host/backup/archive.c host/base/config.c host/monitor/metrics.c host/monitor/page.c host/monitor/status.c lib/handle.c
  APPEND PROPERTY COMPILE_DEFINITIONS SLUICE_VERSION="${PROJECT_VERSION}")

target_link_libraries(sluice_cli PUBLIC sluice_allocator)
add_executable(sluice cli/main.c)
target_link_libraries(sluice PRIVATE sluice_cli sluice_options)
install(TARGETS sluice RUNTIME DESTINATION bin)
