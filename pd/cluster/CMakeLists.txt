tikv_library(NAME pd_cluster PCH proto
  SOURCES cluster.cc dr_auto_sync.cc forced_records.cc format.cc gc_scope.cc gc_state.cc heartbeat_stages.cc id_allocator.cc keys.cc keyspaces.cc labels.cc load.cc
    metrics.cc placement.cc placement_status.cc progress.cc region_cache.cc region_jobs.cc region_mirror.cc
    recovery.cc regions.cc scheduling.cc state.cc stop_check.cc tidb_keys.cc writer.cc
  DEPS pd_recovery pd_schedule pd_meta pd_port lib_config lib_env lib_engine lib_metrics lib_pdchannel)

tikv_test(NAME pd_cluster_test PCH proto
  SOURCES cluster_test.cc dr_auto_sync_test.cc forced_records_test.cc format_test.cc gc_state_test.cc heartbeat_stages_test.cc metrics_test.cc progress_test.cc
    region_mirror_test.cc stop_check_test.cc writer_test.cc
  DEPS pd_cluster lib_engine_mem lib_sim)
