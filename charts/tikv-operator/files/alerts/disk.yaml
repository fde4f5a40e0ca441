groups:
  - name: tikv-disk
    rules:
      - alert: TikvDiskAlmostFull
        expr: tikv_store_size_bytes{type="available"} / ignoring (type) tikv_store_size_bytes{type="capacity"} < 0.1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'The disk of {{ $labels.instance }} has {{ humanizePercentage $value }} free. The store will soon reject writes.'
          runbook: docs/runbooks/TikvDiskAlmostFull.md
      - alert: TikvDiskFillsUp
        expr: >-
          predict_linear(tikv_store_size_bytes{type="available"}[6h], 3 * 86400) < 0
          and ignoring (type) tikv_store_size_bytes{type="available"} / ignoring (type) tikv_store_size_bytes{type="capacity"} < 0.5
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'The disk of {{ $labels.instance }} will be full within three days at the current rate.'
          runbook: docs/runbooks/TikvDiskFillsUp.md
      - alert: TikvDiskSlow
        expr: >-
          histogram_quantile(0.99, sum by (tidb_cluster, instance, le)
          (rate(raft_engine_sync_log_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The p99 latency of synced writes on {{ $labels.instance }} is {{ humanizeDuration $value }}.'
          runbook: docs/runbooks/TikvDiskSlow.md
      - alert: TikvWritesStopped
        expr: max by (tidb_cluster, instance) (tikv_engine_write_stall{type="write_stall_stop"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Writes are stalled on {{ $labels.instance }}: flushes or compactions are too far behind.'
          runbook: docs/runbooks/TikvWritesStopped.md
      - alert: TikvCompactionBehind
        expr: sum by (tidb_cluster, instance) (tikv_engine_pending_compaction_bytes) > 64 * 2^30
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has {{ humanize1024 $value }}B pending compaction. Scans will slow down, then writes.'
          runbook: docs/runbooks/TikvCompactionBehind.md
      - alert: TikvGarbagePilesUp
        expr: tikv_gcworker_waiting_versions > 1e6 and changes(tikv_gcworker_safe_point_seconds[1h]) == 0
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} holds {{ humanize $value }} old versions, and the GC safe point ({{ $labels.keyspace }}) does not move.'
          runbook: docs/runbooks/TikvGarbagePilesUp.md
