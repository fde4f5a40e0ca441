tikv_library(NAME pd_schedule PCH proto
  SOURCES balance.cc boundary_repair.cc builder.cc checker.cc controller.cc filter.cc hot.cc leaders.cc operator.cc
    hot_forecast.cc hot_search.cc hot_statistics.cc feasibility.cc fit.cc matching.cc rule_checker.cc
    merge.cc patrol.cc scatter.cc scheduler.cc scheduler_keys.cc step.cc store_limits.cc
  DEPS pd_core lib_env absl::inlined_vector)

tikv_test(NAME pd_schedule_test PCH proto
  SOURCES boundary_repair_test.cc builder_test.cc checker_damage_test.cc checker_test.cc controller_test.cc scatter_test.cc scheduler_test.cc
    hot_statistics_test.cc hot_test.cc merge_test.cc patrol_test.cc matching_test.cc rule_checker_test.cc
    placement_test.cc
  DEPS pd_schedule)
