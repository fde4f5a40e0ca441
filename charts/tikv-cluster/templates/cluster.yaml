{{- $spec := set (deepCopy .Values.cluster) "version" (include "tikv-cluster.version" .) }}
{{- $_ := set $spec "registry" (include "tikv-cluster.registry" .) }}
{{- $defaults := include "tikv-cluster.defaultResources" . | fromJson }}
{{- range $group := prepend ($spec.tikv | default list) ($spec.pd | default dict) }}
{{- $resources := get $defaults ($group.name | default "pd") }}
{{- if and $resources (not (hasKey $group "resources")) }}
{{- $_ := set $group "resources" $resources }}
{{- end }}
{{- end -}}
apiVersion: tikv.org/v1alpha2
kind: TikvCluster
metadata:
  name: {{ .Release.Name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "tikv-cluster.labels" . | nindent 4 }}
  {{- with $defaults }}
  annotations:
    tikv.org/default-resources: {{ toJson . | quote }}
  {{- end }}
spec: {{- toYaml $spec | nindent 2 }}
