tikv_library(NAME pd_cluster PCH proto
  SOURCES bootstrapper.cc checkers.cc cluster.cc dr_auto_sync.cc forced_records.cc format.cc gc_scopes.cc gc_state.cc
    heartbeat_stages.cc heartbeats.cc id_allocator.cc id_sequence.cc keys.cc keyspace_registry.cc label_registry.cc
    leadership.cc loader.cc markers.cc metrics.cc operator_dispatcher.cc parts.cc placement_status.cc progress.cc
    recovery_runner.cc region_cache.cc region_jobs.cc region_mirror.cc region_registry.cc replication_mode.cc
    rule_registry.cc safe_point_registry.cc scheduler_registry.cc scheduling_loop.cc settings.cc state.cc stop_check.cc stop_reservations.cc
    store_registry.cc stored_state.cc tidb_keys.cc writer.cc
    handover.cc key_kind_registry.cc lookup_guard.cc restore_claim.cc rollbacks.cc
    access_registry.cc enforcement.cc storage_meter.cc tenants.cc traffic_meter.cc
  DEPS pd_recovery pd_schedule pd_meta pd_port lib_config lib_env lib_engine lib_metrics lib_pdchannel protocol)

tikv_test(NAME pd_cluster_test PCH proto
  SOURCES checkers_test.cc cluster_test.cc dr_auto_sync_test.cc forced_records_test.cc format_test.cc
    gc_scopes_test.cc gc_state_test.cc heartbeat_stages_test.cc heartbeats_test.cc id_sequence_test.cc
    keyspace_registry_test.cc label_registry_test.cc loader_test.cc markers_test.cc metrics_test.cc
    operator_dispatcher_test.cc progress_test.cc recovery_runner_test.cc region_jobs_test.cc region_mirror_test.cc
    region_cache_test.cc region_registry_test.cc replication_mode_test.cc
    rule_registry_test.cc safe_point_registry_test.cc scheduler_registry_test.cc
    scheduling_loop_test.cc settings_test.cc stop_check_test.cc stop_reservations_test.cc store_registry_test.cc writer_test.cc
    key_kind_registry_test.cc restore_claim_test.cc rollbacks_test.cc
    access_registry_test.cc storage_meter_test.cc tenants_test.cc
  DEPS pd_cluster lib_engine_mem lib_sim)
