tikv_library(NAME server_config COLD
  SOURCES config.cc config_keys.cc config_keys_no_effect.cc config_limits.cc config_metrics.cc config_service.cc live_config.cc options.cc
  DEPS server_coprocessor_types server_storage_raw lib_build_info lib_config lib_encryption lib_env_posix lib_http lib_log lib_metrics
    lib_objstore_location lib_rpc proto
  PCH proto)

tikv_test(NAME server_config_test
  SOURCES config_test.cc live_config_test.cc thread_counts_test.cc
  DEPS server_config
  PCH proto)
