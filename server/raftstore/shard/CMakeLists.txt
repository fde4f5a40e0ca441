tikv_library(NAME server_raftstore_shard
  SOURCES catch_up.cc dr_replication.cc early_messages.cc follower_reads.cc hibernation.cc leader_placement.cc leader_view.cc lifecycle.cc log_gc.cc merger.cc
    message_filter.cc pd_heartbeats.cc readiness.cc ready_loop.cc replica_check.cc replica_set.cc shard.cc snapshot_delegation.cc snapshot_installer.cc
    split_checker.cc splitter.cc stale_replicas.cc store_health.cc store_liveness.cc unsafe_recovery.cc
  DEPS lib_base lib_engine lib_env lib_raft lib_raftlog proto server_codec server_port
       server_raftstore_apply server_raftstore_peer server_raftstore_pipeline
       server_raftstore_router server_raftstore_snapshot
  PCH proto)

tikv_test(NAME server_raftstore_shard_test
  SOURCES store_health_test.cc store_liveness_test.cc
  DEPS server_raftstore_shard)
