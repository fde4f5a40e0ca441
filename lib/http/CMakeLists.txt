tikv_library(NAME lib_http COLD
  SOURCES admission.cc client.cc message.cc probe_server.cc rate_limit.cc router.cc server.cc session.cc
  DEPS lib_base lib_env lib_tls absl::strings OpenSSL::SSL Threads::Threads)
# In Asio's resolver and cpprest's buffers, g++ finds copies out of bounds on paths that never run.
set(false_warnings "$<$<CXX_COMPILER_ID:GNU>:-Wno-array-bounds;-Wno-stringop-overflow>")
target_compile_options(lib_http PRIVATE "${false_warnings}")

tikv_test(NAME lib_http_test
  UNEMULATED "HttpTest.WhoGaveUpWhileWaitingIsNotServed"  # QEMU cuts TCP_INFO short.
  SOURCES admission_test.cc client_test.cc http_test.cc mutation_test.cc rate_limit_test.cc
  DEPS lib_http lib_env_posix)

# Apart: only the operator needs cpprestsdk.
if(NOT TIKV_OPERATOR)
  return()
endif()
tikv_library(NAME lib_http_rest COLD
  SOURCES rest_client.cc
  DEPS lib_http cpprestsdk::cpprest OpenSSL::SSL Threads::Threads)
target_compile_options(lib_http_rest PRIVATE "${false_warnings}")
# clang rejects cpprest's json.h as C++23.  It reads only debug builds: for the sanitizers, and as clang-tidy.
if(CMAKE_BUILD_TYPE STREQUAL "Debug")
  set_target_properties(lib_http_rest PROPERTIES CXX_STANDARD 20 DISABLE_PRECOMPILE_HEADERS ON)
  target_compile_definitions(lib_http_rest PRIVATE _TURN_OFF_PLATFORM_STRING)  # Its macro U() would break fmt's header.
endif()
tikv_test(NAME lib_http_rest_test
  SOURCES rest_client_test.cc
  DEPS lib_http_rest
  ENVIRONMENT "LSAN_OPTIONS=print_suppressions=0:suppressions=${CMAKE_SOURCE_DIR}/cmake/lsan.supp")

# cpprest hands streams of char to code for unsigned char, as if they were the same type.
if(TIKV_SANITIZE MATCHES undefined)
  set_source_files_properties(rest_client.cc PROPERTIES COMPILE_OPTIONS -fno-sanitize=vptr)
endif()
