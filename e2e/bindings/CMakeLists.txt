tikv_binary(NAME c-api-test COLD
  SOURCES c_api_test.cc
  DEPS libtikv GTest::gtest GTest::gmock)
