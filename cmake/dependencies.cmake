# The libraries that Sluice stands on (all packaged in Debian 12), gathered behind one interface target.
find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED) # a library of its own before glibc 2.34
pkg_check_modules(CJSON REQUIRED IMPORTED_TARGET libcjson)
pkg_check_modules(UUID REQUIRED IMPORTED_TARGET uuid)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)
pkg_check_modules(CRYPTO REQUIRED IMPORTED_TARGET libcrypto)
pkg_check_modules(ZLIB REQUIRED IMPORTED_TARGET zlib)
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)
pkg_check_modules(LZ4 REQUIRED IMPORTED_TARGET liblz4)
pkg_check_modules(PCRE2 REQUIRED IMPORTED_TARGET libpcre2-8)
pkg_check_modules(EXPAT REQUIRED IMPORTED_TARGET expat)
pkg_check_modules(UTF8PROC REQUIRED IMPORTED_TARGET libutf8proc)
pkg_check_modules(MICROHTTPD REQUIRED libmicrohttpd)
pkg_check_modules(CURL REQUIRED libcurl)
# Only its header is needed here: store/index/analyzer.c loads it, because linking it slows every start.
find_path(STEMMER_INCLUDE_DIR libstemmer.h REQUIRED)

# Loading shared libraries is most of the time of a small command, and tests run hundreds of thousands of those. So with
# SLUICE_STATIC_COMMAND, the command alone links each dependency's archive, where the system has one.
function(link_dependencies target) # PKG-CONFIG-PREFIX...
  foreach(prefix ${ARGN})
    set(library PkgConfig::${prefix})
    if(SLUICE_STATIC_COMMAND)
      list(GET ${prefix}_LIBRARIES 0 name)
      find_library(${prefix}_ARCHIVE NAMES lib${name}_pic.a lib${name}.a HINTS ${${prefix}_LIBDIR})
      if(${prefix}_ARCHIVE)
        set(library $<IF:$<STREQUAL:$<TARGET_PROPERTY:NAME>,sluice>,${${prefix}_ARCHIVE},${library}>)
      endif()
    endif()
    target_link_libraries(${target} INTERFACE ${library})
  endforeach()
  target_link_libraries(${target} INTERFACE Threads::Threads m ${CMAKE_DL_LIBS})
endfunction()

add_library(sluice_external INTERFACE)
link_dependencies(sluice_external CJSON UUID XXHASH CRYPTO ZLIB ZSTD LZ4 PCRE2 EXPAT UTF8PROC)
target_include_directories(sluice_external SYSTEM INTERFACE ${MICROHTTPD_INCLUDE_DIRS} ${CURL_INCLUDE_DIRS}
  ${STEMMER_INCLUDE_DIR}) # loaded when needed
# The allocator is the program's: a library never chooses one for the process that it is in.
add_library(sluice_allocator INTERFACE)
if(SLUICE_JEMALLOC AND NOT SLUICE_SANITIZE)
  pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)
  link_dependencies(sluice_allocator JEMALLOC)
  target_compile_definitions(sluice_external INTERFACE SLUICE_JEMALLOC=1)
else()
  target_compile_definitions(sluice_external INTERFACE SLUICE_JEMALLOC=0)
endif()
