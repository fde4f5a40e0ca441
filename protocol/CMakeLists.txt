tikv_library(NAME protocol PCH proto
  SOURCES lock_decision.cc pd_recovery.cc
  DEPS lib_base proto)

tikv_test(NAME protocol_test PCH proto
  SOURCES lock_decision_test.cc
  DEPS protocol)
