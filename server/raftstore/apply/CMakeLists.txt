tikv_library(NAME server_raftstore_apply
  SOURCES applier.cc entry_data.cc merge.cc region_change.cc snapshot_header.cc
  DEPS lib_base lib_engine proto server_codec server_port
  PCH proto)

tikv_test(NAME server_raftstore_apply_test
  SOURCES applier_test.cc merge_test.cc region_change_test.cc
  DEPS server_raftstore_apply
  PCH proto)
