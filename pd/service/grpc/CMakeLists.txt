tikv_library(NAME pd_service_grpc PCH proto
  SOURCES forward.cc global_config.cc keyspace.cc meta_storage.cc pd_gc.cc pd_gc_barriers.cc pd_members.cc pd_regions.cc pd_stores.cc
    pd_service.cc pd_streams.cc region_metrics.cc resource_manager.cc stream_backlog.cc tenant_sync.cc
  DEPS pd_cluster pd_resource pd_tso lib_access lib_metrics lib_rpc)

tikv_test(NAME pd_service_grpc_test
  SOURCES stream_backlog_test.cc
  DEPS pd_service_grpc lib_sim)
