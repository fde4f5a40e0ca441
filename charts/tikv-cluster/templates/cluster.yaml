{{- $name := include "tikv-cluster.name" . }}
{{- $spec := include "tikv-cluster.spec" . | fromJson }}
{{- /* When an install adopts a kept cluster, Helm 3 ignores other values, and Helm 4 erases the fields that they lack. */}}
{{- $previous := ((include "tikv-cluster.live" . | fromJson).values).cluster }}
{{- if and .Release.IsInstall $previous (ne (toJson $previous) (toJson $spec)) }}
{{- $problem := printf "TikvCluster %s exists and has other values. Install with those, then upgrade. This prints them:" $name }}
{{- if not (((include "tikv-cluster.live" . | fromJson).cluster).status).clusterID }}
{{- $problem = printf "The cluster has never started, so you may delete it first. %s" $problem }}
{{- end }}
{{- $path := `{.metadata.annotations.tikv\.org/helm-values}` }}
{{- fail (printf "%s\nkubectl -n %s get tikvcluster/%s -o jsonpath='%s'" $problem .Release.Namespace $name $path) }}
{{- end -}}
apiVersion: tikv.org/v1alpha2
kind: TikvCluster
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "tikv-cluster.labels" . | nindent 4 }}
  annotations:
    {{- if include "tikv-cluster.kept" . }}
    helm.sh/resource-policy: keep  # A refused deletion would leave the release in the state "uninstalling".
    {{- end }}
    {{- /* A parent chart's globals may hold passwords. */}}
    tikv.org/helm-values: {{ set (omit .Values "global") "cluster" $spec | toJson | quote }}
    {{- with include "tikv-cluster.defaultResources" . | fromJson }}
    tikv.org/default-resources: {{ toJson . | quote }}
    {{- end }}
spec: {{- toYaml $spec | nindent 2 }}
