tikv_library(NAME server_raftstore_transport
  SOURCES compressor.cc raft_sender.cc raft_service.cc snapshot_receiver.cc snapshot_sender.cc store_addresses.cc
  DEPS lib_base lib_engine lib_env lib_log lib_metrics lib_rpc proto server_pdclient
       server_raftstore_snapshot absl::flat_hash_map
  PCH proto)

tikv_test(NAME server_raftstore_transport_test
  SOURCES raft_sender_test.cc snapshot_bounds_test.cc
  DEPS server_raftstore_transport lib_engine_mem lib_env_posix
  PCH proto)
