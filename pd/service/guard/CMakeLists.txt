tikv_library(NAME pd_service_guard COLD PCH proto
  SOURCES change_audit.cc confinement.cc guard.cc metadata_share.cc needs.cc table_follower.cc
  DEPS pd_cluster pd_meta pd_resource pd_service_etcd pd_service_grpc lib_access)
tikv_test(NAME pd_service_guard_test PCH proto
  SOURCES confinement_test.cc table_follower_test.cc
  DEPS pd_service_guard lib_engine_mem lib_sim)
