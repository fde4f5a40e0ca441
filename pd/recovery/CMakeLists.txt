tikv_library(NAME pd_recovery COLD PCH proto
  SOURCES planner.cc unsafe_recovery.cc
  DEPS lib_base proto)
tikv_test(NAME pd_recovery_test PCH proto
  SOURCES planner_test.cc unsafe_recovery_test.cc
  DEPS pd_recovery)
