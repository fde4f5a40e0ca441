tikv_library(NAME operator_spec COLD
  SOURCES names.cc node_selection.cc objects.cc overlay.cc pods.cc preflight.cc privileges.cc revision.cc rules.cc settings.cc tidb.cc windows.cc
  DEPS operator_api operator_pdapi_picture lib_config)

tikv_test(NAME operator_spec_test
  SOURCES rules_test.cc spec_test.cc
  DEPS operator_spec)
