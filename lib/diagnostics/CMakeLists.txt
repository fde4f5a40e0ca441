tikv_library(NAME lib_diagnostics COLD
  SOURCES diagnostics_service.cc log_search.cc
  DEPS lib_rpc lib_env lib_log proto re2
  PCH proto)

tikv_test(NAME lib_diagnostics_test
  SOURCES log_search_test.cc
  DEPS lib_diagnostics lib_env_posix
  PCH proto)
