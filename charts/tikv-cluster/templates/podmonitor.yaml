{{- with .Values.metrics.podMonitor }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $.Release.Name }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "tikv-cluster.labels" $ | nindent 4 }}
    {{- with .labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels: {tikv.org/cluster: {{ $.Release.Name }}}
    matchExpressions: [{key: app.kubernetes.io/component, operator: NotIn, values: [preflight]}]
  podMetricsEndpoints:
    {{- range $component, $port := dict "pd" "client" "tikv" "status" }}
    - port: {{ $port }}
      interval: {{ $.Values.metrics.podMonitor.interval }}
      {{- with include "tikv-cluster.clientSecret" $ }}
      scheme: https
      tlsConfig:
        serverName: {{ $.Release.Name }}-pd.{{ $.Release.Namespace }}.svc
        ca: {secret: {name: {{ . }}, key: ca.crt}}
        cert: {secret: {name: {{ . }}, key: tls.crt}}
        keySecret: {name: {{ . }}, key: tls.key}
      {{- end }}
      relabelings:
        - {targetLabel: k8s_cluster, replacement: {{ $.Values.metrics.podMonitor.k8sCluster | quote }}}
        - {targetLabel: tidb_cluster, replacement: {{ $.Release.Namespace }}-{{ $.Release.Name }}}
        - {targetLabel: job, replacement: {{ $.Release.Namespace }}-{{ $.Release.Name }}-{{ $component }}}
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
    {{- end }}
{{- end }}
{{- end }}
