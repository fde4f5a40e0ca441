tikv_library(NAME lib_engine_rocks
  SOURCES activity.cc damaged_blocks.cc damaged_files.cc garbage_index.cc garbage_spans.cc hooks.cc
          env.cc ingester.cc iterator.cc options.cc peek.cc portable_table.cc sst_writer.cc
          properties.cc reclaimer.cc rocks_engine.cc row_cache.cc status.cc summarized_files.cc
          suspect_files.cc wal_holes.cc wal_references.cc referenced_files.cc nonblocking_reads.cc
          write_pressure.cc folder.cc blob_file.cc blob_gc.cc blob_samples.cc compactor.cc damaged_blobs.cc
          stale_blobs.cc range_estimate.cc entry_tree.cc tree_memtable.cc compaction_fitter.cc
          blob_sizes.cc expiry_sweep.cc lost_tables.cc readahead.cc size_marks.cc
  DEPS lib_encryption lib_engine tikv_rocksdb absl::inlined_vector)
tikv_test(NAME lib_engine_rocks_test SLOW "ReclaimerTest.Frees*Values*:ReclaimerTest.Frees*Key*:BlobFilesTest.ManyTiny*"
  SOURCES assumptions_test.cc damaged_files_test.cc ingester_test.cc prefix_filter_test.cc wal_references_test.cc
          reclaimer_test.cc rocks_engine_test.cc row_cache_test.cc snapshot_tickets_test.cc
          blob_files_test.cc entry_tree_test.cc compaction_fitter_test.cc
          compression_test.cc expiry_sweep_test.cc iterator_test.cc readahead_test.cc snapshot_test.cc
          status_test.cc
  DEPS lib_engine_rocks lib_env_posix)
