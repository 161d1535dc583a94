# Windows, by MinGW: the libraries behind sluice_external, compiled from the sources that scripts/test-windows fetches, and
# the headers that stand in for POSIX's.
set(tools ${PROJECT_SOURCE_DIR}/build/windows-tools)
set(third ${tools}/sources)
set(generated ${PROJECT_BINARY_DIR}/generated)
if(NOT EXISTS ${third}.pins)
  message(FATAL_ERROR "run scripts/test-windows --setup first")
endif()

foreach(header unistd fcntl poll libgen dlfcn link sys/mman sys/random sys/resource sys/socket sys/stat sys/syscall uuid/uuid openssl/sha)
  file(CONFIGURE OUTPUT ${generated}/posix/${header}.h CONTENT "#include \"platform/windows/posix.h\"\n")
endforeach()
file(CONFIGURE OUTPUT ${generated}/iconv.h CONTENT "#include \"platform/windows/iconv.h\"\n")
file(CONFIGURE OUTPUT ${generated}/expat_config.h CONTENT
  "#define BYTEORDER 1234\n#define XML_CONTEXT_BYTES 1024\n#define XML_DTD 1\n#define XML_GE 1\n#define XML_NS 1\n")
configure_file(${third}/cjson/cJSON.h ${generated}/cjson/cJSON.h COPYONLY)
configure_file(${third}/pcre2/src/pcre2.h.generic ${generated}/pcre2.h COPYONLY)
configure_file(${third}/pcre2/src/config.h.generic ${generated}/pcre2/config.h COPYONLY)
configure_file(${third}/pcre2/src/pcre2_chartables.c.dist ${generated}/pcre2/chartables.c COPYONLY)

# Debian's linker relocates the offsets of native thread-local variables as if they were addresses.
add_compile_options(-femulated-tls)
add_compile_definitions(_WIN32_WINNT=0x0A00 _FILE_OFFSET_BITS=64 __USE_MINGW_ANSI_STDIO=1)
add_link_options(-static -fstack-protector-strong -Wl,--stack,8388608,--no-insert-timestamp)
set(CMAKE_POSITION_INDEPENDENT_CODE OFF)

add_library(sluice_external INTERFACE)
target_compile_definitions(sluice_external INTERFACE SLUICE_JEMALLOC=0 CJSON_HIDE_SYMBOLS PCRE2_STATIC UTF8PROC_STATIC XML_STATIC)
target_include_directories(sluice_external SYSTEM INTERFACE ${generated})

set(SLUICE_THIRD_PARTY_FLAGS -O2 CACHE STRING "Compiler options for the libraries in the Windows build")
# third_party(NAME STATIC|SHARED HEADER-DIRECTORY SOURCES pattern... [DEFINE definition...]). A shared one is loaded on demand.
function(third_party name kind headers)
  cmake_parse_arguments(PARSE_ARGV 3 own "" "" "SOURCES;DEFINE")
  list(TRANSFORM own_SOURCES PREPEND ${third}/)
  file(GLOB sources ${own_SOURCES})
  list(FILTER sources EXCLUDE REGEX "pcre2_(chartables|dftables|fuzzsupport|jit_match|jit_misc|jit_test|printint|ucptables)")
  add_library(${name} ${kind} ${sources})
  target_compile_options(${name} PRIVATE ${SLUICE_THIRD_PARTY_FLAGS} -w)
  target_compile_definitions(${name} PRIVATE NDEBUG ${own_DEFINE})
  target_include_directories(${name} PRIVATE ${third}/${headers} ${generated}/${name} ${generated})
  target_include_directories(sluice_external SYSTEM INTERFACE ${third}/${headers})
  if(kind STREQUAL STATIC)
    target_link_libraries(sluice_external INTERFACE ${name})
  endif()
endfunction()
third_party(xxhash STATIC xxhash SOURCES xxhash/xxhash.c)
third_party(cjson STATIC cjson SOURCES cjson/cJSON.c DEFINE CJSON_HIDE_SYMBOLS)
third_party(expat STATIC expat/expat/lib SOURCES expat/expat/lib/xml[prt]???.c expat/expat/lib/xmlparse.c expat/expat/lib/xmltok.c
  DEFINE XML_STATIC)
third_party(lz4 STATIC lz4/lib SOURCES lz4/lib/*.c DEFINE XXH_NAMESPACE=LZ4_)
third_party(zstd STATIC libzstd/lib SOURCES libzstd/lib/common/*.c libzstd/lib/*compress/*.c DEFINE ZSTD_DISABLE_ASM)
third_party(pcre2 STATIC pcre2/src SOURCES pcre2/src/pcre2_*.c
  DEFINE HAVE_CONFIG_H HAVE_MEMMOVE PCRE2_CODE_UNIT_WIDTH=8 PCRE2_STATIC SUPPORT_UNICODE SUPPORT_JIT)
target_sources(pcre2 PRIVATE ${generated}/pcre2/chartables.c)
third_party(utf8proc STATIC utf8proc SOURCES utf8proc/utf8proc.c DEFINE UTF8PROC_STATIC)
third_party(stemmer SHARED snowball/include SOURCES snowball/src_c/*.c snowball/runtime/*.c snowball/libstemmer/libstemmer.c)

# MinGW computes these on the x87, whose precision in a library's thread is the program's choice. Windows has better ones.
file(CONFIGURE OUTPUT ${generated}/math.def CONTENT
  "LIBRARY ucrtbase.dll\nEXPORTS\nacos\nasin\natan\natan2\ncos\nexp\nlog\nlog10\npow\nsin\ntan\n")
execute_process(COMMAND ${CMAKE_DLLTOOL} -d math.def -l math.a WORKING_DIRECTORY ${generated} COMMAND_ERROR_IS_FATAL ANY)
target_link_libraries(sluice_external INTERFACE ${generated}/math.a z pthread ntdll bcrypt)
add_library(sluice_allocator INTERFACE)
