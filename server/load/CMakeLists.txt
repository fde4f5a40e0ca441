tikv_library(NAME server_load
  SOURCES load_monitor.cc load_sampler.cc load_splitter.cc region_traffic.cc snapshot_throttle.cc
  DEPS server_port lib_env lib_log lib_metrics proto
  PCH proto)

tikv_test(NAME server_load_test
  SOURCES load_monitor_test.cc load_sampler_test.cc load_splitter_test.cc region_traffic_test.cc snapshot_throttle_test.cc
  DEPS server_load lib_sim
  PCH proto)
