tikv_library(NAME protocol PCH proto
  SOURCES grants.cc lock_decision.cc pd_recovery.cc txn_id.cc
  DEPS lib_base proto)

tikv_test(NAME protocol_test PCH proto
  SOURCES grants_test.cc lock_decision_test.cc
  DEPS protocol)
