groups:
  - name: tikv-operator
    rules:
      - alert: TikvOperatorAway
        # Only where there has been one.
        expr: >-
          sum(max_over_time(leader_election_master_status{name="tikv-operator"}[7d]))
          unless sum(leader_election_master_status{name="tikv-operator"}) >= 1
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: 'No tikv-operator replica is active. Clusters keep serving, but are not repaired, scaled or upgraded.'
          runbook_url: docs/runbooks/TikvOperatorAway.md
      - alert: TikvOperatorFails
        expr: sum by (controller) (rate(controller_runtime_reconcile_errors_total{controller="tikvcluster"}[10m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'Cluster reconciliation is failing repeatedly.'
          runbook_url: docs/runbooks/TikvOperatorFails.md
      - alert: TikvOperatorStuck
        expr: max by (name) (workqueue_longest_running_processor_seconds{name="tikvcluster"}) > 180
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'A cluster reconciliation has been running for three minutes.'
          runbook_url: docs/runbooks/TikvOperatorStuck.md
      - alert: TikvClusterNotReady
        # One that only waits for its maintenance window is well.
        expr: >-
          tikv_cluster_condition{type="Ready"} == 0
          unless on (namespace, cluster) tikv_cluster_step_seconds{step="AwaitWindow"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'Cluster {{ $labels.namespace }}/{{ $labels.cluster }} is not ready.'
          runbook_url: docs/runbooks/TikvClusterNotReady.md
      - alert: TikvClusterNeedsAttention
        # Only what TikvClusterNotReady does not report.
        expr: >-
          tikv_cluster_condition{type=~"Degraded|Blocked"} == 1
          unless on (namespace, cluster) (
            tikv_cluster_condition{type="Ready"} == 0
            unless on (namespace, cluster) tikv_cluster_step_seconds{step="AwaitWindow"})
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'Cluster {{ $labels.namespace }}/{{ $labels.cluster }} is {{ $labels.type }}.'
          runbook_url: docs/runbooks/TikvClusterNeedsAttention.md
      - alert: TikvReplicasColocated
        expr: tikv_cluster_condition{type="ReplicasColocated"} == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: 'Cluster {{ $labels.namespace }}/{{ $labels.cluster }} has a majority of replicas on one host or in one zone.'
          runbook_url: docs/runbooks/TikvReplicasColocated.md
      - alert: TikvClusterStepLong
        expr: max by (tidb_cluster, namespace, cluster, step, target) (tikv_cluster_step_seconds{step!="AwaitWindow"}) > 2 * 3600
        labels: {severity: warning}
        annotations:
          summary: 'Step {{ $labels.step }} of {{ $labels.namespace }}/{{ $labels.cluster }} has taken {{ humanizeDuration $value }}.'
          runbook_url: docs/runbooks/TikvClusterStepLong.md
      - alert: TikvBackupFails
        expr: tikv_cluster_backup_failing > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'A scheduled backup of {{ $labels.namespace }}/{{ $labels.cluster }} has failed.'
          runbook_url: docs/runbooks/TikvBackupFails.md
      - alert: TikvBackupTooOld
        expr: tikv_cluster_backup_age_seconds > tikv_cluster_backup_allowed_age_seconds
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: 'Cluster {{ $labels.namespace }}/{{ $labels.cluster }} has had no backup for {{ humanizeDuration $value }}.'
          runbook_url: docs/runbooks/TikvBackupTooOld.md
      - alert: TikvFullBackupTooOld
        # Only what TikvBackupTooOld does not report.
        expr: >-
          tikv_cluster_full_backup_age_seconds > tikv_cluster_full_backup_allowed_age_seconds
          unless tikv_cluster_backup_age_seconds == tikv_cluster_full_backup_age_seconds
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: 'Cluster {{ $labels.namespace }}/{{ $labels.cluster }} has had no full backup for {{ humanizeDuration $value }}.'
          runbook_url: docs/runbooks/TikvFullBackupTooOld.md
