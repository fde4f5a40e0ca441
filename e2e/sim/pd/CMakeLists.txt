tikv_library(NAME e2e_sim_pd PCH proto
  SOURCES pd_audit.cc pd_clients.cc pd_node.cc pd_records.cc
  DEPS pd_node_member pd_service_http lib_rpc_sim lib_sim lib_engine lib_http lib_metrics lib_pdchannel
       server_pdclient)
tikv_test(NAME e2e_sim_pd_test PCH proto SLOW "PdSimTest.*"
  SOURCES pd_drill.cc pd_drill_faults.cc pd_node_test.cc pd_sim_test.cc
  DEPS e2e_sim_pd lib_engine_mem)
