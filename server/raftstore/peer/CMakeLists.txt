tikv_library(NAME server_raftstore_peer
  SOURCES commit_rule.cc member_table.cc peer.cc peer_members.cc peer_ready.cc peer_requests.cc peer_storage.cc proposal_queue.cc read_context.cc read_queue.cc request_check.cc
    replica_log.cc store_metrics.cc
  DEPS lib_base lib_engine lib_env lib_log lib_metrics lib_raft lib_raftlog proto server_admission server_codec server_port
       server_raftstore_apply server_raftstore_router absl::flat_hash_map
  PCH proto)

tikv_test(NAME server_raftstore_peer_test
  SOURCES member_table_test.cc proposal_queue_test.cc read_context_test.cc read_queue_test.cc replica_log_test.cc request_check_test.cc
  DEPS server_raftstore_peer
  PCH proto)
