tikv_library(NAME operator_spec COLD
  SOURCES backup_storage.cc cron.cc data_location.cc grants.cc names.cc objects.cc pod_template.cc pods.cc preflight.cc references.cc revision.cc rules.cc settings.cc tidb.cc user_metadata.cc windows.cc
  DEPS operator_api operator_pdapi_picture lib_config lib_http lib_objstore_location)

tikv_test(NAME operator_spec_test
  SOURCES cron_test.cc grants_test.cc revision_test.cc rules_test.cc spec_test.cc
  DEPS operator_spec)
