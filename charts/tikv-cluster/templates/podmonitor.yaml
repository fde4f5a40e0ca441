{{- $name := include "tikv-cluster.name" . }}
{{- with .Values.metrics.podMonitor }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "tikv-cluster.monitoringLabels" (list $ .labels) | nindent 4 }}
spec:
  selector:
    matchLabels: {tikv.org/cluster: {{ $name }}}
    matchExpressions: [{key: app.kubernetes.io/component, operator: NotIn, values: [preflight]}]
  podMetricsEndpoints:
    {{- $ports := dict "pd" "client" "tikv" "status" }}
    {{- if kindIs "map" $.Values.cluster.tidb }}{{ $_ := set $ports "tidb" "tidb-status" }}{{ end }}
    {{- range $component, $port := $ports }}
    - port: {{ $port }}
      interval: {{ $.Values.metrics.podMonitor.interval }}
      {{- with include "tikv-cluster.monitorSecret" $ }}
      scheme: https
      tlsConfig:
        serverName: {{ $name }}-{{ ternary "tidb" "pd" (eq $component "tidb") }}.{{ $.Release.Namespace }}.svc
        ca: {secret: {name: {{ . }}, key: ca.crt}}
        cert: {secret: {name: {{ . }}, key: tls.crt}}
        keySecret: {name: {{ . }}, key: tls.key}
      {{- end }}
      relabelings:
        - {targetLabel: k8s_cluster, replacement: {{ $.Values.metrics.podMonitor.k8sCluster | quote }}}
        - {targetLabel: tidb_cluster, replacement: {{ $.Release.Namespace }}-{{ $name }}}
        - {targetLabel: job, replacement: {{ $.Release.Namespace }}-{{ $name }}-{{ $component }}}
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
    {{- end }}
{{- end }}
{{- end }}
