tikv_library(NAME operator_api COLD
  SOURCES cluster.cc core.cc fields.cc meta.cc quantity.cc resource.cc
  DEPS lib_base absl::time absl::strings)

tikv_test(NAME operator_api_test
  SOURCES api_test.cc crds_test.cc
  DEPS operator_api yaml-cpp)
