tikv_library(NAME protocol PCH proto
  SOURCES announcement.cc fence.cc grants.cc history_epoch.cc lock_decision.cc pd_recovery.cc reason.cc txn_id.cc
  DEPS lib_base proto)

tikv_test(NAME protocol_test PCH proto
  SOURCES announcement_test.cc fence_test.cc grants_test.cc history_epoch_test.cc lock_decision_test.cc reason_test.cc
  DEPS protocol)
