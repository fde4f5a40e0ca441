tikv_library(NAME server_pdclient
  SOURCES pd_client_grpc.cc tso_batcher.cc
  DEPS lib_pdchannel lib_rpc lib_env proto
  PCH proto)

tikv_test(NAME server_pdclient_test
  SOURCES tso_batcher_test.cc
  DEPS server_pdclient
  PCH proto)
