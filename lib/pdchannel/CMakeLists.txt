tikv_library(NAME lib_pdchannel
  SOURCES leader_stream.cc pd_channel.cc pd_channel_impl.cc tso_batcher.cc
  DEPS lib_rpc_core lib_env proto protocol
  PCH proto)

tikv_test(NAME lib_pdchannel_test
  SOURCES pd_channel_test.cc tso_batcher_test.cc
  DEPS lib_pdchannel lib_env_posix lib_rpc lib_sim
  PCH proto)
