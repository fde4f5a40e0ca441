{{- define "tikv-cluster.name" -}}
{{ .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{/* commonLabels may replace any of these.  Flux adds "+REVISION" to the version. */}}
{{- define "tikv-cluster.labels" -}}
{{- $defaults := dict "app.kubernetes.io/name" .Chart.Name "app.kubernetes.io/instance" .Release.Name }}
{{- $_ := set $defaults "app.kubernetes.io/component" "cluster" }}
{{- $_ := set $defaults "app.kubernetes.io/version" .Chart.AppVersion }}
{{- $_ := set $defaults "app.kubernetes.io/part-of" "tikv" }}
{{- $_ := set $defaults "app.kubernetes.io/managed-by" .Release.Service }}
{{- $_ := set $defaults "helm.sh/chart" (printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63) }}
{{- merge dict (.Values.commonLabels | default dict) $defaults | toYaml }}
{{- end }}

{{/* The labels of an object that Prometheus selects.  Takes a list of the root context and the object's own labels. */}}
{{- define "tikv-cluster.monitoringLabels" -}}
{{- $root := first . }}
{{- $common := include "tikv-cluster.labels" $root | fromYaml }}
{{- merge dict (last . | default dict) ($root.Values.metrics.labels | default dict) $common | toYaml }}
{{- end }}

{{/* "localhost" counts as unset, and `global` may be missing: --reuse-values brings an older chart's defaults. */}}
{{- define "tikv-cluster.registry" -}}
{{- $own := .Values.cluster.registry }}
{{- ternary ((.Values.global).imageRegistry | default $own) $own (eq $own "localhost") }}
{{- end }}

{{- define "tikv-cluster.version" -}}
{{ .Values.cluster.version | default .Chart.AppVersion }}
{{- end }}

{{/* The stores' API version as tikv-ctl names it.  Older releases of Helm 3 cannot parse TOML. */}}
{{- define "tikv-cluster.apiVersion" -}}
{{- $config := "" }}
{{- range include "tikv-cluster.storeGroups" . | fromJsonArray }}{{ $config = print $config "\n" (.config | default "") }}{{ end }}
{{- if regexMatch `(?m)^[^#\n]*api-version["']?\s*=\s*2` $config }}v2
{{- else if regexMatch `(?m)^[^#\n]*enable-ttl["']?\s*=\s*true` $config }}v1ttl
{{- else }}v1
{{- end }}
{{- end }}

{{/* The secret with a client certificate; empty without TLS.  `tls: {}` counts as false in a condition. */}}
{{- define "tikv-cluster.clientSecret" -}}
{{- if kindIs "map" .Values.cluster.tls }}
{{- .Values.cluster.tls.secretName | default (printf "%s-client" (include "tikv-cluster.name" .)) }}
{{- end }}
{{- end }}

{{/* The secret for Prometheus.  The operator issues one with the role Monitor if it manages access control.  A list of allowed names may lack its name. */}}
{{- define "tikv-cluster.monitorSecret" -}}
{{- $cluster := .Values.cluster }}
{{- if and (kindIs "map" $cluster.tls) (not ($cluster.tls).secretName) ($cluster.access).mode (not (contains "cert-allowed-" (toJson $cluster))) }}
{{- printf "%s-monitor" (include "tikv-cluster.name" .) }}
{{- else }}
{{- include "tikv-cluster.clientSecret" . }}
{{- end }}
{{- end }}

{{/* Not empty if `helm uninstall` leaves the cluster running. */}}
{{- define "tikv-cluster.kept" -}}
{{- if ne (.Values.cluster.deletionPolicy | default "") "Delete" }}true{{ end }}
{{- end }}
