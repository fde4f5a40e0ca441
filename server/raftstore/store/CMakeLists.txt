tikv_library(NAME server_raftstore_store
  SOURCES background.cc recovery.cc region_reporter.cc split_check.cc
  DEPS lib_base lib_engine lib_env lib_raftlog proto server_codec server_port server_raftstore_shard
  PCH proto)

# The store on its threads and the network; what server/node puts together.
tikv_library(NAME server_raftstore
  SOURCES raft_store.cc shard_runner.cc store_services.cc
  DEPS server_raftstore_store server_raftstore_transport lib_log lib_metrics lib_rpc server_pdclient
  PCH proto)

tikv_test(NAME server_raftstore_store_test
  SOURCES delegation_test.cc dr_replication_test.cc hibernation_test.cc lease_test.cc log_gc_test.cc membership_test.cc merge_test.cc observer_test.cc pipeline_test.cc recovery_test.cc
    replica_check_test.cc replication_test.cc return_test.cc sizes_test.cc split_check_test.cc split_test.cc strangers_test.cc
  DEPS server_raftstore_store server_raftstore_testing
  PCH proto)

tikv_test(NAME server_raftstore_test
  SOURCES raft_store_test.cc
  DEPS server_raftstore server_raftstore_store lib_engine_mem lib_env_posix
  PCH proto)
