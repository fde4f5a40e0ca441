# rpc-test-server: what interop_test.go and its neighbours start.
set(out ${CMAKE_CURRENT_BINARY_DIR})
foreach(name IN ITEMS testing orca)
  add_custom_command(
    OUTPUT ${out}/${name}.pb.cc ${out}/${name}.pb.h
    COMMAND ${PROTOC} -I ${CMAKE_CURRENT_SOURCE_DIR}/proto --cpp_out=${out} ${name}.proto
    DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/proto/${name}.proto
    VERBATIM)
  set_source_files_properties(${out}/${name}.pb.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
endforeach()

tikv_binary(NAME rpc-test-server COLD
  SOURCES server/main.cc server/test_service.cc ${out}/testing.pb.cc ${out}/orca.pb.cc
  DEPS lib_rpc lib_http lib_env_posix)
target_include_directories(rpc-test-server PRIVATE ${out})
# The other way round: a stream of ours to servers of others (stream_client_test.go).
tikv_binary(NAME rpc-test-client COLD
  SOURCES client/main.cc ${out}/testing.pb.cc
  DEPS lib_rpc)
target_include_directories(rpc-test-client PRIVATE ${out})
# Both are built from these files.
add_dependencies(rpc-test-client rpc-test-server)
add_custom_target(rpc_test_headers DEPENDS ${out}/testing.pb.h ${out}/orca.pb.h)
add_dependencies(proto_headers rpc_test_headers)  # clang-tidy needs them, too.
