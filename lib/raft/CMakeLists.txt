tikv_library(NAME lib_raft PCH proto
  SOURCES election.cc follower.cc inflights.cc invariants.cc leader.cc log.cc membership.cc
    memory_storage.cc progress.cc quorum.cc raft.cc raw_node.cc read_queue.cc reads.cc ready.cc
    reconfigure.cc text.cc transfer.cc unstable.cc
  DEPS lib_base lib_env proto absl::function_ref)

tikv_library(NAME lib_raft_testing PCH proto
  SOURCES testing/cluster.cc testing/ledger.cc testing/schedule.cc
  DEPS lib_raft)

tikv_test(NAME lib_raft_test PCH proto
  SOURCES lazy_commit_test.cc lease_test.cc log_test.cc membership_test.cc progress_test.cc
    quorum_test.cc raw_node_test.cc reconfigure_test.cc rollback_test.cc safety_test.cc
  DEPS lib_raft lib_raft_testing)

add_subdirectory(scripts)
