tikv_library(NAME server_pdclient
  SOURCES pd_client_grpc.cc
  DEPS lib_pdchannel lib_rpc lib_env proto
  PCH proto)
