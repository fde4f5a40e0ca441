{{- define "tikv-cluster.labels" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/component: cluster
app.kubernetes.io/part-of: tikv
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- with .Values.commonLabels }}
{{ toYaml . }}
{{- end }}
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
{{- range .Values.cluster.tikv }}{{ $config = print $config "\n" (.config | default "") }}{{ end }}
{{- if regexMatch `(?m)^[^#\n]*api-version["']?\s*=\s*2` $config }}v2
{{- else if regexMatch `(?m)^[^#\n]*enable-ttl["']?\s*=\s*true` $config }}v1ttl
{{- else }}v1
{{- end }}
{{- end }}

{{/* The secret with a client certificate; empty without TLS.  `tls: {}` counts as false in a condition. */}}
{{- define "tikv-cluster.clientSecret" -}}
{{- if kindIs "map" .Values.cluster.tls }}
{{- .Values.cluster.tls.secretName | default (printf "%s-client" .Release.Name) }}
{{- end }}
{{- end }}

{{/*
The resources that the chart supplies, as JSON by group name ("pd" for PD).

Changing resources restarts pods, perhaps under a limit that is too small for their data.  So they are chosen
once, for a cluster that is known to be new, and upgrades read them back from an annotation.  Listing clusters
tells the two empty cases apart: an API server returns a list without items, and `helm template` returns nothing.
*/}}
{{- define "tikv-cluster.defaultResources" -}}
{{- $chosen := dict }}
{{- $listed := dict }}
{{- if .Capabilities.APIVersions.Has "tikv.org/v1alpha2" }}
{{- $listed = lookup "tikv.org/v1alpha2" "TikvCluster" .Release.Namespace "" }}
{{- end }}
{{- if $listed }}
{{- $defaults := .Files.Get "files/resources.yaml" | fromYaml }}
{{- range $group := include "tikv-cluster.groups" . | fromJsonArray }}
{{- /* A limit could contradict memory settings that the values make elsewhere. */}}
{{- if not (regexMatch "\"resources\"|memory-usage-limit|block-cache" (toJson $group)) }}
{{- $_ := set $chosen $group.name (ternary $defaults.pd $defaults.tikv (eq $group.name "pd")) }}
{{- end }}
{{- end }}
{{- range $listed.items }}
{{- if eq .metadata.name $.Release.Name }}
{{- $chosen = dig "metadata" "annotations" "tikv.org/default-resources" "{}" . | fromJson }}
{{- end }}
{{- end }}
{{- end }}
{{- toJson $chosen }}
{{- end }}

{{/* PD and the groups of stores, as one JSON list. */}}
{{- define "tikv-cluster.groups" -}}
{{- $pd := set (deepCopy (.Values.cluster.pd | default dict)) "name" "pd" }}
{{- prepend (.Values.cluster.tikv | default list) $pd | toJson }}
{{- end }}
