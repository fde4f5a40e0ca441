tikv_library(NAME server_raftstore_peer
  SOURCES apply_progress.cc commit_rule.cc leader_transfer.cc lease.cc member_status.cc member_table.cc peer.cc peer_core.cc peer_storage.cc
    proposal_queue.cc proposer.cc read_context.cc read_path.cc read_queue.cc replica_log.cc request_check.cc store_metrics.cc
  DEPS lib_base lib_engine lib_env lib_log lib_metrics lib_raft lib_raftlog proto server_admission server_codec server_port
       server_raftstore_apply server_raftstore_router absl::flat_hash_map
  PCH proto)

tikv_test(NAME server_raftstore_peer_test
  SOURCES apply_progress_test.cc member_table_test.cc peer_test.cc proposal_queue_test.cc read_context_test.cc read_queue_test.cc replica_log_test.cc request_check_test.cc
  DEPS server_raftstore_peer lib_engine_mem lib_env_posix lib_sim
  PCH proto)
