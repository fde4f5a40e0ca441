tikv_library(NAME pd_service_etcd PCH proto
  SOURCES acquire.cc auth.cc cluster.cc context.cc election.cc kv.cc lease.cc lock.cc
          maintenance.cc own_changes.cc protected_keys.cc register.cc watch.cc
  DEPS pd_meta lib_access lib_encryption lib_rpc lib_http proto)
tikv_test(NAME pd_service_etcd_test PCH proto
  SOURCES kv_test.cc watch_test.cc
  DEPS pd_service_etcd lib_engine_mem lib_rpc_sim lib_sim)
