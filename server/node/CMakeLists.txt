# Apart, for the fuzz target that needs nothing else.
tikv_library(NAME server_node_config COLD
  SOURCES config.cc config_keys.cc config_keys_no_effect.cc config_limits.cc
  DEPS lib_config lib_encryption lib_objstore_location server_coprocessor_types server_storage_raw
  PCH proto)

tikv_library(NAME server_node
  SOURCES config_metrics.cc config_service.cc cpu_profiler.cc damage_repair.cc detector_client.cc disk_inspector.cc disk_watch.cc engine_metrics.cc engine_options.cc format_tracker.cc heap_profile.cc identity.cc large_pages.cc live_config.cc lock_free_regions.cc log_owner.cc memory_keeper.cc own_memory.cc node.cc node_backup.cc node_data.cc node_import.cc node_load.cc node_serve.cc node_storage.cc
    options.cc pool_metrics.cc raft_threads.cc recovery_agent.cc recovery_info.cc region_metrics.cc replica_service.cc replication_mode.cc rpc_metrics.cc service_metrics.cc slow_score.cc start_memory.cc store_reporter.cc
    space_reclaimer.cc timed_files.cc transactions.cc transport_load.cc ttl_checker.cc
  DEPS server_node_config server_service server_service_forwarder lib_diagnostics server_raftstore server_pdclient server_storage_gc server_storage_raw server_port server_codec
    lib_pdchannel lib_engine_rocks lib_raftlog lib_http lib_rpc lib_rpc_metrics lib_config lib_log lib_metrics
    lib_build_info lib_env_posix proto
  PCH proto)

# Less memory and heap profiles; sanitizers bring their own allocator.
find_library(TCMALLOC tcmalloc)
if(TCMALLOC AND NOT TIKV_SANITIZE)
  set_source_files_properties(heap_profile.cc PROPERTIES COMPILE_DEFINITIONS TIKV_TCMALLOC)
  target_link_libraries(server_node PUBLIC ${TCMALLOC})
endif()

tikv_binary(NAME tikv-server
  SOURCES main.cc
  DEPS server_node absl::synchronization)

tikv_test(NAME server_node_test UNSANITIZED "LargePages.WhatIsGivenBackStaysAway:Heap.GivesBack*"
  SOURCES config_test.cc cpu_profiler_test.cc damage_repair_test.cc disk_watch_test.cc engine_metrics_test.cc format_tracker_test.cc heap_profile_test.cc identity_test.cc large_pages_test.cc live_config_test.cc log_owner_test.cc own_memory_test.cc slow_score_test.cc
    thread_counts_test.cc
  DEPS server_node lib_engine_mem lib_sim
  PCH proto)
