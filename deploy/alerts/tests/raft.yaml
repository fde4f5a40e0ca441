# promtool test rules deploy/alerts/tests/*.yaml: each alert stays silent first, and fires for what is ill alone.
rule_files: [../raft.yaml]
tests:
  - name: TikvRegionsWithoutLeader
    interval: 1m
    input_series:
      - {series: 'tikv_raftstore_leader_missing{tidb_cluster="a", instance="ill"}', values: 0x9 2x20}
      - {series: 'tikv_raftstore_leader_missing{tidb_cluster="a", instance="well"}', values: 0x9 1x20}
      - {series: 'tikv_raftstore_leader_missing{tidb_cluster="b", instance="well"}', values: 0x30}
    alert_rule_test:
      - {alertname: TikvRegionsWithoutLeader, eval_time: 10m}
      - alertname: TikvRegionsWithoutLeader
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, tidb_cluster: a}
            exp_annotations:
              summary: 'Replicas without a leader: 3. Some regions may be down.'
              runbook_url: docs/runbooks/TikvRegionsWithoutLeader.md
  - name: TikvReplicasMissing
    interval: 1m
    input_series:
      - {series: 'pd_regions_status{tidb_cluster="a", type="miss-peer-region-count"}', values: 5x60}
      - {series: 'pd_regions_status{tidb_cluster="a", type="down-peer-region-count"}', values: 2x60}
      - {series: 'pd_regions_status{tidb_cluster="b", type="miss-peer-region-count"}', values: 5x30 0x30}
    alert_rule_test:
      - {alertname: TikvReplicasMissing, eval_time: 44m}
      - alertname: TikvReplicasMissing
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a}
            exp_annotations:
              summary: 'Regions that have been missing replicas for a long time: 7. PD should have replaced them by now.'
              runbook_url: docs/runbooks/TikvReplicasMissing.md
  - name: TikvSitesNotInSync
    interval: 1m
    input_series:
      - {series: 'pd_replication_dr_state{tidb_cluster="a"}', values: 3x3 4x10}
      - {series: 'pd_replication_dr_state{tidb_cluster="b"}', values: 3x3 1x10}
      - {series: 'pd_replication_dr_state{tidb_cluster="c"}', values: 0x14}
    alert_rule_test:
      - {alertname: TikvSitesNotInSync, eval_time: 4m}
      - alertname: TikvSitesNotInSync
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a}
            exp_annotations:
              summary: DR auto-sync is not in the state sync. Losing a data center now could lose acknowledged writes.
              runbook_url: docs/runbooks/TikvSitesNotInSync.md
  - name: TikvReplicasBehind
    interval: 1m
    input_series:
      - {series: 'pd_regions_status{tidb_cluster="a", type="pending-peer-region-count"}', values: 5x60}
      - {series: 'pd_regions_status{tidb_cluster="b", type="pending-peer-region-count"}', values: 5x20 0x30}
    alert_rule_test:
      - {alertname: TikvReplicasBehind, eval_time: 29m}
      - alertname: TikvReplicasBehind
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a}
            exp_annotations:
              summary: 'Regions with lagging replicas: 5. A lagging replica does not protect against the loss of another.'
              runbook_url: docs/runbooks/TikvReplicasBehind.md
  - name: TikvRaftThreadFull
    interval: 1m
    input_series:
      - {series: 'tikv_thread_cpu_seconds_total{tidb_cluster="a", instance="ill", name="raftstore", tid="7"}', values: 0+57x40}
      - {series: 'tikv_thread_cpu_seconds_total{tidb_cluster="a", instance="ill", name="grpc-0", tid="8"}', values: 0+60x40}
      - {series: 'tikv_thread_cpu_seconds_total{tidb_cluster="a", instance="well", name="grpc-0", tid="8"}', values: 0+60x40}
      - {series: 'tikv_thread_cpu_seconds_total{tidb_cluster="a", instance="well", name="raftstore_0", tid="6"}', values: 0+30x40}
      - {series: 'tikv_thread_cpu_seconds_total{tidb_cluster="a", instance="well", name="raftstore_1", tid="7"}', values: 0+30x40}
    alert_rule_test:
      - {alertname: TikvRaftThreadFull, eval_time: 9m}
      - alertname: TikvRaftThreadFull
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, tidb_cluster: a, instance: ill}
            exp_annotations:
              summary: 'A Raft thread of ill uses 95% of a core: the store is at its write throughput limit.'
              runbook_url: docs/runbooks/TikvRaftThreadFull.md
  - name: TikvQuorumLost
    interval: 1m
    input_series:
      - {series: 'pd_regions_without_quorum{tidb_cluster="a"}', values: 0x9 2x9}
      - {series: 'pd_regions_without_quorum{tidb_cluster="b"}', values: 0x19}
    alert_rule_test:
      - {alertname: TikvQuorumLost, eval_time: 10m}
      - alertname: TikvQuorumLost
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, tidb_cluster: a}
            exp_annotations:
              summary: 'Regions that have lost a majority of their replicas: 2. They cannot be read or written.'
              runbook_url: docs/runbooks/TikvQuorumLost.md
