# tikv_library(NAME lib_raft SOURCES a.cc b.cc DEPS lib_base absl::status [PCH proto|none] [COLD])
# tikv_test(NAME lib_raft_test SOURCES a_test.cc DEPS lib_raft)   one test binary per folder
# tikv_binary(NAME tikv-server SOURCES main.cc DEPS server_node)
#
# COLD marks code that is not on the path of a request for data.  The preset `release` optimises it less.
# Target names are folder paths with '_' for '/'.  Each target lists its sources and dependencies.

# Precompiled headers: `std` (standard library, status) for all; `proto` adds protobuf and the
# wire types that nearly everybody in server/ and pd/ includes.
# A third argument, `_test` or `_cold`, selects a variant.
function(tikv_pch target kind)
  if(kind STREQUAL "none")
    return()
  endif()
  if(kind STREQUAL "")
    set(kind std)
  endif()
  target_precompile_headers(${target} REUSE_FROM pch_${kind}${ARGN})
endfunction()

# Chooses the optimisation level and a header that was precompiled with it; gcc crashes on another.
function(tikv_optimize target kind cold)
  if(cold AND TIKV_QUICK)
    target_compile_options(${target} PRIVATE -O1)
    tikv_pch(${target} "${kind}" _cold)
  else()
    tikv_pch(${target} "${kind}")
  endif()
endfunction()

if(TIKV_QUICK)
  include(CheckIncludeFileCXX)
  check_include_file_cxx(${CMAKE_SOURCE_DIR}/lib/base/pch_skip_std_format.h TIKV_CAN_SKIP_STD_FORMAT)
endif()

# Makes one from an empty source.  The header stands in brackets: without a path, so ccache shares it.
function(tikv_add_one_pch target source header)
  add_library(${target} STATIC ${source})
  target_precompile_headers(${target} PRIVATE <${header}>)
  if(TIKV_CAN_SKIP_STD_FORMAT)
    target_precompile_headers(${target} PRIVATE <lib/base/pch_skip_std_format.h>)
  endif()
  target_include_directories(${target} PUBLIC ${CMAKE_SOURCE_DIR})
  target_link_libraries(${target} PUBLIC ${ARGN})
  set_target_properties(${target} PROPERTIES CXX_COMPILER_LAUNCHER ${CMAKE_SOURCE_DIR}/cmake/pch-checksum)
endfunction()

# Makes all variants of a kind.
function(tikv_add_pch kind source header)
  tikv_add_one_pch(pch_${kind} ${source} ${header} ${ARGN})
  if(TIKV_QUICK)
    tikv_add_one_pch(pch_${kind}_cold ${source} ${header} ${ARGN})
    target_compile_options(pch_${kind}_cold PRIVATE -O1)
    if(NOT TIKV_CLIENT_ONLY)
      target_precompile_headers(pch_${kind}_cold PRIVATE <nlohmann/json.hpp>)  # Most cold code reads or writes JSON.
    endif()
  endif()
  if(NOT TIKV_TESTS)
    return()
  endif()
  tikv_add_one_pch(pch_${kind}_test ${source} ${header} ${ARGN})
  target_precompile_headers(pch_${kind}_test PRIVATE <gmock/gmock.h> <gtest/gtest.h>)
  target_link_libraries(pch_${kind}_test PUBLIC GTest::gmock)
  target_compile_options(pch_${kind}_test PRIVATE -O0)
endfunction()

function(tikv_library)
  cmake_parse_arguments(A "COLD" "NAME;PCH" "SOURCES;DEPS" ${ARGN})
  if(A_SOURCES)
    add_library(${A_NAME} STATIC ${A_SOURCES})
    target_include_directories(${A_NAME} PUBLIC $<BUILD_INTERFACE:${CMAKE_SOURCE_DIR}>)
    target_link_libraries(${A_NAME} PUBLIC ${A_DEPS})
    tikv_optimize(${A_NAME} "${A_PCH}" ${A_COLD})
  else()
    add_library(${A_NAME} INTERFACE)
    target_include_directories(${A_NAME} INTERFACE $<BUILD_INTERFACE:${CMAKE_SOURCE_DIR}>)
    target_link_libraries(${A_NAME} INTERFACE ${A_DEPS})
  endif()
