tikv_binary(NAME c-api-test COLD
  SOURCES c/c_api_test.cc
  DEPS libtikv GTest::gtest GTest::gmock)
