{{- define "tikv-operator.name" -}}
{{- $name := ternary .Release.Name (printf "%s-%s" .Release.Name .Chart.Name) (contains .Chart.Name .Release.Name) }}
{{- $name | trunc 52 | trimSuffix "-" }}
{{- end }}

{{- define "tikv-operator.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "tikv-operator.labels" -}}
{{ include "tikv-operator.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/component: operator
app.kubernetes.io/part-of: tikv
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- with .Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "tikv-operator.account" -}}
{{- .Values.serviceAccount.name | default (ternary (include "tikv-operator.name" .) "default" .Values.serviceAccount.create) }}
{{- end }}

{{/* "localhost" counts as unset, and `global` may be missing: --reuse-values brings an older chart's defaults. */}}
{{- define "tikv-operator.registry" -}}
{{- $own := .Values.image.registry }}
{{- ternary ((.Values.global).imageRegistry | default $own) $own (eq $own "localhost") }}
{{- end }}

{{- define "tikv-operator.image" -}}
{{ include "tikv-operator.registry" . }}/tikv-operator:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{/* What "restricted" of the Pod Security Standards asks for. */}}
{{- define "tikv-operator.podSecurity" -}}
runAsNonRoot: true
{{- if not .Values.arbitraryUID }}
runAsUser: 65532
runAsGroup: 65532
{{- end }}
seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "tikv-operator.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end }}