endfunction()

function(tikv_binary)
  cmake_parse_arguments(A "COLD" "NAME;PCH" "SOURCES;DEPS" ${ARGN})
  add_executable(${A_NAME} ${A_SOURCES})
  target_include_directories(${A_NAME} PRIVATE ${CMAKE_SOURCE_DIR})
  target_link_libraries(${A_NAME} PRIVATE ${A_DEPS})
  tikv_optimize(${A_NAME} "${A_PCH}" ${A_COLD})
  if(CMAKE_CROSSCOMPILING)  # Tests take the folder `emulated` in place of `bin`.
    list(JOIN CMAKE_CROSSCOMPILING_EMULATOR "' '" emulator)
    file(GENERATE OUTPUT ${CMAKE_BINARY_DIR}/emulated/${A_NAME}
      CONTENT "#!/bin/sh\nexec '${emulator}' '$<TARGET_FILE:${A_NAME}>' \"$@\"\n"
      FILE_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE)
  endif()
endfunction()

# Unit tests run as one ctest entry per binary: starting a process per case costs more than the
# cases.  TIMEOUT guards against a hang, it is not a speed limit.
# The entry has the name of its target, which is how e2e/runner builds it.
#   SLOW "*Suite.Case:*Other*"  cases that are left out under sanitizers, which make them up to ninety times slower
#   OPTIMIZE                    the test's own code is worth optimising; SLOW implies it
#   UNSANITIZED "Suite.Case"    cases that need the release build's allocator
#   UNEMULATED "Suite.Case"     cases that need more of the kernel than QEMU passes on in user mode
function(tikv_test)
  if(NOT TIKV_TESTS)
    return()
  endif()
  cmake_parse_arguments(A "OPTIMIZE" "NAME;PCH;TIMEOUT;SLOW;UNSANITIZED;UNEMULATED;ENVIRONMENT" "SOURCES;DEPS;ARGS" ${ARGN})
  add_executable(${A_NAME} ${A_SOURCES})
  target_include_directories(${A_NAME} PRIVATE ${CMAKE_SOURCE_DIR})
  target_link_libraries(${A_NAME} PRIVATE ${A_DEPS} GTest::gmock GTest::gtest GTest::gtest_main)
  if((A_SLOW OR A_OPTIMIZE) AND CMAKE_BUILD_TYPE STREQUAL "Release")
    tikv_optimize(${A_NAME} "${A_PCH}" TRUE)
  else()
    target_compile_options(${A_NAME} PRIVATE -O0)
    tikv_pch(${A_NAME} "${A_PCH}" _test)
  endif()
  set_target_properties(${A_NAME} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
  if(NOT A_TIMEOUT)
    set(A_TIMEOUT 300)
  endif()
  if(TIKV_SANITIZE OR CMAKE_CROSSCOMPILING)
    math(EXPR A_TIMEOUT "${A_TIMEOUT} * 3")
  endif()
  if(TIKV_SANITIZE AND (A_SLOW OR A_UNSANITIZED))
    list(APPEND A_ARGS "--gtest_filter=-${A_SLOW}:${A_UNSANITIZED}")
  elseif(CMAKE_CROSSCOMPILING AND A_UNEMULATED)
    list(APPEND A_ARGS "--gtest_filter=-${A_UNEMULATED}")
  endif()
  add_test(NAME ${A_NAME} COMMAND ${A_NAME} ${A_ARGS} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(${A_NAME} PROPERTIES TIMEOUT ${A_TIMEOUT} ENVIRONMENT "${A_ENVIRONMENT}")
endfunction()
