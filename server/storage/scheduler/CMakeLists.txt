tikv_library(NAME server_storage_scheduler
  SOURCES latches.cc read_scheduler.cc storage_error.cc
  DEPS server_admission server_port lib_env
  PCH proto)

tikv_test(NAME server_storage_scheduler_test
  SOURCES latches_test.cc
  DEPS server_storage_scheduler)
