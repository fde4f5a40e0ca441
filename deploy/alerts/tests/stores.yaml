# promtool test rules deploy/alerts/tests/*.yaml: each alert stays silent first, and fires for what is ill alone.
rule_files: [../stores.yaml]
tests:
  - name: TikvStoreAway
    interval: 1m
    input_series:
      - {series: 'pd_cluster_status{tidb_cluster="a", type="store_disconnected_count"}', values: 0x9 1x20}
      - {series: 'pd_cluster_status{tidb_cluster="b", type="store_down_count"}', values: 0x30}
    alert_rule_test:
      - {alertname: TikvStoreAway, eval_time: 10m}
      - alertname: TikvStoreAway
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a}
            exp_annotations:
              summary: 'Stores that PD does not hear from: 1. Other stores serve their regions, but one more failure may make regions unavailable.'
              runbook_url: docs/runbooks/TikvStoreAway.md
  - name: TikvRestartsOften
    interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{tidb_cluster="a", job="tikv", instance="ill"}', values: 1x9 2x4 3x4 4x20}
      - {series: 'process_start_time_seconds{tidb_cluster="a", job="tikv", instance="well"}', values: 1x9 2x30}
      - {series: 'process_start_time_seconds{job="httpd", instance="other"}', values: 1+1x40}
    alert_rule_test:
      - {alertname: TikvRestartsOften, eval_time: 15m}
      - alertname: TikvRestartsOften
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a, job: tikv, instance: ill}
            exp_annotations:
              summary: 'ill was restarted 3 times in 30 minutes.'
              runbook_url: docs/runbooks/TikvRestartsOften.md
  - name: TikvTableFileDamaged
    interval: 1m
    input_series:
      - {series: 'tikv_rocksdb_damaged_files{instance="ill"}', values: 0 1x20}
      - {series: 'tikv_rocksdb_damaged_files{instance="repaired"}', values: 0 1 0x19}
    alert_rule_test:
      - {alertname: TikvTableFileDamaged, eval_time: 5m}
      - alertname: TikvTableFileDamaged
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, instance: ill}
            exp_annotations:
              summary: 'ill has damaged table files that it has not been able to repair: 1.'
              runbook_url: docs/runbooks/TikvTableFileDamaged.md
  - name: TikvReplicaDiffers
    interval: 1m
    input_series:
      - {series: 'tikv_raftstore_inconsistent_replica{instance="leader", region_id="7", store_id="4"}', values: _ _ 1x9}
    alert_rule_test:
      - {alertname: TikvReplicaDiffers, eval_time: 1m}
      - alertname: TikvReplicaDiffers
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, region_id: '7', store_id: '4'}
            exp_annotations:
              summary: 'The replica of region 7 on store 4 differs from the others or is unreadable.'
              runbook_url: docs/runbooks/TikvReplicaDiffers.md
  - name: TikvTooBusy
    interval: 1m
    input_series:
      - {series: 'tikv_channel_full_total{tidb_cluster="a", instance="ill", type="raftstore"}', values: 0x9 0+600x20}
      - {series: 'tikv_channel_full_total{tidb_cluster="a", instance="well", type="raftstore"}', values: 7x30}
    alert_rule_test:
      - {alertname: TikvTooBusy, eval_time: 14m}
      - alertname: TikvTooBusy
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a, instance: ill}
            exp_annotations:
              summary: 'ill is overloaded and rejects 10 requests per second.'
              runbook_url: docs/runbooks/TikvTooBusy.md
  - name: TikvReadsSlow
    interval: 1m
    input_series:
      - {series: 'tikv_storage_engine_async_request_duration_seconds_bucket{tidb_cluster="a", instance="ill", type="snapshot", le="1"}', values: 0x60}
      - {series: 'tikv_storage_engine_async_request_duration_seconds_bucket{tidb_cluster="a", instance="ill", type="snapshot", le="2"}', values: 0+100x60}
      - {series: 'tikv_storage_engine_async_request_duration_seconds_bucket{tidb_cluster="a", instance="ill", type="snapshot", le="+Inf"}', values: 0+100x60}
      - {series: 'tikv_storage_engine_async_request_duration_seconds_bucket{tidb_cluster="a", instance="well", type="snapshot", le="0.001"}', values: 0+100x60}
      - {series: 'tikv_storage_engine_async_request_duration_seconds_bucket{tidb_cluster="a", instance="well", type="snapshot", le="+Inf"}', values: 0+100x60}
      - {series: 'tikv_storage_engine_async_request_duration_seconds_bucket{tidb_cluster="a", instance="well", type="write", le="0.5"}', values: 0x60}
      - {series: 'tikv_storage_engine_async_request_duration_seconds_bucket{tidb_cluster="a", instance="well", type="write", le="0.8"}', values: 0+100x60}
      - {series: 'tikv_storage_engine_async_request_duration_seconds_bucket{tidb_cluster="a", instance="well", type="write", le="+Inf"}', values: 0+100x60}
    alert_rule_test:
      - {alertname: TikvReadsSlow, eval_time: 9m}
      - alertname: TikvReadsSlow
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a, instance: ill}
            exp_annotations:
              summary: 'The p99 read latency of ill is 1.99s.'
              runbook_url: docs/runbooks/TikvReadsSlow.md
  - name: TikvWritesSlow
    interval: 1m
    input_series:
      - {series: 'tikv_storage_engine_async_request_duration_seconds_bucket{tidb_cluster="a", instance="ill", type="write", le="1"}', values: 0x60}
      - {series: 'tikv_storage_engine_async_request_duration_seconds_bucket{tidb_cluster="a", instance="ill", type="write", le="2"}', values: 0+100x60}
      - {series: 'tikv_storage_engine_async_request_duration_seconds_bucket{tidb_cluster="a", instance="ill", type="write", le="+Inf"}', values: 0+100x60}
      - {series: 'tikv_storage_engine_async_request_duration_seconds_bucket{tidb_cluster="a", instance="well", type="write", le="0.001"}', values: 0+100x60}
      - {series: 'tikv_storage_engine_async_request_duration_seconds_bucket{tidb_cluster="a", instance="well", type="write", le="+Inf"}', values: 0+100x60}
    alert_rule_test:
      - {alertname: TikvWritesSlow, eval_time: 9m}
      - alertname: TikvWritesSlow
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a, instance: ill}
            exp_annotations:
              summary: 'The p99 write latency of ill is 1.99s.'
              runbook_url: docs/runbooks/TikvWritesSlow.md
  - name: TikvCpuFull
    interval: 1m
    input_series:
      - {series: 'process_cpu_seconds_total{tidb_cluster="a", instance="ill"}', values: 0+120x40}
      - {series: 'tikv_server_cpu_cores_quota{tidb_cluster="a", instance="ill"}', values: 2x40}
      - {series: 'process_cpu_seconds_total{tidb_cluster="a", instance="well"}', values: 0+60x40}
      - {series: 'tikv_server_cpu_cores_quota{tidb_cluster="a", instance="well"}', values: 2x40}
    alert_rule_test:
      - {alertname: TikvCpuFull, eval_time: 14m}
      - alertname: TikvCpuFull
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a, instance: ill}
            exp_annotations:
              summary: 'ill uses 100% of its CPU: requests are queuing.'
              runbook_url: docs/runbooks/TikvCpuFull.md
  - name: TikvMemoryFull
    interval: 1m
    input_series:
      - {series: 'process_resident_memory_bytes{tidb_cluster="a", instance="ill"}', values: 98x40}
      - {series: 'tikv_server_memory_quota_bytes{tidb_cluster="a", instance="ill"}', values: 100x40}
      - {series: 'process_resident_memory_bytes{tidb_cluster="a", instance="well"}', values: 50x40}
      - {series: 'tikv_server_memory_quota_bytes{tidb_cluster="a", instance="well"}', values: 100x40}
    alert_rule_test:
      - {alertname: TikvMemoryFull, eval_time: 9m}
      - alertname: TikvMemoryFull
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a, instance: ill}
            exp_annotations:
              summary: 'ill uses 98% of its memory limit, and rejects requests to stay below it.'
              runbook_url: docs/runbooks/TikvMemoryFull.md
  - name: TikvStoreSlow
    interval: 1m
    input_series:
      - {series: 'tikv_raftstore_slow_store{tidb_cluster="a", instance="ill", cause="network"}', values: 0x9 1x20}
      - {series: 'tikv_raftstore_slow_score{tidb_cluster="a", instance="hung"}', values: 1x9 100x20}
      - {series: 'tikv_raftstore_slow_store{tidb_cluster="a", instance="once", cause="engine"}', values: 0x9 1 0x19}
    alert_rule_test:
      - {alertname: TikvStoreSlow, eval_time: 14m}
      - alertname: TikvStoreSlow
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a, instance: ill}
            exp_annotations:
              summary: 'ill is too slow to lead regions.'
              runbook_url: docs/runbooks/TikvStoreSlow.md
          - exp_labels: {severity: warning, tidb_cluster: a, instance: hung}
            exp_annotations:
              summary: 'hung is too slow to lead regions.'
              runbook_url: docs/runbooks/TikvStoreSlow.md
  - name: TikvCertificateExpires
    interval: 1m
    input_series:
      - {series: 'tikv_certificate_start_timestamp_seconds{tidb_cluster="a", instance="ill", type="cert"}', values: -18900x30}
      - {series: 'tikv_certificate_expiry_timestamp_seconds{tidb_cluster="a", instance="ill", type="cert"}', values: 2700x30}
      - {series: 'tikv_certificate_start_timestamp_seconds{tidb_cluster="a", instance="short-lived", type="cert"}', values: -14400x30}
      - {series: 'tikv_certificate_expiry_timestamp_seconds{tidb_cluster="a", instance="short-lived", type="cert"}', values: 7200x30}
      - {series: 'pd_certificate_start_timestamp_seconds{tidb_cluster="a", instance="pd", type="ca"}', values: -312768000x30}
      - {series: 'pd_certificate_expiry_timestamp_seconds{tidb_cluster="a", instance="pd", type="ca"}', values: 2592600x30}
      - {series: 'pd_certificate_start_timestamp_seconds{tidb_cluster="a", instance="long-lived", type="ca"}', values: -311040000x30}
      - {series: 'pd_certificate_expiry_timestamp_seconds{tidb_cluster="a", instance="long-lived", type="ca"}', values: 4320000x30}
    alert_rule_test:
      - {alertname: TikvCertificateExpires, eval_time: 14m}
      - alertname: TikvCertificateExpires
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, tidb_cluster: a, instance: ill, type: cert}
            exp_annotations:
              summary: 'The certificate of ill expires in 25m 0s.'
              runbook_url: docs/runbooks/TikvCertificateExpires.md
          - exp_labels: {severity: critical, tidb_cluster: a, instance: pd, type: ca}
            exp_annotations:
              summary: 'The CA certificate of pd expires in 29d 23h 50m 0s.'
              runbook_url: docs/runbooks/TikvCertificateExpires.md
