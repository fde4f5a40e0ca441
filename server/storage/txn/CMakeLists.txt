tikv_library(NAME server_storage_txn
  SOURCES check_secondary_locks.cc check_txn_status.cc collect_garbage.cc command_task.cc command_time.cc commit.cc
    delete_range.cc flashback.cc flashback_task.cc flush.cc heart_beat.cc lock_replicator.cc mvcc_get.cc pessimistic_lock.cc prewrite.cc read.cc
    range_deletions.cc resolve_lock.cc rollback.cc safe_points.cc sweep_joiner.cc timestamp_oracle.cc txn_metrics.cc txn_storage.cc
  DEPS server_storage_locks server_storage_mvcc server_storage_scheduler lib_log proto
  PCH proto)

tikv_test(NAME server_storage_txn_test
  SOURCES careless_client_test.cc flashback_test.cc flush_test.cc lock_waits_test.cc memory_locks_test.cc replica_read_test.cc
    scan_test.cc shared_lock_test.cc txn_storage_test.cc
  DEPS server_storage_txn lib_engine_mem lib_env_posix lib_sim
  PCH proto)
