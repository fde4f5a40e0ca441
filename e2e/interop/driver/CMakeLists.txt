# The C++ driver against real stores, in each of their three modes.
tikv_binary(NAME driver-test COLD
  SOURCES driver_test.cc
  DEPS client GTest::gtest GTest::gmock)

# The transactional driver; e2e/process/txn_driver_test.go runs it.
tikv_binary(NAME txn-driver-test COLD PCH proto
  SOURCES abandon.cc txn_driver_test.cc
  DEPS client GTest::gtest GTest::gmock)

# Gives the example our warnings and clang-tidy's checks; ../examples_test.go builds it as a user would.
tikv_binary(NAME example-transfer COLD
  SOURCES ${CMAKE_SOURCE_DIR}/examples/cpp/transfer.cc
  DEPS client)
