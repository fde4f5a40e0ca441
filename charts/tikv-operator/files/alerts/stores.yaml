groups:
  - name: tikv-stores
    rules:
      - alert: TikvStoreAway
        expr: sum by (tidb_cluster) (pd_cluster_status{type=~"store_disconnected_count|store_down_count"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'Stores that PD does not hear from: {{ $value }}. Other stores serve their regions, but one more failure may make regions unavailable.'
          runbook_url: docs/runbooks/TikvStoreAway.md
      - alert: TikvStoreSlow
        # The window bridges the seconds in which a slow store tries to lead again.
        expr: >-
          max by (tidb_cluster, instance)
          (max_over_time(tikv_raftstore_slow_store[1m]) > 0 or tikv_raftstore_slow_score >= 80)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} is too slow to lead regions.'
          runbook_url: docs/runbooks/TikvStoreSlow.md
      - alert: TikvRestartsOften
        expr: changes(process_start_time_seconds{tidb_cluster!="", job=~".*(tikv|pd)"}[30m]) > 2
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} was restarted {{ $value }} times in 30 minutes.'
          runbook_url: docs/runbooks/TikvRestartsOften.md
      - alert: TikvTableFileDamaged
        expr: tikv_rocksdb_damaged_files > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} has damaged table files that it has not been able to repair: {{ $value }}.'
          runbook_url: docs/runbooks/TikvTableFileDamaged.md
      - alert: TikvReplicaDiffers
        expr: max by (tidb_cluster, region_id, store_id) (tikv_raftstore_inconsistent_replica) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'The replica of region {{ $labels.region_id }} on store {{ $labels.store_id }} differs from the others or is unreadable.'
          runbook_url: docs/runbooks/TikvReplicaDiffers.md
      - alert: TikvTooBusy
        expr: sum by (tidb_cluster, instance) (rate(tikv_channel_full_total[5m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} is overloaded and rejects {{ printf "%.0f" $value }} requests per second.'
          runbook_url: docs/runbooks/TikvTooBusy.md
      - alert: TikvReadsSlow
        expr: >-
          histogram_quantile(0.99, sum by (tidb_cluster, instance, le)
          (rate(tikv_storage_engine_async_request_duration_seconds_bucket{type="snapshot"}[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The p99 read latency of {{ $labels.instance }} is {{ humanizeDuration $value }}.'
          runbook_url: docs/runbooks/TikvReadsSlow.md
      - alert: TikvWritesSlow
        expr: >-
          histogram_quantile(0.99, sum by (tidb_cluster, instance, le)
          (rate(tikv_storage_engine_async_request_duration_seconds_bucket{type="write"}[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The p99 write latency of {{ $labels.instance }} is {{ humanizeDuration $value }}.'
          runbook_url: docs/runbooks/TikvWritesSlow.md
      - alert: TikvCpuFull
        expr: rate(process_cpu_seconds_total[5m]) / tikv_server_cpu_cores_quota > 0.9
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} uses {{ humanizePercentage $value }} of its CPU: requests are queuing.'
          runbook_url: docs/runbooks/TikvCpuFull.md
      - alert: TikvMemoryFull
        expr: process_resident_memory_bytes / tikv_server_memory_quota_bytes > 0.95
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} uses {{ humanizePercentage $value }} of its memory limit, and rejects requests to stay below it.'
          runbook_url: docs/runbooks/TikvMemoryFull.md
      - alert: TikvCertificateExpires
        # Relative to the lifetime, which can be hours or years.
        expr: >-
          (tikv_certificate_expiry_timestamp_seconds or pd_certificate_expiry_timestamp_seconds) - time() < clamp_max(
            (tikv_certificate_expiry_timestamp_seconds - tikv_certificate_start_timestamp_seconds
            or pd_certificate_expiry_timestamp_seconds - pd_certificate_start_timestamp_seconds) / 10,
          30 * 86400)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'The {{ if eq $labels.type "ca" }}CA {{ end }}certificate of {{ $labels.instance }} expires in {{ humanizeDuration $value }}.'
          runbook_url: docs/runbooks/TikvCertificateExpires.md
