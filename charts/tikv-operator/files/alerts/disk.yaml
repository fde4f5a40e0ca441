groups:
  - name: tikv-disk
    rules:
      - alert: TikvDiskAlmostFull
        # Stores of 0.1.0 do not export their reserve, so the default is assumed for them.
        expr: >-
          clamp_min(
            (tikv_store_disk_bytes{type="available"} - ignoring (type) tikv_store_disk_bytes{type="reserve"})
            / ignoring (type) tikv_store_disk_bytes{type="capacity"}
            or ignoring (disk)
            (tikv_store_size_bytes{type="available"} - ignoring (type) clamp_max(tikv_store_size_bytes{type="capacity"} / 5, 5 * 2^30))
            / ignoring (type) tikv_store_size_bytes{type="capacity"},
          0) < 0.1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} has {{ humanizePercentage $value }} of its {{ or $labels.disk "data" }} disk left before it refuses writes.'
          runbook_url: docs/runbooks/TikvDiskAlmostFull.md
      - alert: TikvDiskFull
        # The refusals also show a disk that is full only between two scrapes.
        expr: >-
          count by (tidb_cluster) (tikv_store_disk_state > 0)
          or sum by (tidb_cluster) (rate(tikv_raftstore_disk_full_rejected_total[5m])) > 0
        labels: {severity: critical}
        annotations:
          summary: 'A store has run out of disk space and refuses writes.'
          runbook_url: docs/runbooks/TikvDiskFull.md
      - alert: TikvDiskFillsUp
        expr: >-
          predict_linear(tikv_store_size_bytes{type="available"}[6h], 3 * 86400) < ignoring (type, disk) group_left ()
          (tikv_store_disk_bytes{disk="data", type="reserve"} or ignoring (type, disk) clamp_max(tikv_store_size_bytes{type="capacity"} / 5, 5 * 2^30))
          and ignoring (type) tikv_store_size_bytes{type="available"} / ignoring (type) tikv_store_size_bytes{type="capacity"} < 0.5
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'The disk of {{ $labels.instance }} will be full within three days at the current rate.'
          runbook_url: docs/runbooks/TikvDiskFillsUp.md
      - alert: TikvDiskSlow
        expr: >-
          histogram_quantile(0.99, sum by (tidb_cluster, instance, le)
          (rate(raft_engine_sync_log_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The p99 latency of synced writes on {{ $labels.instance }} is {{ humanizeDuration $value }}.'
          runbook_url: docs/runbooks/TikvDiskSlow.md
      - alert: TikvWritesStopped
        expr: max by (tidb_cluster, instance) (tikv_engine_write_stall{type="write_stall_stop"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Writes are stalled on {{ $labels.instance }}: flushes or compactions are too far behind.'
          runbook_url: docs/runbooks/TikvWritesStopped.md
      - alert: TikvCompactionBehind
        expr: sum by (tidb_cluster, instance) (tikv_engine_pending_compaction_bytes) > 64 * 2^30
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has {{ humanize1024 $value }}B pending compaction. Scans will slow down, then writes.'
          runbook_url: docs/runbooks/TikvCompactionBehind.md
      - alert: TikvGarbagePilesUp
        expr: tikv_gcworker_waiting_versions > 1e6 and changes(tikv_gcworker_safe_point_seconds[1h]) == 0
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} holds {{ humanize $value }} old versions, and the GC safe point ({{ $labels.keyspace }}) does not move.'
          runbook_url: docs/runbooks/TikvGarbagePilesUp.md
      - alert: TikvGcStuck
        # Daily incremental backups hold the safe point back for a day.
        expr: max by (tidb_cluster, keyspace) (pd_gc_overdue_seconds) > 26 * 3600
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: 'Garbage collection ({{ $labels.keyspace }}) is {{ humanizeDuration $value }} behind.'
          runbook_url: docs/runbooks/TikvGcStuck.md
