{{- define "tikv-operator.name" -}}
{{- $name := ternary .Release.Name (printf "%s-%s" .Release.Name .Chart.Name) (contains .Chart.Name .Release.Name) }}
{{- $name | lower | trunc 52 | trimSuffix "-" }}
{{- end }}

{{- define "tikv-operator.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* commonLabels may replace any label but those that pods are selected by.  Flux adds "+REVISION" to the version. */}}
{{- define "tikv-operator.labels" -}}
{{- $fixed := set (include "tikv-operator.selector" . | fromYaml) "app.kubernetes.io/component" "operator" }}
{{- $defaults := dict "app.kubernetes.io/version" .Chart.AppVersion "app.kubernetes.io/part-of" "tikv" }}
{{- $_ := set $defaults "app.kubernetes.io/managed-by" .Release.Service }}
{{- $_ := set $defaults "helm.sh/chart" (printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63) }}
{{- merge $fixed (.Values.commonLabels | default dict) $defaults | toYaml }}
{{- end }}

{{/* The labels of an object that Prometheus selects.  Takes a list of the root context and the object's own labels. */}}
{{- define "tikv-operator.monitoringLabels" -}}
{{- $root := first . }}
{{- $common := include "tikv-operator.labels" $root | fromYaml }}
{{- merge dict (last . | default dict) ($root.Values.metrics.labels | default dict) $common | toYaml }}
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
