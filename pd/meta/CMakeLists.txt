tikv_library(NAME pd_meta_mvcc PCH proto
  SOURCES mvcc/checks.cc mvcc/command.cc mvcc/history.cc mvcc/layout.cc mvcc/range.cc
          mvcc/state_machine.cc mvcc/txn.cc mvcc/view.cc mvcc/writer.cc errors.cc kv.cc lessor.cc
  DEPS lib_base lib_engine proto absl::status)
tikv_library(NAME pd_meta PCH proto
  SOURCES replica/frame.cc replica/log_storage.cc replica/peer_transport.cc replica/replica.cc
          replica/replica_apply.cc replica/replica_calls.cc replica/replica_duties.cc
          replica/snapshot_file.cc replica/snapshot_receiver.cc replica/snapshot_sender.cc
          replicated_store.cc replicated_store_members.cc storage.cc watch_hub.cc
  DEPS pd_meta_mvcc lib_env lib_raft lib_raftlog lib_rpc)
tikv_test(NAME pd_meta_test PCH proto SLOW "*TellsWhenWhatWasCompactedIsGone"
  SOURCES lessor_test.cc mvcc/state_machine_test.cc replica/peer_transport_test.cc replica/replica_files_test.cc
          replica/replica_peers_test.cc replicated_store_test.cc watch_hub_test.cc
  DEPS pd_meta lib_engine_mem lib_env_posix lib_rpc_sim lib_sim)
