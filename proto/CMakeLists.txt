# Wire types: compiled once, with flags of their own; nobody debugs generated code.
set(protos
  # stores and clients
  brpb cdcpb coprocessor deadlock debugpb diagnosticspb disaggregated disk_usage encryptionpb eraftpb errorpb
  import_sstpb import_sstpb_service kvrpcpb kvrpcpb_txn metapb mpp raft_cmdpb raft_serverpb tikvpb
  extensions tipb tracepb
  # the placement driver
  keyspacepb meta_storagepb pdpb replication_modepb resource_manager
  # etcd v3
  authpb etcdauthpb etcdserverpb mvccpb v3electionpb v3lockpb
  # gRPC
  health)

set(out ${CMAKE_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${out}/proto)
set(sources)
set(headers)
foreach(name IN LISTS protos)
  set(generated ${out}/proto/${name}.pb.cc ${out}/proto/${name}.pb.h)
  add_custom_command(
    OUTPUT ${generated}
    COMMAND ${PROTOC} -I ${CMAKE_SOURCE_DIR} --cpp_out=${out} proto/${name}.proto
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}
    DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${name}.proto
    VERBATIM)
  list(APPEND sources ${generated})
  list(APPEND headers ${out}/proto/${name}.pb.h)
endforeach()
add_custom_target(proto_headers DEPENDS ${headers})  # without compiling them, for clang-tidy

add_library(proto STATIC ${sources})
set_target_properties(proto PROPERTIES UNITY_BUILD OFF)  # protoc gives all files the same local names
tikv_add_one_pch(pch_protobuf pch.cc proto/pch_protobuf.h protobuf::libprotobuf)
tikv_pch(proto protobuf)
foreach(target IN ITEMS proto pch_protobuf)
  target_compile_options(${target} PRIVATE -w -g0 $<$<BOOL:${TIKV_QUICK}>:-O1>)
  if(TIKV_SANITIZE)
    target_compile_options(${target} PRIVATE -fno-sanitize=undefined)  # halves the time, nothing to find
  endif()
endforeach()
# What every request parses is worth optimising further.
if(TIKV_QUICK)
  foreach(name IN ITEMS eraftpb errorpb kvrpcpb kvrpcpb_txn metapb raft_serverpb tikvpb)
    set_source_files_properties(${out}/proto/${name}.pb.cc PROPERTIES COMPILE_OPTIONS -O2 SKIP_PRECOMPILE_HEADERS ON)
  endforeach()
endif()
target_include_directories(proto SYSTEM PUBLIC $<BUILD_INTERFACE:${out}>)
target_link_libraries(proto PUBLIC protobuf::libprotobuf)

# The precompiled header of folders that use wire types (PCH proto).  The generated headers must
# exist first, which linking `proto` sees to.
tikv_add_pch(proto pch.cc proto/pch_proto.h proto)

tikv_test(NAME proto_test
  SOURCES proto_test.cc
  DEPS proto
  PCH proto)
