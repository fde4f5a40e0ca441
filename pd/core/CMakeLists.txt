tikv_library(NAME pd_core PCH proto
  SOURCES config.cc config_file.cc config_items.cc config_keys.cc config_ranges.cc dr_config.cc gc_config.cc json.cc keyspace.cc
    label_rule.cc label_table.cc merge_history.cc region.cc region_counts.cc region_health.cc region_table.cc
    grant_json.cc grant_table.cc min_resolved_ts.cc placement_rule.cc rate_shares.cc rule_index.cc rule_table.cc store.cc
  DEPS lib_base lib_config lib_encryption proto protocol absl::flat_hash_map absl::btree absl::strings absl::time)

tikv_test(NAME pd_core_test PCH proto
  SOURCES config_file_test.cc core_test.cc keyspace_test.cc label_table_test.cc grant_json_test.cc rate_shares_test.cc
    merge_history_test.cc region_health_test.cc region_table_test.cc rule_table_test.cc
  DEPS pd_core lib_env)
