{{/* From the values to the TikvCluster's spec.  Each template here returns JSON. */}}

{{/*
What the API server has: `cluster` is the TikvCluster, if it exists, and `values` are those that this chart last gave it.
`connected` is false under `helm template`, where a lookup returns nothing instead of a list without items.
*/}}
{{- define "tikv-cluster.live" -}}
{{- $live := dict }}
{{- if .Capabilities.APIVersions.Has "tikv.org/v1alpha2" }}
{{- with lookup "tikv.org/v1alpha2" "TikvCluster" .Release.Namespace "" }}
{{- $_ := set $live "connected" true }}
{{- range .items }}
{{- if eq .metadata.name (include "tikv-cluster.name" $) }}
{{- $_ := set $live "cluster" . }}
{{- $_ := set $live "values" (dig "metadata" "annotations" "tikv.org/helm-values" "{}" . | fromJson) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- toJson $live }}
{{- end }}

{{/*
The groups of stores.  `--set cluster.tikv[1].replicas=5` replaces the whole list by [null, {replicas: 5}].  So a list
without names is laid over the groups of the running cluster, or of a default one.
*/}}
{{- define "tikv-cluster.storeGroups" -}}
{{- $live := include "tikv-cluster.live" . | fromJson }}
{{- $given := deepCopy (.Values.cluster.tikv | default list) }}
{{- $groups := list }}
{{- range $given }}{{ if (.).name }}{{ $groups = append $groups . }}{{ end }}{{ end }}
{{- if eq (len $groups) (len $given) }}
{{- /* Volumes do not shrink, so a size that drops out of the values stays in force for new stores. */}}
{{- range $group := $groups }}
{{- range (($live.values).cluster).tikv }}
{{- if and (eq .name $group.name) .storage (not $group.storage) }}{{ $_ := set $group "storage" .storage }}{{ end }}
{{- end }}
{{- end }}
{{- else if $groups }}
{{- fail "cluster.tikv: give every group a name, or none to change the cluster's groups by position" }}
{{- else }}
{{- $groups = (($live.cluster).spec).tikv | default (.Files.Get "files/groups.yaml" | fromYamlArray) }}
{{- range $i, $change := $given }}
{{- if ge $i (len $groups) }}
{{- fail (printf "cluster.tikv[%d] does not exist: to add a group, list all groups with their names" $i) }}
{{- end }}
{{- $_ := mergeOverwrite (index $groups $i) ($change | default dict) }}
{{- end }}
{{- end }}
{{- toJson $groups }}
{{- end }}

{{/*
The resources that the chart supplies, by group name ("pd" for PD).

Changing resources restarts pods, perhaps under a limit that is too small for their data.  So they are chosen
once, for a cluster that is known to be new, and upgrades read them back from an annotation.
*/}}
{{- define "tikv-cluster.defaultResources" -}}
{{- $live := include "tikv-cluster.live" . | fromJson }}
{{- $chosen := dict }}
{{- if $live.cluster }}
{{- $chosen = dig "metadata" "annotations" "tikv.org/default-resources" "{}" $live.cluster | fromJson }}
{{- else if $live.connected }}
{{- $defaults := .Files.Get "files/resources.yaml" | fromYaml }}
{{- $pd := set (deepCopy (.Values.cluster.pd | default dict)) "name" "pd" }}
{{- range $group := prepend (include "tikv-cluster.storeGroups" . | fromJsonArray) $pd }}
{{- /* A limit could contradict memory settings that the values make elsewhere. */}}
{{- if not (regexMatch "\"resources\"|memory-usage-limit|block-cache" (toJson $group)) }}
{{- $_ := set $chosen $group.name (ternary $defaults.pd $defaults.tikv (eq $group.name "pd")) }}
{{- end }}
{{- end }}
{{- end }}
{{- toJson $chosen }}
{{- end }}

{{- define "tikv-cluster.spec" -}}
{{- $spec := set (deepCopy .Values.cluster) "version" (include "tikv-cluster.version" .) }}
{{- $_ := set $spec "registry" (include "tikv-cluster.registry" .) }}
{{- with include "tikv-cluster.storeGroups" . | fromJsonArray }}{{ $_ := set $spec "tikv" . }}{{ end }}
{{- $defaults := include "tikv-cluster.defaultResources" . | fromJson }}
{{- range $group := prepend ($spec.tikv | default list) ($spec.pd | default dict) }}
{{- $resources := get $defaults ($group.name | default "pd") }}
{{- if and $resources (not (hasKey $group "resources")) }}
{{- $_ := set $group "resources" $resources }}
{{- end }}
{{- end }}
{{- toJson $spec }}
{{- end }}
