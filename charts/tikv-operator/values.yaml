global:
  # The registry of all images, as given to `make push`.  Both charts take this value.
  imageRegistry: ""

# One replica is active; the others are on standby.
replicas: 2

image:
  # Prefix of image names, as in localhost/tikv-operator.  Any other value overrides global.imageRegistry.
  # With crds.create, the operator's registry is also the default of new TikvClusters.
  registry: localhost
  # Empty: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Set no user or group on the operator's pods, so that the platform can assign them (OpenShift).
# Clusters have a field of the same name.
arbitraryUID: false

# Namespaces to manage; empty: all.  With a list, the operator gets permissions only in those namespaces
# and cannot see nodes.  Stores then get no zone and host labels, and their leaders are not moved away
# before `kubectl drain` evicts them.
watchNamespaces: []

# Install and upgrade the CRDs with the chart.  `helm uninstall` leaves them, and the clusters, in place.
crds:
  create: true

logLevel: info
resources:
  requests: {cpu: 20m, memory: 32Mi}
  limits: {memory: 128Mi}

serviceAccount:
  create: true
  # Empty: the release's name.
  name: ""
  annotations: {}

rbac:
  create: true
  # Extend the built-in admin, edit and view roles to TiKV resources.
  aggregate: true

metrics:
  # Labels that Prometheus selects PodMonitors and rules by.  kube-prometheus-stack needs
  # {release: NAME}, with the name of its own Helm release.
  labels: {}
  service: {enabled: true, annotations: {}}
  # A PodMonitor for the operator itself (requires the Prometheus operator).
  podMonitor: {enabled: false, interval: 30s, labels: {}, relabelings: []}
  # A PodMonitor for the PD members and stores of all clusters, with the labels that dashboards select by.
  clusterPodMonitor: {enabled: false, interval: 15s, labels: {}}
  # Alerts about clusters and the operator; each names its runbook in docs/runbooks.  To make those
  # names links, set runbookBaseUrl to where you publish that folder.
  prometheusRule: {enabled: false, labels: {}, runbookBaseUrl: ""}
  # A ConfigMap for each dashboard, for Grafana's sidecar.
  dashboards: {enabled: false, labels: {grafana_dashboard: "1"}, annotations: {grafana_folder: TiKV}}

podDisruptionBudget: {enabled: true}

# The API server refuses to delete clusters that have data, their namespaces and their
# PersistentVolumeClaims, until their deletionPolicy is "Delete".  To delete one claim anyway, annotate it
# with tikv.org/allow-deletion=true.  The CRDs always need that annotation.  With crds.create, a policy named
# tikv-crds also refuses CRDs that lack a field of the installed ones; it stays until you delete it.
deletionGuard: {enabled: true}

commonLabels: {}
podLabels: {}
podAnnotations: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}
# Empty: spread the replicas across nodes where possible.
topologySpreadConstraints: []
extraArgs: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
