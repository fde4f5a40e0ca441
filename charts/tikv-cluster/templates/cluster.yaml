{{- $spec := set (deepCopy .Values.cluster) "version" (include "cluster.version" .) }}
{{- $_ := set $spec "registry" (include "cluster.registry" .) }}
{{- $defaults := include "cluster.defaultResources" . | fromJson }}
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
  labels: {{- include "cluster.labels" . | nindent 4 }}
  {{- with $defaults }}
  annotations:
    tikv.org/default-resources: {{ toJson . | quote }}
  {{- end }}
spec: {{- toYaml $spec | nindent 2 }}
