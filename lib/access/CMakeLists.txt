tikv_library(NAME lib_access PCH proto
  SOURCES audit_log.cc authorizer.cc open_streams.cc rules.cc
  DEPS lib_env lib_http lib_log lib_rpc protocol absl::flat_hash_map)

tikv_test(NAME lib_access_test PCH proto
  SOURCES authorizer_test.cc
  DEPS lib_access lib_sim)
