tikv_library(NAME server_storage_mvcc
  SOURCES key_error.cc memory_locks.cc mvcc_reader.cc mvcc_writer.cc pushed_transactions.cc snapshot_read.cc value_spans.cc version_cursor.cc
  DEPS server_storage_scheduler server_codec proto absl::flat_hash_set
  PCH proto)
