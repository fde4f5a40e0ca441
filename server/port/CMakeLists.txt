tikv_library(NAME server_port
  SOURCES memory_guard.cc region_error.cc region_view.cc write_command.cc
  DEPS lib_base lib_engine server_codec proto protocol
  PCH proto)

tikv_test(NAME server_port_test
  SOURCES memory_guard_test.cc write_command_test.cc
  DEPS server_port
  PCH proto)
