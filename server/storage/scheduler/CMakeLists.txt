tikv_library(NAME server_storage_scheduler
  SOURCES latches.cc read_scheduler.cc storage_error.cc
  DEPS server_port lib_env
  PCH proto)
