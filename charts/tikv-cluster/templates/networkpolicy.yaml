{{- $name := include "tikv-cluster.name" . }}
{{- /* Any key may be missing: --reuse-values brings an older chart's defaults. */}}
{{- $policy := .Values.networkPolicy | default dict }}
{{- if $policy.enabled }}
{{- if and .Values.cluster.externalAccess (not (contains `"ipBlock"` (toJson $policy.clients))) }}
{{- fail "with cluster.externalAccess, networkPolicy.clients needs an ipBlock for the addresses that load balancers and nodes connect from" }}
{{- end -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-tikv
  namespace: {{ .Release.Namespace }}
  labels: {{- include "tikv-cluster.labels" . | nindent 4 }}
  {{- if include "tikv-cluster.kept" . }}
  annotations:
    {{- /* Uninstalling ignores the value's case and upgrading does not.  So with a capital, a kept cluster stays
    protected, and turning the policy off still removes it. */}}
    helm.sh/resource-policy: Keep
  {{- end }}
spec:
  podSelector:
    matchLabels: {tikv.org/cluster: {{ $name }}}
  policyTypes: [Ingress]
  ingress:
    # PD, the stores, TiDB, the pods of backups, restores and recoveries, and the operator.
    - from:
        - podSelector:
            matchLabels: {tikv.org/cluster: {{ $name }}}
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: {{ $policy.operatorNamespace | default "tikv-operator" | quote }}}
          podSelector:
            matchLabels: {app.kubernetes.io/component: operator}
    {{- with $policy.monitoring }}
    - ports: [{port: 2379}, {port: 20180}, {port: 10080}]
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
    # Key-value clients, `helm test` among them.
    - ports: [{port: 2379}, {port: 20160}]
      from:
        - podSelector:
            matchLabels: {tikv.org/client-of: {{ $name }}}
        {{- with $policy.clients }}{{ toYaml . | nindent 8 }}{{ end }}
    {{- with $policy.sqlClients }}
    - ports: [{port: 4000}]
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
{{- end }}
