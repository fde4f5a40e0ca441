tikv_binary(NAME pd-size PCH proto
  SOURCES balancing.cc fleet.cc main.cc pd_process.cc serving.cc
  DEPS pd_cluster lib_env_posix lib_http lib_rpc lib_sim)
add_dependencies(pd-size pd-server)
