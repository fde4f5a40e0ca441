tikv_library(NAME server_raftstore_pipeline
  SOURCES apply_worker.cc log_references.cc log_writer.cc milestones.cc records.cc
  DEPS lib_base lib_engine lib_env lib_raftlog proto server_codec server_raftstore_apply
       server_raftstore_peer server_raftstore_router
  PCH proto)

tikv_test(NAME server_raftstore_pipeline_test
  SOURCES log_writer_test.cc milestones_test.cc
  DEPS server_raftstore_pipeline server_raftstore_testing
  PCH proto)
