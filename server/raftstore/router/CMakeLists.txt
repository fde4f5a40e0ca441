tikv_library(NAME server_raftstore_router
  SOURCES read_delegates.cc region_map.cc
  DEPS lib_base lib_env server_port proto absl::btree absl::flat_hash_map
  PCH proto)

tikv_test(NAME server_raftstore_router_test
  SOURCES read_delegates_test.cc region_map_test.cc
  DEPS server_raftstore_router
  PCH proto)
