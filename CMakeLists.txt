# Sluice: one static library per folder of the architecture, dependencies downward only; one program; the tests.
cmake_minimum_required(VERSION 3.25)
project(sluice VERSION 0.7.0 LANGUAGES C)

set(CMAKE_C_STANDARD 17)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_POSITION_INDEPENDENT_CODE ON) # one set of objects, for the program and for the shared library

option(SLUICE_SANITIZE "Build with sanitizers" OFF)
set(SLUICE_SANITIZERS address,undefined CACHE STRING "The sanitizers of SLUICE_SANITIZE")
option(SLUICE_FAILPOINTS "Compile failpoints in (never in a release build)" ON)
option(SLUICE_JEMALLOC "Allocate with jemalloc" ON)
option(SLUICE_STATIC_COMMAND "Link dependencies into the command: it starts faster, but misses their security updates" OFF)
option(SLUICE_TESTS "Build the tests" ON)
option(SLUICE_COVERAGE "Give each test its own directory of coverage profiles" OFF)
option(SLUICE_FUZZ "Build the fuzz targets (Clang, with SLUICE_TESTS)" OFF)

include(cmake/warnings.cmake)
include(cmake/optimization.cmake)
include(cmake/systems.cmake)
if(WIN32)
  include(cmake/windows.cmake)
  include(cmake/modules.cmake)
  include(cmake/windows_install.cmake)
  return()
endif()
include(cmake/dependencies.cmake)
include(cmake/modules.cmake)
include(cmake/explorer.cmake)
include(GNUInstallDirs)
include(cmake/install.cmake)
include(cmake/package.cmake)

# This file is xxHash's code, so it is built like the system's library: optimized, and without sanitizers.
if(CMAKE_SYSTEM_NAME STREQUAL "Linux" AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  set_source_files_properties(platform/digest_avx2.c PROPERTIES COMPILE_OPTIONS "-mavx2;-O2;-fno-sanitize=all")
endif()

if(SLUICE_TESTS)
  enable_testing()
  add_subdirectory(tests)
endif()
