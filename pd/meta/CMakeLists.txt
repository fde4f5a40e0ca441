tikv_library(NAME pd_meta_mvcc PCH proto
  SOURCES kv.cc mvcc/checks.cc mvcc/command.cc mvcc/history.cc mvcc/layout.cc mvcc/lease_owners.cc
          mvcc/lessor.cc mvcc/range.cc mvcc/state_machine.cc mvcc/txn.cc mvcc/view.cc mvcc/writer.cc
  DEPS lib_base lib_engine proto absl::status)
tikv_library(NAME pd_meta PCH proto
  SOURCES mvcc/watch_hub.cc replica/compactor.cc replica/frame.cc replica/leader_calls.cc replica/leader_role.cc
          replica/log_storage.cc replica/member_directory.cc replica/membership.cc replica/peer_transport.cc
          replica/pending_proposals.cc replica/pending_reads.cc replica/raft_driver.cc replica/replica.cc
          replica/snapshot_file.cc replica/snapshot_receiver.cc replica/snapshot_sender.cc
          store/client_requests.cc store/fair_queue.cc store/replicated_store.cc store/replicated_store_members.cc
          store/storage.cc
  DEPS pd_meta_mvcc lib_env lib_raft lib_raftlog lib_rpc)
tikv_test(NAME pd_meta_test PCH proto SLOW "*TellsWhenWhatWasCompactedIsGone"
  SOURCES mvcc/lessor_test.cc mvcc/state_machine_test.cc mvcc/watch_hub_test.cc replica/compactor_test.cc
          replica/leader_calls_test.cc replica/leader_role_test.cc replica/member_directory_test.cc
          replica/peer_transport_test.cc replica/pending_proposals_test.cc replica/pending_reads_test.cc
          replica/raft_driver_test.cc replica/replica_files_test.cc replica/replica_peers_test.cc
          store/client_requests_test.cc store/fair_queue_test.cc store/replicated_store_test.cc
  DEPS pd_meta lib_engine_mem lib_engine_rocks lib_env_posix lib_rpc_sim lib_sim)
