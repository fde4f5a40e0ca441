tikv_library(NAME server_service
  SOURCES backup_service.cc change_data_service.cc bulk_metrics.cc batch_refusal.cc batch_replies.cc batch_stream.cc call_recorder.cc raw_commands.cc request_gate.cc tikv_service.cc debug_service.cc
    health_service.cc import_service.cc status_service.cc symbols.cc deadlock_service.cc destroy_range.cc safe_ts_service.cc scan_mvcc.cc txn_commands.cc
    load_sampling.cc tenant_calls.cc write_versions.cc
  DEPS server_admission server_backup server_cdc server_coprocessor server_importer server_storage_raw server_storage_txn server_port server_codec lib_rpc lib_http lib_log lib_metrics lib_engine lib_env proto
    server_load server_tenants server_resolved_ts absl::symbolize
  PCH proto)

tikv_test(NAME server_service_test
  SOURCES batch_refusal_test.cc call_recorder_test.cc debug_service_test.cc request_gate_test.cc scan_mvcc_test.cc status_service_test.cc symbols_test.cc tikv_service_test.cc
    load_sampling_test.cc
  DEPS server_service lib_engine_mem lib_env_posix lib_sim
  PCH proto)

tikv_library(NAME server_service_forwarder PCH proto
  SOURCES forwarder.cc forward_targets.cc
  DEPS lib_access lib_env lib_rpc proto)

tikv_test(NAME server_service_forwarder_test PCH proto
  SOURCES forwarder_test.cc
  DEPS server_service_forwarder lib_env_posix lib_sim)
