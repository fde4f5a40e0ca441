tikv_library(NAME server_backup
  SOURCES backup_job.cc downloader.cc external_storage.cc file_writer.cc idle_cpu.cc range_change_items.cc raw_keys.cc rewriter.cc scan.cc value_references.cc
  DEPS server_importer server_storage_gc server_storage_txn lib_encryption lib_engine_rocks lib_env_posix lib_objstore
  PCH proto)

tikv_test(NAME server_backup_test
  SOURCES range_change_items_test.cc rewriter_test.cc scan_test.cc idle_cpu_test.cc
  DEPS server_backup lib_engine_mem lib_sim
  PCH proto)
