tikv_library(NAME e2e_sim_world PCH proto
  SOURCES careless.cc careless_client.cc cluster.cc host.cc importing.cc lost_pd.cc lost_stores.cc nemesis.cc nemesis_hosts.cc nemesis_network.cc orders.cc pd_regions.cc
          rehearsals.cc replicas_agree.cc run.cc sessions.cc store_backups.cc store_node.cc store_tenancy.cc two_sites.cc watching.cc zone_rules.cc
          backup/applications.cc backup/bucket.cc backup/deployment.cc backup/drill.cc backup/lanes.cc
          backup/on_call.cc backup/pd_settings.cc backup/restores.cc backup/site.cc backup/storm.cc backup/trap.cc
  DEPS e2e_sim_plan e2e_sim_invariants e2e_sim_loads e2e_sim_pd server_node lib_rpc_sim lib_sim
       backup lib_engine_mem)
tikv_test(NAME e2e_sim_world_test PCH proto SOURCES client_node_test.cc DEPS e2e_sim_world)
