tikv_library(NAME server_raftstore_store
  SOURCES background.cc early_messages.cc initial_state.cc region_reporter.cc split_check.cc store.cc
    store_admin.cc store_lifecycle.cc store_messages.cc store_recovery.cc store_round.cc store_ticks.cc
  DEPS lib_base lib_engine lib_env lib_raft lib_raftlog proto server_codec server_port
       server_raftstore_apply server_raftstore_peer server_raftstore_router
       server_raftstore_snapshot
  PCH proto)

# The store on its threads and the network; what server/node puts together.
tikv_library(NAME server_raftstore
  SOURCES raft_store.cc raft_store_output.cc
  DEPS server_raftstore_store server_raftstore_transport lib_log lib_metrics lib_rpc server_pdclient
  PCH proto)

tikv_test(NAME server_raftstore_store_test
  SOURCES log_gc_test.cc membership_test.cc recovery_test.cc replication_test.cc
    sizes_test.cc split_check_test.cc split_test.cc strangers_test.cc
  DEPS server_raftstore_store server_raftstore_testing
  PCH proto)

tikv_test(NAME server_raftstore_test
  SOURCES raft_store_test.cc
  DEPS server_raftstore server_raftstore_store lib_engine_mem lib_env_posix
  PCH proto)
