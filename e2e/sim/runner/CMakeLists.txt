tikv_library(NAME e2e_sim_runner COLD PCH proto
  SOURCES child.cc hunt.cc replay.cc timeline.cc twice.cc
  DEPS e2e_sim_world e2e_sim_plan lib_env_posix)
tikv_test(NAME e2e_sim_runner_test PCH proto SOURCES replay_test.cc DEPS e2e_sim_runner)
