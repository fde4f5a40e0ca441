tikv_library(NAME pd_schedule PCH proto
  SOURCES balance.cc builder.cc checker.cc checker_damage.cc controller.cc filter.cc hot.cc leaders.cc operator.cc
    hot_forecast.cc hot_search.cc hot_statistics.cc
    merge.cc patrol.cc scatter.cc scheduler.cc scheduler_keys.cc step.cc
  DEPS pd_core lib_env)

tikv_test(NAME pd_schedule_test PCH proto
  SOURCES builder_test.cc checker_damage_test.cc checker_test.cc controller_test.cc scatter_test.cc scheduler_test.cc
    hot_statistics_test.cc hot_test.cc merge_test.cc patrol_test.cc
  DEPS pd_schedule)
