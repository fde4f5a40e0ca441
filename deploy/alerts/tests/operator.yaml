# promtool test rules deploy/alerts/tests/*.yaml: each alert stays silent first, and fires for what is ill alone.
rule_files: [../operator.yaml]
tests:
  - name: TikvOperatorAway
    interval: 1m
    input_series:
      - {series: 'leader_election_master_status{name="tikv-operator", pod="a"}', values: 1x9 0x20}
      - {series: 'leader_election_master_status{name="tikv-operator", pod="b"}', values: 0x30}
    alert_rule_test:
      - {alertname: TikvOperatorAway, eval_time: 12m}
      - alertname: TikvOperatorAway
        eval_time: 14m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: 'No tikv-operator replica is active. Clusters keep serving, but are not repaired, scaled or upgraded.'
              runbook_url: docs/runbooks/TikvOperatorAway.md
  - name: TikvOperatorAway, pods and all
    interval: 1m
    input_series:
      - {series: 'leader_election_master_status{name="tikv-operator", pod="a"}', values: 1x9 stale}
    alert_rule_test:
      - {alertname: TikvOperatorAway, eval_time: 9m}
      - alertname: TikvOperatorAway
        eval_time: 14m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: 'No tikv-operator replica is active. Clusters keep serving, but are not repaired, scaled or upgraded.'
              runbook_url: docs/runbooks/TikvOperatorAway.md
  - name: No operator is missed where there was none
    interval: 1m
    input_series:
      - {series: 'up{job="tikv"}', values: 1x20}
    alert_rule_test:
      - {alertname: TikvOperatorAway, eval_time: 20m}
  - name: TikvOperatorFails
    interval: 1m
    input_series:
      - {series: 'controller_runtime_reconcile_errors_total{controller="tikvcluster"}', values: 0x9 1+1x40}
      - {series: 'controller_runtime_reconcile_errors_total{controller="other"}', values: 3x50}
    alert_rule_test:
      - {alertname: TikvOperatorFails, eval_time: 24m}
      - alertname: TikvOperatorFails
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, controller: tikvcluster}
            exp_annotations:
              summary: 'Cluster reconciliation is failing repeatedly.'
              runbook_url: docs/runbooks/TikvOperatorFails.md
  - name: TikvOperatorStuck
    interval: 1m
    input_series:
      - {series: 'workqueue_longest_running_processor_seconds{name="tikvcluster"}', values: 0x9 60+60x20}
      - {series: 'workqueue_longest_running_processor_seconds{name="tikvgroup"}', values: 0x9 60+60x20}
    alert_rule_test:
      - {alertname: TikvOperatorStuck, eval_time: 13m}
      - alertname: TikvOperatorStuck
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, name: tikvcluster}
            exp_annotations:
              summary: 'A cluster reconciliation has been running for three minutes.'
              runbook_url: docs/runbooks/TikvOperatorStuck.md
  - name: TikvClusterNotReady
    interval: 1m
    input_series:
      - {series: 'tikv_cluster_condition{type="Ready", namespace="kv", cluster="a"}', values: 1x9 0x30}
      - {series: 'tikv_cluster_condition{type="Ready", namespace="kv", cluster="b"}', values: 1x40}
      - {series: 'tikv_cluster_condition{type="Blocked", namespace="kv", cluster="b"}', values: 0x40}
      - {series: 'tikv_cluster_condition{type="Ready", namespace="kv", cluster="c"}', values: 0x40}
      - {series: 'tikv_cluster_step_seconds{namespace="kv", cluster="c", step="AwaitWindow", target="c"}', values: 0+60x40}
    alert_rule_test:
      - {alertname: TikvClusterNotReady, eval_time: 24m}
      - alertname: TikvClusterNotReady
        eval_time: 26m
        exp_alerts:
          - exp_labels: {severity: warning, type: Ready, namespace: kv, cluster: a}
            exp_annotations:
              summary: 'Cluster kv/a is not ready.'
              runbook_url: docs/runbooks/TikvClusterNotReady.md
  - name: TikvClusterNeedsAttention
    interval: 1m
    input_series:
      - {series: 'tikv_cluster_condition{type="Ready", namespace="kv", cluster="a"}', values: 1x40}
      - {series: 'tikv_cluster_condition{type="Degraded", namespace="kv", cluster="a"}', values: 0x9 1x30}
      - {series: 'tikv_cluster_condition{type="Blocked", namespace="kv", cluster="a"}', values: 0x40}
      - {series: 'tikv_cluster_condition{type="Ready", namespace="kv", cluster="b"}', values: 0x40}
      - {series: 'tikv_cluster_condition{type="Blocked", namespace="kv", cluster="b"}', values: 1x40}
      - {series: 'tikv_cluster_condition{type="Ready", namespace="kv", cluster="c"}', values: 0x40}
      - {series: 'tikv_cluster_condition{type="Blocked", namespace="kv", cluster="c"}', values: 0x9 1x30}
      - {series: 'tikv_cluster_step_seconds{namespace="kv", cluster="c", step="AwaitWindow", target="c"}', values: 0+60x40}
    alert_rule_test:
      - {alertname: TikvClusterNeedsAttention, eval_time: 24m}
      - alertname: TikvClusterNeedsAttention
        eval_time: 26m
        exp_alerts:
          - exp_labels: {severity: warning, type: Degraded, namespace: kv, cluster: a}
            exp_annotations:
              summary: 'Cluster kv/a is Degraded.'
              runbook_url: docs/runbooks/TikvClusterNeedsAttention.md
          - exp_labels: {severity: warning, type: Blocked, namespace: kv, cluster: c}
            exp_annotations:
              summary: 'Cluster kv/c is Blocked.'
              runbook_url: docs/runbooks/TikvClusterNeedsAttention.md
  - name: TikvReplicasColocated
    interval: 1m
    input_series:
      - {series: 'tikv_cluster_condition{type="ReplicasColocated", namespace="kv", cluster="a"}', values: 0x9 1x50}
      - {series: 'tikv_cluster_condition{type="ReplicasColocated", namespace="kv", cluster="b"}', values: 1x20 0x40}
      - {series: 'tikv_cluster_condition{type="Ready", namespace="kv", cluster="b"}', values: 1x60}
    alert_rule_test:
      - {alertname: TikvReplicasColocated, eval_time: 39m}
      - alertname: TikvReplicasColocated
        eval_time: 41m
        exp_alerts:
          - exp_labels: {severity: warning, type: ReplicasColocated, namespace: kv, cluster: a}
            exp_annotations:
              summary: 'Cluster kv/a has a majority of replicas on one host or in one zone.'
              runbook_url: docs/runbooks/TikvReplicasColocated.md
  - name: TikvClusterStepLong
    interval: 1m
    input_series:
      - {series: 'tikv_cluster_step_seconds{namespace="kv", cluster="a", step="RestartStores", target="a-tikv-0"}', values: 0+60x200}
      - {series: 'tikv_cluster_step_seconds{namespace="kv", cluster="b", step="RestartStores", target="b-tikv-0"}', values: 0+10x200}
      - {series: 'tikv_cluster_step_seconds{namespace="kv", cluster="c", step="AwaitWindow", target="c"}', values: 0+60x200}
    alert_rule_test:
      - {alertname: TikvClusterStepLong, eval_time: 119m}
      - alertname: TikvClusterStepLong
        eval_time: 130m
        exp_alerts:
          - exp_labels: {severity: warning, step: RestartStores, target: a-tikv-0, namespace: kv, cluster: a}
            exp_annotations:
              summary: 'Step RestartStores of kv/a has taken 2h 10m 0s.'
              runbook_url: docs/runbooks/TikvClusterStepLong.md
  - name: TikvBackupTooOld
    interval: 1m
    input_series:
      - {series: 'tikv_cluster_backup_age_seconds{namespace="kv", cluster="a", schedule="s"}', values: 0+60x70 0+60x10}
      - {series: 'tikv_cluster_backup_allowed_age_seconds{namespace="kv", cluster="a", schedule="s"}', values: 1800x80}
      - {series: 'tikv_cluster_backup_age_seconds{namespace="kv", cluster="b", schedule="suspended"}', values: 0+60x80}
    alert_rule_test:
      - {alertname: TikvBackupTooOld, eval_time: 59m}
      - alertname: TikvBackupTooOld
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, namespace: kv, cluster: a, schedule: s}
            exp_annotations:
              summary: 'Cluster kv/a has had no backup for 1h 5m 0s.'
              runbook_url: docs/runbooks/TikvBackupTooOld.md
      - {alertname: TikvBackupTooOld, eval_time: 75m}
  - name: TikvFullBackupTooOld
    interval: 1m
    input_series:
      - {series: 'tikv_cluster_full_backup_age_seconds{namespace="kv", cluster="a", schedule="s"}', values: 0+60x70 0+60x10}
      - {series: 'tikv_cluster_full_backup_allowed_age_seconds{namespace="kv", cluster="a", schedule="s"}', values: 1800x80}
      - {series: 'tikv_cluster_backup_age_seconds{namespace="kv", cluster="a", schedule="s"}', values: 6x80}
      - {series: 'tikv_cluster_full_backup_age_seconds{namespace="kv", cluster="no-increments", schedule="s"}', values: 0+60x80}
      - {series: 'tikv_cluster_full_backup_allowed_age_seconds{namespace="kv", cluster="no-increments", schedule="s"}', values: 1800x80}
      - {series: 'tikv_cluster_backup_age_seconds{namespace="kv", cluster="no-increments", schedule="s"}', values: 0+60x80}
    alert_rule_test:
      - {alertname: TikvFullBackupTooOld, eval_time: 59m}
      - alertname: TikvFullBackupTooOld
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, namespace: kv, cluster: a, schedule: s}
            exp_annotations:
              summary: 'Cluster kv/a has had no full backup for 1h 5m 0s.'
              runbook_url: docs/runbooks/TikvFullBackupTooOld.md
      - {alertname: TikvFullBackupTooOld, eval_time: 75m}
  - name: TikvBackupFails
    interval: 1m
    input_series:
      - {series: 'tikv_cluster_backup_failing{namespace="kv", cluster="a"}', values: 0x9 1x30}
      - {series: 'tikv_cluster_backup_failing{namespace="kv", cluster="b"}', values: 0x9 1x5 0x25}
    alert_rule_test:
      - {alertname: TikvBackupFails, eval_time: 24m}
      - alertname: TikvBackupFails
        eval_time: 26m
        exp_alerts:
          - exp_labels: {severity: warning, namespace: kv, cluster: a}
            exp_annotations:
              summary: 'A scheduled backup of kv/a has failed.'
              runbook_url: docs/runbooks/TikvBackupFails.md
