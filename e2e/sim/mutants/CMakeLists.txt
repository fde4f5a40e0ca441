tikv_binary(NAME sim-mutants COLD PCH proto
  SOURCES main.cc
  DEPS e2e_sim_marks e2e_sim_plan e2e_sim_runner lib_sim)
tikv_binary(NAME operator-mutants COLD
  SOURCES operator_main.cc $<TARGET_OBJECTS:operator_reconcile_test>
  DEPS operator_reconcile_marked lib_env lib_sim GTest::gmock GTest::gtest)
