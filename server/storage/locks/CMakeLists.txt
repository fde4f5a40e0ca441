find_library(FARMHASH libfarmhash.a REQUIRED)

tikv_library(NAME server_storage_locks
  SOURCES lock_waits.cc read_barrier.cc wait_for_graph.cc
  DEPS server_storage_mvcc lib_env lib_metrics proto ${FARMHASH}
  PCH proto)

tikv_test(NAME server_storage_locks_test
  SOURCES read_barrier_test.cc wait_for_graph_test.cc
  DEPS server_storage_locks
  PCH proto)
