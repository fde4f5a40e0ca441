tikv_library(NAME e2e_sim_plan COLD
  SOURCES draw.cc draw_disaster.cc draw_focused.cc draw_txn.cc plan.cc shrink.cc text.cc validate.cc yaml.cc
  DEPS lib_config lib_env absl::strings yaml-cpp)

tikv_test(NAME e2e_sim_plan_test SLOW "PlanText.ReadsBackWhatItPrints:DrawPlan.SeedsDifferAndSwarm:Shrink.FindsTheCause"
  SOURCES plan_test.cc
  DEPS e2e_sim_plan)
