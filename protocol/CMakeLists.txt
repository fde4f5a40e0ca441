tikv_library(NAME protocol COLD PCH proto
  SOURCES pd_recovery.cc
  DEPS lib_base proto)
