tikv_library(NAME server_storage_raw
  SOURCES checksum.cc raw_codec.cc raw_delete_range.cc raw_read.cc raw_storage.cc ttl_filter.cc
  DEPS server_storage_mvcc server_storage_scheduler server_port server_codec lib_engine lib_env
  PCH proto)
target_link_libraries(server_storage_raw PRIVATE LibLZMA::LibLZMA)

tikv_test(NAME server_storage_raw_test
  SOURCES raw_parts_test.cc raw_storage_test.cc
  DEPS server_storage_raw lib_engine_mem lib_env_posix
  PCH proto)
