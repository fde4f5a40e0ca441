tikv_binary(NAME raft_scripts COLD PCH proto
  SOURCES describe.cc interaction_suite.cc main.cc membership_suite.cc quorum_suite.cc script.cc
    world.cc
  DEPS lib_raft)
set_target_properties(raft_scripts PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
add_test(NAME raft_scripts
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run ${CMAKE_CROSSCOMPILING_EMULATOR} $<TARGET_FILE:raft_scripts>)
set_tests_properties(raft_scripts PROPERTIES TIMEOUT 300)
