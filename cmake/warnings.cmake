# Compiler settings shared by every target: strict warnings, hardening on, identical on GCC and Clang.
option(SLUICE_WERROR "Treat warnings as errors (the development presets do)" OFF)
option(SLUICE_UBSAN_MESSAGES "Describe undefined behaviour; else it is an illegal instruction at its line" OFF)
option(SLUICE_DEBUG_INFO "Describe variables and types to a debugger; the presets describe only functions and lines" OFF)
add_library(sluice_options INTERFACE)
target_compile_definitions(sluice_options INTERFACE _GNU_SOURCE SLUICE_FAILPOINTS=$<BOOL:${SLUICE_FAILPOINTS}>)
target_compile_options(sluice_options INTERFACE
  -Wall -Wextra $<$<BOOL:${SLUICE_WERROR}>:-Werror> -Wshadow -Wpointer-arith -Wcast-qual -Wwrite-strings -Wstrict-prototypes -Wmissing-prototypes
  -Wold-style-definition -Wundef -Wvla -Wformat=2 -Wconversion -Wno-sign-conversion -Wimplicit-fallthrough
  -Wswitch-enum -fno-common -fstack-protector-strong -fno-strict-aliasing
  $<$<PLATFORM_ID:Linux>:-fno-semantic-interposition> $<$<BOOL:${SLUICE_DEBUG_INFO}>:-g2>)
target_include_directories(sluice_options INTERFACE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/include)
# Tests start thousands of processes, which need no relocation at fixed addresses. A release stays position-independent.
if(SLUICE_SANITIZE OR (CMAKE_BUILD_TYPE STREQUAL Debug AND NOT WIN32))
  target_link_options(sluice_options INTERFACE $<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-no-pie>)
endif()
if(SLUICE_SANITIZE)
  target_compile_options(sluice_options INTERFACE -fsanitize=${SLUICE_SANITIZERS} -fno-sanitize-recover=all -fno-omit-frame-pointer)
  # GCC makes a guarded global of each check's description: 10 MB, which every process registers and searches for leaks.
  if(NOT SLUICE_UBSAN_MESSAGES)
    target_compile_options(sluice_options INTERFACE -fsanitize-undefined-trap-on-error)
  endif()
  # With one runtime less, a process starts sooner.
  target_link_options(sluice_options INTERFACE -fsanitize=${SLUICE_SANITIZERS} $<$<C_COMPILER_ID:GNU>:-static-libubsan>)
  add_library(sluice_asan_globals STATIC cmake/asan_globals.c)
  target_compile_options(sluice_asan_globals PRIVATE -fomit-frame-pointer -fno-optimize-sibling-calls)
  target_link_libraries(sluice_options INTERFACE sluice_asan_globals)
  target_link_options(sluice_options INTERFACE LINKER:--wrap=__asan_register_globals)
  # AddressSanitizer looks for the C++ runtime only at startup, and aborts when DuckDB, loaded later, throws.
  target_link_options(sluice_options INTERFACE "LINKER:--push-state,--no-as-needed,-l:libstdc++.so.6,--pop-state")
endif()
if(SLUICE_FUZZ)
  if(NOT CMAKE_C_COMPILER_ID MATCHES Clang)
    message(FATAL_ERROR "SLUICE_FUZZ needs Clang (-DCMAKE_C_COMPILER=clang-22)")
  endif()
  target_compile_options(sluice_options INTERFACE -fsanitize=fuzzer-no-link)
endif()
