tikv_library(NAME server_disk
  SOURCES disk_inspector.cc disk_monitor.cc slow_score.cc space_reclaimer.cc timed_files.cc ttl_checker.cc
  DEPS lib_engine_rocks lib_env lib_log lib_metrics lib_raftlog proto
  PCH proto)

tikv_test(NAME server_disk_test
  SOURCES disk_monitor_test.cc slow_score_test.cc
  DEPS server_disk lib_sim
  PCH proto)
