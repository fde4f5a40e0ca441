if(NOT TIKV_TESTS)
  return()
endif()
tikv_library(NAME server_raftstore_testing COLD
  SOURCES cluster.cc
  DEPS server_raftstore_store lib_engine_mem lib_env_posix lib_metrics GTest::gtest
  PCH proto)
