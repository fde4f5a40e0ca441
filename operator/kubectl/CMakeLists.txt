tikv_library(NAME operator_kubectl COLD
  SOURCES commands.cc jobs.cc view.cc
  DEPS operator_kube operator_reconcile absl::time)
tikv_binary(NAME kubectl-tikv COLD SOURCES main.cc DEPS operator_kubectl operator_node)
tikv_test(NAME operator_kubectl_test
  SOURCES commands_test.cc
  DEPS operator_kubectl operator_kube_fake lib_sim)
