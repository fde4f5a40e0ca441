tikv_library(NAME server_raftstore_testing
  SOURCES cluster.cc
  DEPS server_raftstore_store lib_engine_mem lib_env_posix lib_metrics GTest::gtest
  PCH proto)
