# The toolchain of the preset `arm64`, which cross-compiles on x86-64.  arm64-packages.txt lists what it needs.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)

execute_process(COMMAND ${CMAKE_CURRENT_LIST_DIR}/../e2e/setup/arm64-compiler
  OUTPUT_VARIABLE CMAKE_CXX_COMPILER OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
string(REGEX REPLACE "g\\+\\+$" gcc CMAKE_C_COMPILER ${CMAKE_CXX_COMPILER})

execute_process(COMMAND ${CMAKE_CURRENT_LIST_DIR}/../e2e/setup/arm64-root
  OUTPUT_VARIABLE CMAKE_SYSROOT OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
foreach(kind IN ITEMS INCLUDE LIBRARY PACKAGE)
  set(CMAKE_FIND_ROOT_PATH_MODE_${kind} ONLY)
endforeach()
set(ENV{PKG_CONFIG_SYSROOT_DIR} ${CMAKE_SYSROOT})
set(ENV{PKG_CONFIG_LIBDIR} ${CMAKE_SYSROOT}/usr/lib/aarch64-linux-gnu/pkgconfig:${CMAKE_SYSROOT}/usr/share/pkgconfig)
set(CMAKE_SKIP_RPATH ON)
set(CMAKE_CXX_FLAGS_INIT -Wno-psabi)  # Notes on calls between code from g++ 9 and 10.

# The oldest processor of common servers, so that newer instructions fail in the tests.
set(CMAKE_CROSSCOMPILING_EMULATOR qemu-aarch64 -cpu cortex-a72 -L ${CMAKE_SYSROOT})
