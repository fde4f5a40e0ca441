# promtool test rules: a store on the default 10Gi volume refuses writes below 2 GiB free, so the alert must fire by then.
rule_files: [../disk.yaml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'tikv_store_size_bytes{tidb_cluster="a", instance="s", type="capacity"}', values: 10737418240x60}
      - {series: 'tikv_store_size_bytes{tidb_cluster="a", instance="s", type="available"}', values: 2040109465x60}
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="TikvDiskAlmostFull", alertstate="firing"})'
        eval_time: 50m
        exp_samples: [{labels: '{}', value: 1}]
