tikv_binary(NAME operator-footprint
  SOURCES footprint.cc ../../../operator/node/testing/world.cc ../../../operator/reconcile/testing/fake_pd.cc
  DEPS operator_node operator_kube_testing lib_sim)
