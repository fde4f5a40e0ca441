# Not COLD: lock waits run through the detector's client.
tikv_library(NAME server_control
  SOURCES damage_repair.cc data_directory.cc detector_client.cc format_tracker.cc identity.cc lock_free_regions.cc
    lock_census.cc lock_patrol_service.cc log_owner.cc rollback_check.cc saved_epoch.cc saved_safe_points.cc
    recovery_agent.cc recovery_info.cc region_metrics.cc replica_service.cc replication_mode.cc store_load.cc store_reporter.cc
  DEPS server_config server_disk server_metrics server_pdclient server_raftstore server_service lib_pdchannel
  PCH proto)

tikv_test(NAME server_control_test
  SOURCES damage_repair_test.cc data_directory_test.cc format_tracker_test.cc identity_test.cc log_owner_test.cc
    saved_epoch_test.cc saved_safe_points_test.cc store_load_test.cc
  DEPS server_control lib_engine_mem lib_sim
  PCH proto)
