tikv_library(NAME server_node
  SOURCES bulk_data.cc engine_options.cc engines.cc listeners.cc node.cc process.cc raft_threads.cc replication.cc storage_apis.cc
    tenancy.cc threads.cc transactions.cc
  DEPS server_config server_control server_disk server_metrics server_process server_service server_service_forwarder server_storage_gc
    lib_diagnostics lib_rpc_metrics lib_build_info lib_env_posix
  PCH proto)

tikv_binary(NAME tikv-server
  SOURCES main.cc
  DEPS server_node absl::synchronization)

tikv_test(NAME server_node_test
  SOURCES engine_options_test.cc
  DEPS server_node
  PCH proto)
