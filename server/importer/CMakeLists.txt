tikv_library(NAME server_importer
  SOURCES chunk.cc duplicate_scanner.cc import_writer.cc importer.cc ingest_task.cc peer_cleaner.cc
    staging_area.cc
  DEPS server_storage_raw server_pdclient server_port server_codec lib_rpc lib_env proto ZLIB::ZLIB
  PCH proto)
