tikv_library(NAME operator_spec COLD
  SOURCES names.cc node_selection.cc objects.cc overlay.cc pods.cc preflight.cc privileges.cc revision.cc settings.cc tidb.cc windows.cc
  DEPS operator_api lib_config)

tikv_test(NAME operator_spec_test
  SOURCES spec_test.cc
  DEPS operator_spec)
