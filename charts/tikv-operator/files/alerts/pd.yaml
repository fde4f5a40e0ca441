groups:
  - name: tikv-pd
    rules:
      - alert: PdNoLeader
        # The stores count too, because a PD member whose pod is gone is no longer a target.
        expr: >-
          count by (tidb_cluster) (up{tidb_cluster!="", job=~".*(pd|tikv)"})
          unless on (tidb_cluster) sum by (tidb_cluster) (service_member_role{service="PD"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'PD has no leader: no timestamps, no routing for new clients and no scheduling.'
          runbook_url: docs/runbooks/PdNoLeader.md
      - alert: PdMemberAway
        expr: up{tidb_cluster!="", job=~".*pd"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} is not responding. PD stops serving if it loses a majority of its members.'
          runbook_url: docs/runbooks/PdMemberAway.md
      - alert: PdLeaderChangesOften
        expr: sum by (tidb_cluster) (changes(service_member_role{service="PD"}[30m])) > 6
        labels: {severity: warning}
        annotations:
          summary: 'The PD leader is changing frequently. Each change delays timestamps for clients.'
          runbook_url: docs/runbooks/PdLeaderChangesOften.md
      - alert: PdDiskSlow
        expr: >-
          histogram_quantile(0.99, sum by (tidb_cluster, instance, le)
          (rate(etcd_disk_wal_fsync_duration_seconds_bucket{tidb_cluster!=""}[5m]))) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The p99 latency of synced writes on {{ $labels.instance }} is {{ humanizeDuration $value }}. PD may lose its leader.'
          runbook_url: docs/runbooks/PdDiskSlow.md
      - alert: PdTimestampsSlow
        expr: >-
          histogram_quantile(0.99, sum by (tidb_cluster, le)
          (rate(pd_server_handle_tso_duration_seconds_bucket[5m]))) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The p99 latency of timestamp batches is {{ humanizeDuration $value }}.'
          runbook_url: docs/runbooks/PdTimestampsSlow.md
      - alert: PdClockBehind
        expr: sum by (tidb_cluster) (increase(pd_tso_events{type="system_time_slow"}[10m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of PD's leader is behind the timestamps that were handed out."
          runbook_url: docs/runbooks/PdClockBehind.md
      - alert: PdMetadataFull
        expr: etcd_mvcc_db_total_size_in_bytes{tidb_cluster!=""} / etcd_server_quota_backend_bytes > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The metadata of {{ $labels.instance }} uses {{ humanizePercentage $value }} of its quota. PD rejects writes once the quota is reached.'
          runbook_url: docs/runbooks/PdMetadataFull.md
      - alert: PdSchedulingHalted
        expr: max by (tidb_cluster) (pd_scheduling_allowance_status{kind="halt-scheduling"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'PD scheduling is halted. Lost replicas are not being replaced.'
          runbook_url: docs/runbooks/PdSchedulingHalted.md
      - alert: PdStoreNotEmptied
        expr: delta(pd_cluster_progress{action="removing"}[1h]) == 0 and pd_cluster_progress{action="removing"} < 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: 'The removal of store {{ $labels.store }} ({{ $labels.address }}) is making no progress.'
          runbook_url: docs/runbooks/PdStoreNotEmptied.md
      - alert: TikvBackupLogBehind
        expr: max by (tidb_cluster) (pd_backup_log_lag_seconds) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The continuous backup is {{ humanizeDuration $value }} behind.'
          runbook_url: docs/runbooks/TikvBackupLogBehind.md
      - alert: TikvStandbyBehind
        expr: max by (tidb_cluster) (pd_standby_lag_seconds) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The standby is {{ humanizeDuration $value }} behind.'
          runbook_url: docs/runbooks/TikvStandbyBehind.md
      - alert: TikvTenantNearQuota
        expr: max by (tidb_cluster, tenant) (pd_tenant_storage_bytes / (pd_tenant_storage_quota_bytes > 0)) > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Tenant {{ $labels.tenant }} uses {{ humanizePercentage $value }} of its storage quota.'
          runbook_url: docs/runbooks/TikvTenantNearQuota.md
