{{- define "operator.name" -}}
{{- $name := ternary .Release.Name (printf "%s-%s" .Release.Name .Chart.Name) (contains .Chart.Name .Release.Name) }}
{{- $name | trunc 52 | trimSuffix "-" }}
{{- end }}

{{- define "operator.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "operator.labels" -}}
{{ include "operator.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/component: operator
app.kubernetes.io/part-of: tikv
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- with .Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "operator.account" -}}
{{- .Values.serviceAccount.name | default (ternary (include "operator.name" .) "default" .Values.serviceAccount.create) }}
{{- end }}

{{/* "localhost" counts as unset, and `global` may be missing: --reuse-values brings an older chart's defaults. */}}
{{- define "operator.registry" -}}
{{- $own := .Values.image.registry }}
{{- ternary ((.Values.global).imageRegistry | default $own) $own (eq $own "localhost") }}
{{- end }}

{{- define "operator.image" -}}
{{ include "operator.registry" . }}/tikv-operator:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{/* What "restricted" of the Pod Security Standards asks for. */}}
{{- define "operator.podSecurity" -}}
runAsNonRoot: true
{{- if not .Values.arbitraryUID }}
runAsUser: 65532
runAsGroup: 65532
{{- end }}
seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "operator.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end }}
