tikv_library(NAME server_metrics
  SOURCES engine_metrics.cc pool_metrics.cc rpc_metrics.cc service_metrics.cc store_metrics.cc transport_load.cc
  DEPS server_process server_service lib_env_posix lib_raftlog lib_rpc_metrics
  PCH proto)

tikv_test(NAME server_metrics_test
  SOURCES engine_metrics_test.cc
  DEPS server_metrics server_disk
  PCH proto)
