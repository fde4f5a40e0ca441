tikv_library(NAME server_cdc
  SOURCES catch_up.cc change_feed.cc feed_stream.cc inbox.cc lock_set.cc registry.cc rows.cc subscription.cc
  DEPS server_storage_gc server_storage_raw server_storage_txn server_port server_codec lib_log lib_metrics absl::flat_hash_map
  PCH proto)

tikv_test(NAME server_cdc_test
  SOURCES change_feed_test.cc inbox_test.cc lock_set_test.cc rows_test.cc
  DEPS server_cdc lib_engine_mem lib_engine_rocks lib_env_posix lib_sim
  PCH proto)
