# The C++ driver against real stores, in each of their three modes.
tikv_binary(NAME driver-test COLD
  SOURCES driver_test.cc
  DEPS client GTest::gtest GTest::gmock)

tikv_e2e_cluster(NAME driver_v1 DIR . TIMEOUT 120 STORES 3 SPLIT driver/5
  COMMAND $<TARGET_FILE:driver-test> v1 @PD)
tikv_e2e_cluster(NAME driver_v1ttl DIR . TIMEOUT 120 STORES 1
  CONFIG "storage.enable-ttl = true"
  COMMAND $<TARGET_FILE:driver-test> v1ttl @PD)
tikv_e2e_cluster(NAME driver_v2 DIR . TIMEOUT 120 STORES 1
  CONFIG "storage.enable-ttl = true\nstorage.api-version = 2"
  COMMAND $<TARGET_FILE:driver-test> v2 @PD)

# The transactional driver; e2e/process/txn_driver_test.go runs it.
tikv_binary(NAME txn-driver-test COLD PCH proto
  SOURCES abandon.cc txn_driver_test.cc
  DEPS client GTest::gtest GTest::gmock)
