tikv_library(NAME server_admission
  SOURCES admission_controller.cc concurrency_limiter.cc load_shedder.cc quota.cc
  DEPS server_port lib_env proto
  PCH proto)

tikv_test(NAME server_admission_test
  SOURCES admission_controller_test.cc concurrency_limiter_test.cc load_shedder_test.cc quota_test.cc send_backlog_test.cc
  DEPS server_admission proto
  PCH proto)
