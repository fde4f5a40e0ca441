# promtool test rules: no series here belongs to TiKV, so no alert may fire.
rule_files: [../pd.yaml, ../operator.yaml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="httpd", instance="web-1"}', values: 1x30}
      - {series: 'controller_runtime_reconcile_errors_total{job="flux", controller="helmrelease"}', values: 0+1x30}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="kube-etcd", instance="control-1"}', values: 90x30}
      - {series: 'etcd_server_quota_backend_bytes{job="kube-etcd", instance="control-1"}', values: 100x30}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="kube-etcd", instance="control-1", le="0.512"}', values: 0+90x30}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="kube-etcd", instance="control-1", le="+Inf"}', values: 0+100x30}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 25m, exp_samples: []}
