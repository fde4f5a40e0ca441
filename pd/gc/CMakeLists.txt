tikv_library(NAME pd_gc PCH proto
  SOURCES collector.cc keyspace_purger.cc lock_inquiry.cc lock_patrol.cc lock_removal.cc lock_resolver.cc old_transactions.cc
    overdue.cc policy.cc range_changes.cc route.cc
  DEPS pd_cluster pd_tso lib_metrics lib_rpc proto protocol)

tikv_test(NAME pd_gc_test PCH proto
  SOURCES collector_test.cc keyspace_purger_test.cc old_transactions_test.cc range_changes_test.cc
  DEPS pd_gc lib_engine_mem lib_sim)
