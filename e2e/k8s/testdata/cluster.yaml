---
# Source: tikv-cluster/templates/podmonitor.yaml
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: release
  namespace: here
  labels:
    app.kubernetes.io/component: cluster
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-cluster
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-cluster-VERSION
spec:
  selector:
    matchLabels: {tikv.org/cluster: release}
    matchExpressions: [{key: app.kubernetes.io/component, operator: NotIn, values: [preflight]}]
  podMetricsEndpoints:
    - port: client
      interval: 15s
      relabelings:
        - {targetLabel: k8s_cluster, replacement: ""}
        - {targetLabel: tidb_cluster, replacement: here-release}
        - {targetLabel: job, replacement: here-release-pd}
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
    - port: status
      interval: 15s
      relabelings:
        - {targetLabel: k8s_cluster, replacement: ""}
        - {targetLabel: tidb_cluster, replacement: here-release}
        - {targetLabel: job, replacement: here-release-tikv}
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
---
# Source: tikv-cluster/templates/cluster.yaml
apiVersion: tikv.org/v1alpha2
kind: TikvCluster
metadata:
  name: release
  namespace: here
  labels:
    app.kubernetes.io/component: cluster
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-cluster
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-cluster-VERSION
  annotations:
    helm.sh/resource-policy: keep  # A refused deletion would leave the release in the state "uninstalling".
    tikv.org/helm-values: "{\"cluster\":{\"pd\":{\"replicas\":3,\"storage\":{\"size\":\"10Gi\"}},\"registry\":\"localhost\",\"tikv\":[{\"name\":\"tikv\",\"replicas\":3,\"storage\":{\"size\":\"100Gi\"}}],\"version\":\"VERSION\"},\"commonLabels\":{},\"fullnameOverride\":\"\",\"metrics\":{\"labels\":{},\"podMonitor\":{\"enabled\":true,\"interval\":\"15s\",\"k8sCluster\":\"\",\"labels\":{}}},\"networkPolicy\":{\"clients\":[],\"enabled\":false,\"monitoring\":[],\"operatorNamespace\":\"tikv-operator\",\"sqlClients\":[]}}"
spec:
  pd:
    replicas: 3
    storage:
      size: 10Gi
  registry: localhost
  tikv:
  - name: tikv
    replicas: 3
    storage:
      size: 100Gi
  version: VERSION
---
# Source: tikv-cluster/templates/tests/write-read.yaml
apiVersion: v1
kind: Pod
metadata:
  name: release-write-read
  namespace: here
  labels:
    app.kubernetes.io/component: test
    app.kubernetes.io/instance: release
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tikv-cluster
    app.kubernetes.io/part-of: tikv
    app.kubernetes.io/version: VERSION
    helm.sh/chart: tikv-cluster-VERSION
    tikv.org/client-of: release
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation  # `helm test --logs` needs the finished pod.
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  securityContext:
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile: {type: RuntimeDefault}
  # Every API version takes raw keys, and a deleted one does not hinder backups of transactional data.
  initContainers:
    - name: write
      args: [--api-version=v1, raw, put, helm-test, works]
      image: localhost/tikv-ctl:VERSION
      env:
        - {name: TIKV_CTL_PD, value: "release-pd.here.svc:2379"}
      securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
    - name: read
      args: [--api-version=v1, raw, get, helm-test]
      image: localhost/tikv-ctl:VERSION
      env:
        - {name: TIKV_CTL_PD, value: "release-pd.here.svc:2379"}
      securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
  containers:
    - name: delete
      args: [--api-version=v1, raw, delete, helm-test]
      image: localhost/tikv-ctl:VERSION
      env:
        - {name: TIKV_CTL_PD, value: "release-pd.here.svc:2379"}
      securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
