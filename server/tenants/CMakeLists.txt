tikv_library(NAME server_tenants PCH proto
  SOURCES cleanup_allowance.cc tenant_gate.cc tenant_sync.cc tenant_table.cc throttle.cc
  DEPS server_codec server_port lib_access lib_engine absl::inlined_vector)

tikv_test(NAME server_tenants_test PCH proto
  SOURCES tenant_gate_test.cc tenant_sync_test.cc throttle_test.cc
  DEPS server_tenants lib_engine_mem lib_sim)
