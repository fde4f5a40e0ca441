# One fuzz target per file of targets/.  Everywhere it is a unit test that replays seeds and corpus;
# with TIKV_FUZZ (preset asan) also fuzz_NAME, libFuzzer's program.
#
# tikv_fuzz_target(targets/codec.cc DEPS server_codec [WIRE])
# WIRE: it speaks to a server over a connection (wire.h, fill.h).
function(tikv_fuzz_target source)
  cmake_parse_arguments(A "WIRE" "" "DEPS" ${ARGN})
  get_filename_component(A_NAME ${source} NAME_WE)
  set(target fuzz_${A_NAME})
  add_library(${target}_target OBJECT ${source})
  target_link_libraries(${target}_target PUBLIC ${A_DEPS})
  target_include_directories(${target}_target PUBLIC ${CMAKE_SOURCE_DIR})
  set(objects $<TARGET_OBJECTS:${target}_target>)
  if(A_WIRE)
    list(APPEND objects $<TARGET_OBJECTS:fuzz_wire>)
  endif()
  tikv_pch(${target}_target proto)

  add_executable(${target}_replay $<TARGET_OBJECTS:fuzz_replay> ${objects})
  target_link_libraries(${target}_replay PRIVATE ${A_DEPS})
  set_target_properties(${target}_replay PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
  add_test(NAME ${target}_replay
           COMMAND ${target}_replay ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${A_NAME})
  set_tests_properties(${target}_replay PROPERTIES TIMEOUT 300)

  if(TIKV_FUZZ)
    add_executable(${target} $<TARGET_OBJECTS:fuzz_libfuzzer> ${objects})
    target_link_libraries(${target} PRIVATE ${A_DEPS})
    target_link_options(${target} PRIVATE -fsanitize=fuzzer)
    set_target_properties(${target} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/fuzz)
    add_dependencies(fuzzers ${target} ${target}_replay)
  endif()
endfunction()

add_custom_target(fuzzers)
add_library(fuzz_replay OBJECT replay.cc)
target_include_directories(fuzz_replay PUBLIC ${CMAKE_SOURCE_DIR})
tikv_pch(fuzz_replay std)
add_library(fuzz_libfuzzer OBJECT EXCLUDE_FROM_ALL libfuzzer.cc)
target_include_directories(fuzz_libfuzzer PUBLIC ${CMAKE_SOURCE_DIR})

tikv_fuzz_target(targets/codec.cc DEPS server_codec server_storage_raw server_port server_raftstore_apply)
tikv_fuzz_target(targets/framing.cc DEPS lib_rpc proto)
tikv_fuzz_target(targets/raftlog.cc DEPS lib_raftlog lib_sim proto)
tikv_fuzz_target(targets/snapshot.cc DEPS server_raftstore_snapshot lib_engine_mem lib_sim proto)
tikv_fuzz_target(targets/config.cc DEPS server_config pd_node_config)
tikv_fuzz_target(targets/plan.cc DEPS server_coprocessor_analyze)
tikv_fuzz_target(targets/raft.cc DEPS lib_raft_testing)

# What the targets of services share.
add_library(fuzz_wire OBJECT wire.cc fill.cc)
target_link_libraries(fuzz_wire PUBLIC lib_rpc proto)
target_include_directories(fuzz_wire PUBLIC ${CMAKE_SOURCE_DIR})
tikv_pch(fuzz_wire proto)

tikv_fuzz_target(targets/rpc_session.cc DEPS lib_rpc proto WIRE)
tikv_fuzz_target(targets/kv_service.cc DEPS server_service lib_engine_mem lib_env_posix proto WIRE)
tikv_fuzz_target(targets/http.cc DEPS server_service lib_http)
tikv_fuzz_target(targets/apply.cc DEPS server_raftstore_apply server_port WIRE)
tikv_fuzz_target(targets/backup.cc DEPS server_backup lib_sim WIRE)
tikv_fuzz_target(targets/raftstore.cc DEPS server_raftstore_testing WIRE)

# PD's services, on a whole member in simulated time.
tikv_library(NAME fuzz_pd_world PCH proto
  SOURCES pd_world.cc
  DEPS pd_node_member pd_service_http lib_access lib_engine_mem lib_rpc_sim lib_sim proto)
tikv_fuzz_target(targets/pd_service.cc DEPS fuzz_pd_world WIRE)
tikv_fuzz_target(targets/pd_etcd.cc DEPS fuzz_pd_world WIRE)
tikv_fuzz_target(targets/pd_http.cc DEPS fuzz_pd_world WIRE)
tikv_fuzz_target(targets/pd_tenant.cc DEPS fuzz_pd_world WIRE)
