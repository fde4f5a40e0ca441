tikv_library(NAME e2e_sim_loads PCH proto
  SOURCES client_node.cc key_set_load.cc load.cc register_load.cc
          safe_point_load.cc swap_loads.cc
          timestamp_load.cc
          bank_load.cc list_append_load.cc mixed_loads.cc skew_loads.cc store_tap.cc txn_load.cc txn_runner.cc
  DEPS e2e_sim_plan e2e_sim_checkers e2e_sim_invariants client lib_rpc_sim lib_sim)
