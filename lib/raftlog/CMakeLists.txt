# xxhash is used as a header (libxxhash-dev), inlined.
tikv_library(NAME lib_raftlog
  SOURCES cleaning.cc format.cc group.cc log_index.cc place_reader.cc raft_log.cc
          reading.cc recovery.cc segment.cc tail_cache.cc
  DEPS lib_encryption lib_env absl::function_ref absl::inlined_vector)
tikv_test(NAME lib_raftlog_test SLOW "*ManyLivesUnderEveryFault"
  SOURCES crash_test.cc log_index_test.cc many_groups_test.cc raft_log_test.cc
  DEPS lib_raftlog lib_env_posix lib_sim)
