tikv_library(NAME e2e_sim_invariants PCH proto
  SOURCES careless_ledger.cc merge_ledger.cc mvcc_ledger.cc raft_ledger.cc raft_ledger_start.cc region_ledger.cc txn_ledger.cc
  DEPS lib_raft proto server_codec server_port server_raftstore_apply server_raftstore_peer absl::flat_hash_map absl::hash absl::inlined_vector)
tikv_test(NAME e2e_sim_invariants_test PCH proto
  SOURCES raft_ledger_test.cc region_ledger_test.cc txn_ledger_test.cc
  DEPS e2e_sim_invariants lib_raft_testing lib_sim server_raftstore_testing)
