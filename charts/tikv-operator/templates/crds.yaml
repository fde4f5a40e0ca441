{{- if .Values.crds.create }}
{{- range $path, $text := .Files.Glob "files/crds/*.yaml" }}
{{- $crd := fromYaml (toString $text) }}
{{- $labels := merge (fromYaml (include "tikv-operator.labels" $)) ($crd.metadata.labels | default dict) }}
{{- if eq $crd.spec.names.kind "TikvCluster" }}
{{- $spec := (first $crd.spec.versions).schema.openAPIV3Schema.properties.spec }}
{{- $_ := set $spec.properties.registry "default" (include "tikv-operator.registry" $) }}
{{- end }}
{{- $keep := dict "helm.sh/resource-policy" "keep" "kustomize.toolkit.fluxcd.io/prune" "disabled" }}
{{- $_ := set $keep "argocd.argoproj.io/sync-options" "Prune=false,Delete=false" }}
{{- $_ := set $crd.metadata "labels" $labels }}
{{- $_ := set $crd.metadata "annotations" (merge $keep ($crd.metadata.annotations | default dict)) }}
---
{{ toYaml $crd }}
{{- end }}
{{- end }}
