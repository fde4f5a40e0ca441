tikv_binary(NAME sim-mutants COLD PCH proto
  SOURCES main.cc
  DEPS e2e_sim_marks e2e_sim_plan e2e_sim_runner lib_sim)
