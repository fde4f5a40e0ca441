tikv_library(NAME server_storage_gc
  SOURCES gc_worker.cc
  DEPS server_storage_txn lib_log lib_metrics proto
  PCH proto)
