# The Windows build's products. bin/ is self-contained: the program, the library, what they load, and the notices of that.
target_include_directories(sluice_platform BEFORE PRIVATE ${generated}/posix)
target_link_options(sluice PRIVATE -municode) # platform/windows/main.c

add_library(sluice_shared SHARED $<TARGET_OBJECTS:sluice_lib> $<FILTER:$<TARGET_OBJECTS:sluice_platform>,INCLUDE,/error[.]c>)
target_link_libraries(sluice_shared PRIVATE sluice_ops)
target_link_options(sluice_shared PRIVATE -Wl,--export-all-symbols,--version-script=${PROJECT_SOURCE_DIR}/cmake/sluice.map)
set_target_properties(sluice_shared PROPERTIES OUTPUT_NAME sluice LINKER_LANGUAGE C)

install(TARGETS sluice_shared RUNTIME DESTINATION bin ARCHIVE DESTINATION lib)
install(TARGETS stemmer RUNTIME DESTINATION bin ARCHIVE DESTINATION lib EXCLUDE_FROM_ALL)
install(DIRECTORY include/sluice DESTINATION include)
install(FILES ${tools}/duckdb/duckdb.dll DESTINATION bin)

# Windows has no time zone files. Debian's are partly links.
file(GLOB_RECURSE zones RELATIVE /usr/share/zoneinfo /usr/share/zoneinfo/*)
list(FILTER zones INCLUDE REGEX "^[A-Z][^.]*$")
foreach(zone ${zones})
  file(REAL_PATH /usr/share/zoneinfo/${zone} real)
  install(FILES ${real} DESTINATION bin/zoneinfo RENAME ${zone})
endforeach()

install(FILES ${tools}/duckdb/LICENSE DESTINATION bin/licenses RENAME duckdb)
install(FILES build/notices/NOTICES.duckdb DESTINATION bin/licenses)
foreach(name cjson expat libzstd lz4 pcre2 snowball utf8proc xxhash)
  install(FILES ${third}/${name}/debian/copyright DESTINATION bin/licenses RENAME ${name})
endforeach()
foreach(name libz-mingw-w64-dev mingw-w64-common gcc-mingw-w64-base tzdata)
  install(FILES /usr/share/doc/${name}/copyright DESTINATION bin/licenses RENAME ${name})
endforeach()
install(CODE "execute_process(COMMAND \"${PROJECT_SOURCE_DIR}/scripts/common-licences\"
  \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/bin/licenses\" COMMAND_ERROR_IS_FATAL ANY)")

if(SLUICE_TESTS)
  add_executable(volume_tests tests/windows/volume/volume_tests.c tests/platform/volume_conformance.c tests/support/test.c
    ${third}/cmocka/src/cmocka.c)
  target_compile_definitions(volume_tests PRIVATE HAVE_SIGNAL_H HAVE_INTTYPES_H HAVE_MALLOC_H CMOCKA_STATIC)
  target_include_directories(volume_tests PRIVATE . include ${third}/cmocka/include)
  target_link_libraries(volume_tests PRIVATE sluice_platform)
  target_link_options(volume_tests PRIVATE -municode)
  set_property(SOURCE tests/windows/volume/volume_tests.c PROPERTY COMPILE_OPTIONS -include platform/allocation.h)
endif()
