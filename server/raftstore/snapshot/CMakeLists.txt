tikv_library(NAME server_raftstore_snapshot
  SOURCES chunks.cc
  DEPS lib_base lib_engine lib_env server_codec lz4)

tikv_test(NAME server_raftstore_snapshot_test
  SOURCES chunks_test.cc
  DEPS server_raftstore_snapshot lib_engine_mem lib_env_posix)
