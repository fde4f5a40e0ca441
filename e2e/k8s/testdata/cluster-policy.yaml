---
# Source: tikv-cluster/templates/networkpolicy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: release-tikv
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
    helm.sh/resource-policy: Keep
spec:
  podSelector:
    matchLabels: {tikv.org/cluster: release}
  policyTypes: [Ingress]
  ingress:
    # PD, the stores, TiDB, the pods of backups, restores and recoveries, and the operator.
    - from:
        - podSelector:
            matchLabels: {tikv.org/cluster: release}
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: "tikv-operator"}
          podSelector:
            matchLabels: {app.kubernetes.io/component: operator}
    # Key-value clients, `helm test` among them.
    - ports: [{port: 2379}, {port: 20160}]
      from:
        - podSelector:
            matchLabels: {tikv.org/client-of: release}
        - ipBlock:
            cidr: 192.0.2.0/24
    - ports: [{port: 4000}]
      from:
        - podSelector:
            matchLabels:
              app: shop
