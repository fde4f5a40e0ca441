tikv_library(NAME server_storage_mvcc
  SOURCES key_error.cc memory_locks.cc mvcc_reader.cc mvcc_writer.cc pushed_transactions.cc shared_starts.cc
    snapshot_read.cc txn_spans.cc txn_values.cc version_cursor.cc version_summary.cc
  DEPS server_storage_scheduler server_codec proto protocol absl::flat_hash_map absl::flat_hash_set
  PCH proto)
