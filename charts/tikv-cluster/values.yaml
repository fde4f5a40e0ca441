global:
  # The registry of all images, as given to `make push`.  Both charts take this value.
  imageRegistry: ""

# The name of the TikvCluster; empty: the release's.  Another name is another cluster.
fullnameOverride: ""

# The spec of the TikvCluster; `kubectl explain tikvcluster.spec` documents every field.
cluster:
  # Empty: the chart's appVersion.
  version: ""
  # Prefix of image names, as in localhost/tikv-server.  Any other value overrides global.imageRegistry.
  registry: localhost
  # `helm install` gives PD and the stores the resources shown below, unless their values set resources,
  # memory-usage-limit or block-cache.  `helm upgrade` keeps what a release has.  `helm template`, which Argo CD
  # uses, cannot tell a new cluster from a running one and adds none: set them yourself there.
  pd:
    replicas: 3
    storage: {size: 10Gi}
    # resources: {requests: {cpu: 100m, memory: 256Mi}, limits: {memory: 1Gi}}
  # A list with names replaces this one.  Without names, as in --set 'cluster.tikv[0].replicas=5', it changes
  # only those fields of the cluster's groups.
  tikv:
    - name: tikv
      replicas: 3
      storage: {size: 100Gi}
      # resources: {requests: {cpu: 250m, memory: 1Gi}, limits: {memory: 2Gi}}
  # Collects old versions of transactional data; without it they stay forever, unless TiDB runs:
  # gc: {lifetime: 24h}
  # Where TikvBackups go, and what a new cluster is restored from:
  # backup: {url: "s3://backups/prod", region: eu-west-1, secretName: bucket}
  # bootstrap: {restore: {url: "s3://backups/prod", region: eu-west-1, secretName: bucket}}
  # With `standby` in place of `restore`, it follows a continuous backup until `promote: true` is added there.
  # Encryption at rest, with the master key in that secret:
  # encryption: {secretName: master-key}
  # The zones of replicas and leaders; each zone needs a store for every replica that it is to hold:
  # maxReplicas: 3
  # placement: {zones: [east, north, west], leaderZone: east, learners: [{zone: overseas}]}
  # TLS with certificates that the operator issues; an existing cluster must be stopped first:
  # tls: {}
  # Rights and limits for TikvTenants, with tls; see docs/operate/tenants-kubernetes.md:
  # access: {mode: Enforce}
  # For a private registry and for OpenShift; both also apply to the pod of `helm test`:
  # imagePullSecrets: [{name: registry}]
  # arbitraryUID: true
  # Lets `helm uninstall` delete the cluster, which otherwise keeps running:
  # deletionPolicy: Delete
  # For SQL:
  # tidb: {replicas: 2, rootPasswordSecretName: tidb-root}

# Admits only the cluster's own pods, the operator and the peers below; see docs/deploy/network-policy.md.  Each list
# is the `from` of a NetworkPolicy: entries with podSelector, namespaceSelector or both, or with ipBlock.
networkPolicy:
  enabled: false
  operatorNamespace: tikv-operator
  # Key-value clients, besides the pods in this namespace that have the label tikv.org/client-of=CLUSTER.
  clients: []
  # Clients of TiDB.
  sqlClients: []
  # Prometheus, and whoever else needs the HTTP APIs.
  monitoring: []

metrics:
  # Labels that Prometheus selects the PodMonitor by.  kube-prometheus-stack needs
  # {release: NAME}, with the name of its own Helm release.
  labels: {}
  # A PodMonitor for the Prometheus operator, with the labels that TiKV's own dashboards select by.  Not
  # needed if clusterPodMonitor is enabled in the operator's chart.
  podMonitor: {enabled: false, interval: 15s, labels: {}, k8sCluster: ""}

commonLabels: {}
