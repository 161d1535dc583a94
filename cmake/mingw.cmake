# The toolchain of the Windows build: Clang, with the headers, libraries and linker of Debian's MinGW-w64, whose GCC lacks C23.
set(CMAKE_SYSTEM_NAME Windows)
set(CMAKE_SYSTEM_PROCESSOR AMD64)
set(CMAKE_C_COMPILER clang-22)
set(CMAKE_C_COMPILER_TARGET x86_64-w64-mingw32)
# Or CMake prefers those of any LLVM that is installed.
foreach(tool ar dlltool ranlib strip)
  string(TOUPPER ${tool} name)
  find_program(CMAKE_${name} ${CMAKE_C_COMPILER_TARGET}-${tool} REQUIRED)
endforeach()
set(CMAKE_RC_COMPILER ${CMAKE_C_COMPILER_TARGET}-windres)
