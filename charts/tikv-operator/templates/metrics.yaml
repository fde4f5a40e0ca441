{{- with .Values.metrics }}
{{- if .service.enabled }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "tikv-operator.name" $ }}-metrics
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "tikv-operator.labels" $ | nindent 4 }}
  {{- with .service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  ipFamilyPolicy: PreferDualStack
  selector: {{- include "tikv-operator.selector" $ | nindent 4 }}
  ports:
    - {name: http, port: 8080, targetPort: http}
{{- end }}
{{- if .podMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "tikv-operator.name" $ }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "tikv-operator.monitoringLabels" (list $ .podMonitor.labels) | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "tikv-operator.selector" $ | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      interval: {{ .podMonitor.interval }}
      honorLabels: true  # Its metrics name the namespace of the cluster that they are about.
      {{- with .podMonitor.relabelings }}
      relabelings: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
{{- if .clusterPodMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "tikv-operator.name" $ }}-clusters
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "tikv-operator.monitoringLabels" (list $ .clusterPodMonitor.labels) | nindent 4 }}
spec:
  namespaceSelector: {{ if $.Values.watchNamespaces }}{matchNames: {{ toJson $.Values.watchNamespaces }}}{{ else }}{any: true}{{ end }}
  selector:
    matchExpressions:
      - {key: tikv.org/cluster, operator: Exists}
      - {key: app.kubernetes.io/component, operator: NotIn, values: [preflight]}
      - {key: tikv.org/tls, operator: DoesNotExist}  # Those want a certificate, each cluster another one.
  podMetricsEndpoints:
    {{- range $port := list "client" "status" }}
    - port: {{ $port }}
      interval: {{ $.Values.metrics.clusterPodMonitor.interval }}
      relabelings:
        - sourceLabels: [__meta_kubernetes_namespace, __meta_kubernetes_pod_label_tikv_org_cluster]
          separator: "-"
          targetLabel: tidb_cluster
        - sourceLabels: [tidb_cluster, __meta_kubernetes_pod_label_app_kubernetes_io_component]
          separator: "-"
          targetLabel: job
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
    {{- end }}
{{- end }}
{{- if .prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "tikv-operator.name" $ }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "tikv-operator.monitoringLabels" (list $ .prometheusRule.labels) | nindent 4 }}
spec:
  groups:
    {{- $runbooks := .prometheusRule.runbookBaseUrl | default "" | trimSuffix "/" }}
    {{- range $path, $_ := $.Files.Glob "files/alerts/*.yaml" }}
    {{- range $group := ($.Files.Get $path | fromYaml).groups }}
    {{- range $rule := $group.rules }}
    {{- with and $runbooks ($rule.annotations).runbook_url }}
    {{- $_ := set $rule.annotations "runbook_url" (printf "%s/%s" $runbooks (base .)) }}
    {{- end }}
    {{- end }}
    {{- list $group | toYaml | nindent 4 }}
    {{- end }}
    {{- end }}
{{- end }}
{{- if .dashboards.enabled }}
{{- range $path, $_ := $.Files.Glob "files/dashboards/*.json" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "tikv-operator.name" $ }}-dashboard-{{ base $path | trimSuffix ".json" }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "tikv-operator.monitoringLabels" (list $ $.Values.metrics.dashboards.labels) | nindent 4 }}
  {{- with $.Values.metrics.dashboards.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
data:
  {{- /* Grafana's sidecar puts the files of all charts into one folder. */}}
  tikv-{{ base $path }}: |
    {{- $.Files.Get $path | nindent 4 }}
{{- end }}
{{- end }}
{{- end }}
