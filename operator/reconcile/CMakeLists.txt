tikv_library(NAME operator_reconcile COLD
  SOURCES accept_spec.cc capacity.cc change_configs.cc check_spec.cc dependencies.cc describe.cc drafts.cc expand.cc external_access.cc guard_pods.cc health.cc jobs.cc
    keep_leaders_off.cc learn.cc leave_member.cc leave_store.cc lost_fields.cc lost_volumes.cc pass.cc placement.cc preflight.cc reconcile.cc recover.cc recover_pd.cc
    repair_colocation.cc repair_metadata.cc replace.cc report.cc report_waits.cc restart_members.cc restart_stores.cc restore.cc retire.cc rules.cc run_backups.cc run_pods.cc
    continuous_backup.cc follower.cc standby.cc
    access.cc tenant_grant.cc tenant_removal.cc tenants.cc
    run_tidb.cc scale_pd.cc scale_stores.cc schedule_backups.cc sql_access.cc stop_pods.cc tear_down.cc tune_pd.cc volumes.cc watch_rollout.cc
  DEPS operator_api operator_pdapi_picture operator_spec)

tikv_test(NAME operator_reconcile_test TIMEOUT 900 SLOW "*WhereverTheOperatorDies*:*WhenTheOperatorDies*:*FailAtRandom*:*Slips*:Placement.*"
  SOURCES capacity_test.cc flows_test.cc guards_table_test.cc guards_test.cc jobs_test.cc metadata_test.cc nodes_test.cc placement_test.cc places_test.cc reconcile_test.cc rules_test.cc slips_test.cc tidb_test.cc volumes_test.cc
    testing/fake_kube.cc testing/fake_pd.cc testing/fake_scheduler.cc testing/world.cc
  DEPS operator_reconcile lib_env)
