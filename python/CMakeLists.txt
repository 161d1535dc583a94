# The native part of the Python package, built by scikit-build-core (pyproject.toml): the library and the command, side
# by side in the package's directory. SLUICE_LIBRARY in the environment names a library that is already built.
cmake_minimum_required(VERSION 3.25)
project(sluice_python LANGUAGES NONE)

set(library "$ENV{SLUICE_LIBRARY}")
if(library)
  file(REAL_PATH "${library}" library)
  cmake_path(GET library PARENT_PATH directory)
  find_program(command sluice PATHS "${directory}" "${directory}/../bin" NO_DEFAULT_PATH)
else()
  enable_language(C)
  set(SLUICE_FAILPOINTS OFF)
  set(SLUICE_TESTS OFF)
  set(CMAKE_BUILD_WITH_INSTALL_RPATH ON)
  set(CMAKE_INSTALL_RPATH $ORIGIN) # for libraries that are loaded on demand
  set(CMAKE_INSTALL_RPATH_USE_LINK_PATH ON)
  add_link_options(-s)
  add_subdirectory(.. native EXCLUDE_FROM_ALL)
  set_target_properties(sluice sluice_shared PROPERTIES EXCLUDE_FROM_ALL OFF)
  set(library $<TARGET_FILE:sluice_shared>)
  set(command $<TARGET_FILE:sluice>)
endif()

install(PROGRAMS "${library}" DESTINATION sluice RENAME libsluice.so.0)
if(command)
  install(PROGRAMS "${command}" DESTINATION sluice)
endif()
install(FILES _sluice_command.py DESTINATION .)
