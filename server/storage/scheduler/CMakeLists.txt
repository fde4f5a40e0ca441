tikv_library(NAME server_storage_scheduler
  SOURCES encoded_pairs.cc latches.cc read_scheduler.cc skipped_keys.cc storage_error.cc
  DEPS server_admission server_port lib_env absl::flat_hash_map
  PCH proto)

tikv_test(NAME server_storage_scheduler_test
  SOURCES latches_test.cc skipped_keys_test.cc
  DEPS server_storage_scheduler)
