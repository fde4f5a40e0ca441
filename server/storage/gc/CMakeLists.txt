tikv_library(NAME server_storage_gc
  SOURCES garbage_search.cc gc_metrics.cc gc_worker.cc version_index.cc
  DEPS server_storage_txn lib_log lib_metrics proto
  PCH proto)

tikv_test(NAME server_storage_gc_test
  SOURCES gc_worker_test.cc version_index_test.cc
  DEPS server_storage_gc lib_engine_mem lib_engine_rocks lib_env_posix lib_sim
  PCH proto)
