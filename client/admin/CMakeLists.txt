tikv_library(NAME client_admin COLD
  SOURCES access_api.cc pd_api.cc printable.cc typed_key.cc
  DEPS lib_base lib_env_posix lib_http protocol)
tikv_test(NAME client_admin_test
  SOURCES pd_api_test.cc
  DEPS client_admin)
