# xxhash is used as a header (libxxhash-dev), inlined.
tikv_library(NAME lib_engine_mem
  SOURCES changes_file.cc journal.cc mem_engine.cc store.cc versions.cc
  DEPS lib_engine lib_env absl::function_ref)
tikv_test(NAME lib_engine_mem_test
  SLOW "*EveryOperationIsASafePlaceToStop:*AfterAFailureNothingIsAcknowledged*:*SnapshotsCostOnlyWhatTheyShow"
  SOURCES crash_test.cc mem_engine_test.cc
  DEPS lib_engine_mem lib_sim)
