# Apart, for the reconcilers: plain values.
tikv_library(NAME operator_pdapi_picture COLD
  SOURCES picture.cc
  DEPS lib_base absl::time)
tikv_library(NAME operator_pdapi COLD
  SOURCES client.cc read.cc
  DEPS operator_api operator_pdapi_picture lib_config lib_http protocol)

tikv_test(NAME operator_pdapi_test
  SOURCES pdapi_test.cc
  DEPS operator_pdapi)
