tikv_library(NAME server_importer
  SOURCES chunk.cc duplicate_scanner.cc import_writer.cc importer.cc ingest_task.cc peer_cleaner.cc
    range_change_log.cc staging_area.cc
  DEPS server_storage_raw server_pdclient server_port server_codec lib_rpc lib_env proto
  PCH proto)

tikv_test(NAME server_importer_test
  SOURCES duplicate_scanner_test.cc importer_test.cc staging_area_test.cc
  DEPS server_importer lib_engine_mem lib_env_posix lib_sim
  PCH proto)
