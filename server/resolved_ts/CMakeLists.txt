tikv_library(NAME server_resolved_ts
  SOURCES closed_timestamps.cc lock_report.cc lock_tracker.cc replica_read_guard.cc resolver.cc store_link.cc
  DEPS server_storage_txn server_port server_codec lib_log lib_metrics absl::flat_hash_map
  PCH proto)

tikv_test(NAME server_resolved_ts_test
  SOURCES closed_timestamps_test.cc lock_tracker_test.cc replica_read_guard_test.cc
  DEPS server_resolved_ts lib_engine_mem lib_env_posix
  PCH proto)
