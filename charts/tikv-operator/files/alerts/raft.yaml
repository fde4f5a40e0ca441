groups:
  - name: tikv-raft
    rules:
      - alert: TikvQuorumLost
        expr: max by (tidb_cluster) (pd_regions_without_quorum) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Regions that have lost a majority of their replicas: {{ $value }}. They cannot be read or written.'
          runbook_url: docs/runbooks/TikvQuorumLost.md
      - alert: TikvRegionsWithoutLeader
        expr: sum by (tidb_cluster) (tikv_raftstore_leader_missing) > 0  # For a minute already.
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Replicas without a leader: {{ $value }}. Some regions may be down.'
          runbook_url: docs/runbooks/TikvRegionsWithoutLeader.md
      - alert: TikvReplicasMissing
        expr: sum by (tidb_cluster) (pd_regions_status{type=~"(miss|down)-peer-region-count"}) > 0
        for: 45m
        labels: {severity: warning}
        annotations:
          summary: 'Regions that have been missing replicas for a long time: {{ $value }}. PD should have replaced them by now.'
          runbook_url: docs/runbooks/TikvReplicasMissing.md
      - alert: TikvReplicasBehind
        expr: sum by (tidb_cluster) (pd_regions_status{type="pending-peer-region-count"}) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: 'Regions with lagging replicas: {{ $value }}. A lagging replica does not protect against the loss of another.'
          runbook_url: docs/runbooks/TikvReplicasBehind.md
      - alert: TikvSitesNotInSync
        expr: max by (tidb_cluster) (pd_replication_dr_state) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: DR auto-sync is not in the state sync. Losing a data center now could lose acknowledged writes.
          runbook_url: docs/runbooks/TikvSitesNotInSync.md
      - alert: TikvRaftThreadFull
        expr: max by (tidb_cluster, instance) (sum by (tidb_cluster, instance, name) (rate(tikv_thread_cpu_seconds_total{name=~"raftstore.*|rs_.*"}[5m]))) > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'A Raft thread of {{ $labels.instance }} uses {{ humanizePercentage $value }} of a core: the store is at its write throughput limit.'
          runbook_url: docs/runbooks/TikvRaftThreadFull.md
