tikv_library(NAME operator_reconcile COLD
  SOURCES change_configs.cc describe.cc expand.cc grow_disks.cc guard_pods.cc keep_leaders_off.cc learn.cc leave_member.cc leave_store.cc pass.cc reconcile.cc
    replace.cc report.cc restart_members.cc restart_stores.cc retire.cc run_pods.cc run_tidb.cc scale_pd.cc
    scale_stores.cc tear_down.cc tune_pd.cc
  DEPS operator_api operator_pdapi_picture operator_spec)

tikv_test(NAME operator_reconcile_test SLOW "*WhereverTheOperatorDies*:*WhenTheOperatorDies*"
  SOURCES flows_test.cc reconcile_test.cc tidb_test.cc testing/fake_kube.cc testing/fake_pd.cc testing/world.cc
  DEPS operator_reconcile)
