tikv_library(NAME pd_resource COLD PCH proto
  SOURCES active_groups.cc group_records.cc groups.cc token_bucket.cc
  DEPS pd_cluster lib_metrics proto)

tikv_test(NAME pd_resource_test PCH proto
  SOURCES active_groups_test.cc group_records_test.cc token_bucket_test.cc
  DEPS pd_resource lib_sim)
