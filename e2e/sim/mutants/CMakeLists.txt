tikv_binary(NAME sim-mutants COLD PCH proto
  SOURCES main.cc
  DEPS e2e_sim_marks e2e_sim_plan e2e_sim_runner lib_sim)

# A bug that every run of CI has to find; what does not find this finds nothing.
add_test(NAME e2e_sim_canary COMMAND sim-mutants --seeds 200 "raft: votes for a shorter log")
set_tests_properties(e2e_sim_canary PROPERTIES LABELS e2e TIMEOUT 900 PROCESSORS 2)

add_test(NAME e2e_sim_patch COMMAND python3 -B patch_test.py WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
set_tests_properties(e2e_sim_patch PROPERTIES LABELS e2e TIMEOUT 60)
