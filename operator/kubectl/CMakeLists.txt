tikv_library(NAME operator_kubectl COLD
  SOURCES archive.cc commands.cc jobs.cc pd_state.cc redact_json.cc redact_text.cc report.cc view.cc
  DEPS operator_kube operator_reconcile lib_build_info absl::time re2 ZLIB::ZLIB)
tikv_binary(NAME kubectl-tikv COLD SOURCES main.cc DEPS operator_kubectl operator_node)
tikv_test(NAME operator_kubectl_test
  SOURCES archive_test.cc commands_test.cc redact_test.cc report_test.cc
  DEPS operator_kubectl operator_kube_testing lib_sim)
