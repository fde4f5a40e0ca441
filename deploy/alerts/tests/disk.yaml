# promtool test rules deploy/alerts/tests/*.yaml: each alert stays silent first, and fires for what is ill alone.
rule_files: [../disk.yaml]
tests:
  - name: TikvDiskAlmostFull
    interval: 1m
    input_series:
      - {series: 'tikv_store_disk_bytes{tidb_cluster="a", instance="ill", disk="data", type="available"}', values: 31x30}
      - {series: 'tikv_store_disk_bytes{tidb_cluster="a", instance="ill", disk="data", type="reserve"}', values: 20x30}
      - {series: 'tikv_store_disk_bytes{tidb_cluster="a", instance="ill", disk="data", type="capacity"}', values: 100x30}
      - {series: 'tikv_store_disk_bytes{tidb_cluster="a", instance="ill", disk="raft", type="available"}', values: 31x9 25x20}
      - {series: 'tikv_store_disk_bytes{tidb_cluster="a", instance="ill", disk="raft", type="reserve"}', values: 20x30}
      - {series: 'tikv_store_disk_bytes{tidb_cluster="a", instance="ill", disk="raft", type="capacity"}', values: 100x30}
      - {series: 'tikv_store_disk_bytes{tidb_cluster="a", instance="no-reserve", disk="data", type="available"}', values: 15x30}
      - {series: 'tikv_store_disk_bytes{tidb_cluster="a", instance="no-reserve", disk="data", type="reserve"}', values: 0x30}
      - {series: 'tikv_store_disk_bytes{tidb_cluster="a", instance="no-reserve", disk="data", type="capacity"}', values: 100x30}
      - {series: 'tikv_store_size_bytes{tidb_cluster="a", instance="no-reserve", type="available"}', values: 15x30}
      - {series: 'tikv_store_size_bytes{tidb_cluster="a", instance="no-reserve", type="capacity"}', values: 100x30}
    alert_rule_test:
      - {alertname: TikvDiskAlmostFull, eval_time: 10m}
      - alertname: TikvDiskAlmostFull
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, tidb_cluster: a, instance: ill, disk: raft}
            exp_annotations:
              summary: 'ill has 5% of its raft disk left before it refuses writes.'
              runbook_url: docs/runbooks/TikvDiskAlmostFull.md
  - name: TikvDiskAlmostFull, on 500 GiB and a store that exports no reserve
    interval: 1m
    input_series:
      - {series: 'tikv_store_size_bytes{tidb_cluster="a", instance="ill", type="available"}', values: 60129542144x9 53687091200x20}
      - {series: 'tikv_store_size_bytes{tidb_cluster="a", instance="ill", type="capacity"}', values: 536870912000x30}
    alert_rule_test:
      - {alertname: TikvDiskAlmostFull, eval_time: 10m}
      - alertname: TikvDiskAlmostFull
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, tidb_cluster: a, instance: ill}
            exp_annotations:
              summary: 'ill has 9% of its data disk left before it refuses writes.'
              runbook_url: docs/runbooks/TikvDiskAlmostFull.md
  - name: TikvDiskFull
    interval: 1m
    input_series:
      - {series: 'tikv_store_disk_state{tidb_cluster="a", disk="data"}', values: 0x9 1x9}
      - {series: 'tikv_raftstore_disk_full_rejected_total{tidb_cluster="b"}', values: 0x9 4x9}
      - {series: 'tikv_raftstore_disk_full_rejected_total{tidb_cluster="c"}', values: 4x19}
    alert_rule_test:
      - {alertname: TikvDiskFull, eval_time: 9m}
      - alertname: TikvDiskFull
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, tidb_cluster: a}
            exp_annotations:
              summary: 'A store has run out of disk space and refuses writes.'
              runbook_url: docs/runbooks/TikvDiskFull.md
          - exp_labels: {severity: critical, tidb_cluster: b}
            exp_annotations:
              summary: 'A store has run out of disk space and refuses writes.'
              runbook_url: docs/runbooks/TikvDiskFull.md
  - name: TikvDiskFillsUp, as far as its reserve
    interval: 1m
    input_series:
      - {series: 'tikv_store_size_bytes{tidb_cluster="a", instance="ill", type="available"}', values: 22000-1x99}
      - {series: 'tikv_store_size_bytes{tidb_cluster="a", instance="ill", type="capacity"}', values: 100000x99}
      - {series: 'tikv_store_disk_bytes{tidb_cluster="a", instance="ill", disk="data", type="reserve"}', values: 20000x99}
      - {series: 'tikv_store_size_bytes{tidb_cluster="a", instance="well", type="available"}', values: 22000-1x99}
      - {series: 'tikv_store_size_bytes{tidb_cluster="a", instance="well", type="capacity"}', values: 100000x99}
      - {series: 'tikv_store_disk_bytes{tidb_cluster="a", instance="well", disk="data", type="reserve"}', values: 1000x99}
    alert_rule_test:
      - {alertname: TikvDiskFillsUp, eval_time: 59m}
      - alertname: TikvDiskFillsUp
        eval_time: 90m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a, instance: ill, type: available}
            exp_annotations:
              summary: 'The disk of ill will be full within three days at the current rate.'
              runbook_url: docs/runbooks/TikvDiskFillsUp.md
  - name: TikvDiskFillsUp
    interval: 1m
    input_series:
      - {series: 'tikv_store_size_bytes{tidb_cluster="a", instance="ill", type="available"}', values: 4000-1x200}
      - {series: 'tikv_store_size_bytes{tidb_cluster="a", instance="ill", type="capacity"}', values: 10000x200}
      - {series: 'tikv_store_size_bytes{tidb_cluster="a", instance="well", type="available"}', values: 9000-1x200}
      - {series: 'tikv_store_size_bytes{tidb_cluster="a", instance="well", type="capacity"}', values: 10000x200}
      - {series: 'tikv_store_size_bytes{tidb_cluster="a", instance="calm", type="available"}', values: 4000x200}
      - {series: 'tikv_store_size_bytes{tidb_cluster="a", instance="calm", type="capacity"}', values: 10000x200}
    alert_rule_test:
      - {alertname: TikvDiskFillsUp, eval_time: 59m}
      - alertname: TikvDiskFillsUp
        eval_time: 90m
        exp_alerts:
          - exp_labels: {severity: warning, type: available, tidb_cluster: a, instance: ill}
            exp_annotations:
              summary: 'The disk of ill will be full within three days at the current rate.'
              runbook_url: docs/runbooks/TikvDiskFillsUp.md
  - name: TikvDiskSlow
    interval: 1m
    input_series:
      - {series: 'raft_engine_sync_log_duration_seconds_bucket{tidb_cluster="a", instance="ill", le="0.2"}', values: 0x60}
      - {series: 'raft_engine_sync_log_duration_seconds_bucket{tidb_cluster="a", instance="ill", le="0.4"}', values: 0+100x60}
      - {series: 'raft_engine_sync_log_duration_seconds_bucket{tidb_cluster="a", instance="ill", le="+Inf"}', values: 0+100x60}
      - {series: 'raft_engine_sync_log_duration_seconds_bucket{tidb_cluster="a", instance="well", le="0.001"}', values: 0+100x60}
      - {series: 'raft_engine_sync_log_duration_seconds_bucket{tidb_cluster="a", instance="well", le="+Inf"}', values: 0+100x60}
    alert_rule_test:
      - {alertname: TikvDiskSlow, eval_time: 9m}
      - alertname: TikvDiskSlow
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a, instance: ill}
            exp_annotations:
              summary: 'The p99 latency of synced writes on ill is 398ms.'
              runbook_url: docs/runbooks/TikvDiskSlow.md
  - name: TikvWritesStopped
    interval: 1m
    input_series:
      - {series: 'tikv_engine_write_stall{tidb_cluster="a", instance="ill", db="kv", type="write_stall_stop"}', values: 0x9 1x20}
      - {series: 'tikv_engine_write_stall{tidb_cluster="a", instance="well", db="kv", type="write_stall_stop"}', values: 0x30}
    alert_rule_test:
      - {alertname: TikvWritesStopped, eval_time: 10m}
      - alertname: TikvWritesStopped
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, tidb_cluster: a, instance: ill}
            exp_annotations:
              summary: 'Writes are stalled on ill: flushes or compactions are too far behind.'
              runbook_url: docs/runbooks/TikvWritesStopped.md
  - name: TikvCompactionBehind
    interval: 1m
    input_series:
      - {series: 'tikv_engine_pending_compaction_bytes{tidb_cluster="a", instance="ill", db="kv", cf="default"}', values: 107374182400x60}
      - {series: 'tikv_engine_pending_compaction_bytes{tidb_cluster="a", instance="well", db="kv", cf="default"}', values: 1073741824x60}
    alert_rule_test:
      - {alertname: TikvCompactionBehind, eval_time: 29m}
      - alertname: TikvCompactionBehind
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a, instance: ill}
            exp_annotations:
              summary: 'ill has 100GiB pending compaction. Scans will slow down, then writes.'
              runbook_url: docs/runbooks/TikvCompactionBehind.md
  - name: TikvGarbagePilesUp
    interval: 1m
    input_series:
      - {series: 'tikv_gcworker_waiting_versions{tidb_cluster="a", instance="ill", keyspace="7"}', values: 2000000x300}
      - {series: 'tikv_gcworker_safe_point_seconds{tidb_cluster="a", instance="ill", keyspace="7"}', values: 0+60x30 1800x270}
      - {series: 'tikv_gcworker_waiting_versions{tidb_cluster="a", instance="ill", keyspace="unified"}', values: 2000000x300}
      - {series: 'tikv_gcworker_safe_point_seconds{tidb_cluster="a", instance="ill", keyspace="unified"}', values: 0+60x300}
      - {series: 'tikv_gcworker_waiting_versions{tidb_cluster="a", instance="raw", keyspace="unified"}', values: 0x300}
      - {series: 'tikv_gcworker_safe_point_seconds{tidb_cluster="a", instance="raw", keyspace="unified"}', values: 0x300}
    alert_rule_test:
      - {alertname: TikvGarbagePilesUp, eval_time: 200m}
      - alertname: TikvGarbagePilesUp
        eval_time: 220m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a, instance: ill, keyspace: "7"}
            exp_annotations:
              summary: 'ill holds 2M old versions, and the GC safe point (7) does not move.'
              runbook_url: docs/runbooks/TikvGarbagePilesUp.md
  - name: TikvGcStuck
    interval: 1m
    input_series:
      - {series: 'pd_gc_overdue_seconds{tidb_cluster="a", keyspace="7"}', values: 93600+60x60}
      - {series: 'pd_gc_overdue_seconds{tidb_cluster="a", keyspace="unified"}', values: 86400+60x60}
    alert_rule_test:
      - {alertname: TikvGcStuck, eval_time: 30m}
      - alertname: TikvGcStuck
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a, keyspace: "7"}
            exp_annotations:
              summary: 'Garbage collection (7) is 1d 3h 0m 0s behind.'
              runbook_url: docs/runbooks/TikvGcStuck.md
