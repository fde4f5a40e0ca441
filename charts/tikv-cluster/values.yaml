# The spec of the TikvCluster; `kubectl explain tikvcluster.spec` documents every field.
cluster:
  # Empty: the chart's appVersion.
  version: ""
  # Image registry, like image.registry in the operator's chart.
  registry: localhost
  pd:
    replicas: 3
    storage: {size: 10Gi}
  tikv:
    - name: tikv
      replicas: 3
      storage: {size: 100Gi}
  # For SQL:
  # tidb: {image: "pingcap/tidb:TAG", replicas: 2}

metrics:
  # A PodMonitor for the Prometheus operator, with the labels that TiKV's own dashboards select by.  Not
  # needed if clusterPodMonitor is enabled in the operator's chart.
  podMonitor: {enabled: false, interval: 15s, labels: {}, k8sCluster: ""}

commonLabels: {}
