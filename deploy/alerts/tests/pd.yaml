# promtool test rules deploy/alerts/tests/*.yaml: each alert stays silent first, and fires for what is ill alone.
rule_files: [../pd.yaml]
tests:
  - name: PdNoLeader
    interval: 1m
    input_series:
      - {series: 'up{job="pd", tidb_cluster="a", instance="1"}', values: 1x20}
      - {series: 'service_member_role{job="pd", service="PD", tidb_cluster="a", instance="1"}', values: 1x9 0x10}
      - {series: 'up{job="pd", tidb_cluster="b", instance="1"}', values: 1x20}
      - {series: 'service_member_role{job="pd", service="PD", tidb_cluster="b", instance="1"}', values: 1x20}
      - {series: 'up{job="pd", tidb_cluster="b", instance="2"}', values: 0x20}
    alert_rule_test:
      - {alertname: PdNoLeader, eval_time: 10m}
      - alertname: PdNoLeader
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, tidb_cluster: a}
            exp_annotations:
              summary: 'PD has no leader: no timestamps, no routing for new clients and no scheduling.'
              runbook_url: docs/runbooks/PdNoLeader.md
  - name: PdNoLeader, when the pods of all members are gone
    interval: 1m
    input_series:
      - {series: 'up{job="a-pd", tidb_cluster="a"}', values: 1x9 stale}
      - {series: 'service_member_role{job="a-pd", service="PD", tidb_cluster="a"}', values: 1x9 stale}
      - {series: 'up{job="a-tikv", tidb_cluster="a"}', values: 1x20}
    alert_rule_test:
      - {alertname: PdNoLeader, eval_time: 10m}
      - alertname: PdNoLeader
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, tidb_cluster: a}
            exp_annotations:
              summary: 'PD has no leader: no timestamps, no routing for new clients and no scheduling.'
              runbook_url: docs/runbooks/PdNoLeader.md
  - name: PdMemberAway
    interval: 1m
    input_series:
      - {series: 'up{job="pd", tidb_cluster="a", instance="ill"}', values: 1x9 0x10}
      - {series: 'up{job="pd", tidb_cluster="a", instance="well"}', values: 1x20}
      - {series: 'up{job="other", tidb_cluster="a", instance="x"}', values: 0x20}
    alert_rule_test:
      - {alertname: PdMemberAway, eval_time: 14m}
      - alertname: PdMemberAway
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, job: pd, tidb_cluster: a, instance: ill}
            exp_annotations:
              summary: 'ill is not responding. PD stops serving if it loses a majority of its members.'
              runbook_url: docs/runbooks/PdMemberAway.md
  - name: PdLeaderChangesOften
    interval: 1m
    input_series:
      - {series: 'service_member_role{service="PD", tidb_cluster="a", instance="1"}', values: 0 1 0 1 0 1 0 1x20}
      - {series: 'service_member_role{service="PD", tidb_cluster="a", instance="2"}', values: 1 0 1 0 1 0 1 0x20}
      - {series: 'service_member_role{service="PD", tidb_cluster="b", instance="1"}', values: 0 1x30}
      - {series: 'service_member_role{service="PD", tidb_cluster="b", instance="2"}', values: 1 0x30}
    alert_rule_test:
      - {alertname: PdLeaderChangesOften, eval_time: 2m}
      - alertname: PdLeaderChangesOften
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a}
            exp_annotations:
              summary: 'The PD leader is changing frequently. Each change delays timestamps for clients.'
              runbook_url: docs/runbooks/PdLeaderChangesOften.md
  - name: PdDiskSlow
    interval: 1m
    input_series:
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{tidb_cluster="a", instance="ill", le="1"}', values: 0x60}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{tidb_cluster="a", instance="ill", le="2"}', values: 0+100x60}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{tidb_cluster="a", instance="ill", le="+Inf"}', values: 0+100x60}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{tidb_cluster="a", instance="well", le="0.001"}', values: 0+100x60}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{tidb_cluster="a", instance="well", le="+Inf"}', values: 0+100x60}
    alert_rule_test:
      - {alertname: PdDiskSlow, eval_time: 4m}
      - alertname: PdDiskSlow
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a, instance: ill}
            exp_annotations:
              summary: 'The p99 latency of synced writes on ill is 1.99s. PD may lose its leader.'
              runbook_url: docs/runbooks/PdDiskSlow.md
  - name: PdTimestampsSlow
    interval: 1m
    input_series:
      - {series: 'pd_server_handle_tso_duration_seconds_bucket{tidb_cluster="a", instance="ill", le="0.1"}', values: 0x60}
      - {series: 'pd_server_handle_tso_duration_seconds_bucket{tidb_cluster="a", instance="ill", le="0.2"}', values: 0+100x60}
      - {series: 'pd_server_handle_tso_duration_seconds_bucket{tidb_cluster="a", instance="ill", le="+Inf"}', values: 0+100x60}
      - {series: 'pd_server_handle_tso_duration_seconds_bucket{tidb_cluster="b", instance="well", le="0.001"}', values: 0+100x60}
      - {series: 'pd_server_handle_tso_duration_seconds_bucket{tidb_cluster="b", instance="well", le="+Inf"}', values: 0+100x60}
    alert_rule_test:
      - {alertname: PdTimestampsSlow, eval_time: 4m}
      - alertname: PdTimestampsSlow
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a}
            exp_annotations:
              summary: 'The p99 latency of timestamp batches is 199ms.'
              runbook_url: docs/runbooks/PdTimestampsSlow.md
  - name: PdClockBehind
    interval: 1m
    input_series:
      - {series: 'pd_tso_events{type="system_time_slow", tidb_cluster="a", instance="1"}', values: 0x9 1+5x20}
      - {series: 'pd_tso_events{type="save", tidb_cluster="b", instance="1"}', values: 0+1x30}
      - {series: 'pd_tso_events{type="system_time_slow", tidb_cluster="b", instance="1"}', values: 3x30}
    alert_rule_test:
      - {alertname: PdClockBehind, eval_time: 14m}
      - alertname: PdClockBehind
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a}
            exp_annotations:
              summary: 'The clock of PD''s leader is behind the timestamps that were handed out.'
              runbook_url: docs/runbooks/PdClockBehind.md
  - name: PdMetadataFull
    interval: 1m
    input_series:
      - {series: 'etcd_mvcc_db_total_size_in_bytes{tidb_cluster="a", instance="ill"}', values: 90x30}
      - {series: 'etcd_server_quota_backend_bytes{tidb_cluster="a", instance="ill"}', values: 100x30}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{tidb_cluster="a", instance="well"}', values: 10x30}
      - {series: 'etcd_server_quota_backend_bytes{tidb_cluster="a", instance="well"}', values: 100x30}
    alert_rule_test:
      - {alertname: PdMetadataFull, eval_time: 9m}
      - alertname: PdMetadataFull
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a, instance: ill}
            exp_annotations:
              summary: 'The metadata of ill uses 90% of its quota. PD rejects writes once the quota is reached.'
              runbook_url: docs/runbooks/PdMetadataFull.md
  - name: PdSchedulingHalted
    interval: 1m
    input_series:
      - {series: 'pd_scheduling_allowance_status{kind="halt-scheduling", tidb_cluster="a"}', values: 1x90}
      - {series: 'pd_scheduling_allowance_status{kind="halt-scheduling", tidb_cluster="b"}', values: 1x30 0x60}
    alert_rule_test:
      - {alertname: PdSchedulingHalted, eval_time: 59m}
      - alertname: PdSchedulingHalted
        eval_time: 70m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a}
            exp_annotations:
              summary: 'PD scheduling is halted. Lost replicas are not being replaced.'
              runbook_url: docs/runbooks/PdSchedulingHalted.md
  - name: PdStoreNotEmptied
    interval: 1m
    input_series:
      - {series: 'pd_cluster_progress{action="removing", tidb_cluster="a", address="kv-4:20160", store="4"}', values: 0.5x120}
      - {series: 'pd_cluster_progress{action="removing", tidb_cluster="a", address="kv-5:20160", store="5"}', values: 0+0.005x120}
    alert_rule_test:
      - {alertname: PdStoreNotEmptied, eval_time: 29m}
      - alertname: PdStoreNotEmptied
        eval_time: 100m
        exp_alerts:
          - exp_labels: {severity: warning, action: removing, tidb_cluster: a, address: 'kv-4:20160', store: '4'}
            exp_annotations:
              summary: 'The removal of store 4 (kv-4:20160) is making no progress.'
              runbook_url: docs/runbooks/PdStoreNotEmptied.md
  - name: TikvBackupLogBehind
    interval: 1m
    input_series:
      - {series: 'pd_backup_log_lag_seconds{tidb_cluster="a"}', values: 0+60x20}
      - {series: 'pd_backup_log_lag_seconds{tidb_cluster="b"}', values: 3x7 90x3 3x10}
    alert_rule_test:
      - {alertname: TikvBackupLogBehind, eval_time: 6m}
      - alertname: TikvBackupLogBehind
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a}
            exp_annotations:
              summary: 'The continuous backup is 10m 0s behind.'
              runbook_url: docs/runbooks/TikvBackupLogBehind.md
  - name: TikvStandbyBehind
    interval: 1m
    input_series:
      - {series: 'pd_standby_lag_seconds{tidb_cluster="a"}', values: 0+60x20}
      - {series: 'pd_standby_lag_seconds{tidb_cluster="b"}', values: 3x7 90x3 3x10}
    alert_rule_test:
      - {alertname: TikvStandbyBehind, eval_time: 6m}
      - alertname: TikvStandbyBehind
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a}
            exp_annotations:
              summary: 'The standby is 10m 0s behind.'
              runbook_url: docs/runbooks/TikvStandbyBehind.md
  - name: TikvTenantNearQuota
    interval: 1m
    input_series:
      - {series: 'pd_tenant_storage_bytes{tidb_cluster="a", tenant="shop"}', values: 50x4 95x15}
      - {series: 'pd_tenant_storage_quota_bytes{tidb_cluster="a", tenant="shop"}', values: 100x20}
      - {series: 'pd_tenant_storage_bytes{tidb_cluster="a", tenant="unlimited"}', values: 95x20}
      - {series: 'pd_tenant_storage_quota_bytes{tidb_cluster="a", tenant="unlimited"}', values: 0x20}
      - {series: 'pd_tenant_storage_bytes{tidb_cluster="b", tenant="shop"}', values: 95x20}
      - {series: 'pd_tenant_storage_quota_bytes{tidb_cluster="b", tenant="shop"}', values: 200x20}
    alert_rule_test:
      - {alertname: TikvTenantNearQuota, eval_time: 8m}
      - alertname: TikvTenantNearQuota
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a, tenant: shop}
            exp_annotations:
              summary: 'Tenant shop uses 95% of its storage quota.'
              runbook_url: docs/runbooks/TikvTenantNearQuota.md
