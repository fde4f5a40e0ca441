{{/*
A CEL expression: the schema `new` has every field of the schema `old`, `depth` levels down.  An array stands for its
items.  CEL has no recursion and no local variables, so this template recurses, and `[VALUE].all(NAME, ...)` names a value.
*/}}
{{- define "tikv-operator.keepsFields" -}}
{{- $old := print "old" .depth }}{{ $new := print "new" .depth }}{{ $field := print "field" .depth -}}
[{{ .old }}.?items.orValue({{ .old }}).?properties.orValue({})].all({{ $old }},
[{{ .new }}.?items.orValue({{ .new }}).?properties.orValue({})].all({{ $new }},
{{ $old }}.all({{ $field }}, {{ $field }} in {{ $new }}
{{- if gt .depth 1 }} &&
{{- $next := dict "old" (printf "%s[%s]" $old $field) "new" (printf "%s[%s]" $new $field) "depth" (sub .depth 1) }}
{{ include "tikv-operator.keepsFields" $next }}
{{- end }})))
{{- end }}

{{/*
As a hook, the policy stays with the CRDs when the release goes back to an older chart or is uninstalled.  This template
and the next two take a dict of the root context, the hook's events, and whether it is the interim policy.
*/}}
{{- define "tikv-operator.fieldGuardMetadata" -}}
name: tikv-crds{{ if .interim }}-interim{{ end }}
labels: {{- include "tikv-operator.labels" .root | nindent 2 }}
annotations:
  helm.sh/hook: {{ .events }}
  helm.sh/hook-weight: {{ if .interim }}"-1"{{ else }}"0"{{ end }}
  helm.sh/hook-delete-policy: before-hook-creation{{ if .interim }},hook-succeeded{{ end }}
{{- end }}

{{/* Also takes undoTo, a chart whose CRDs are let through. */}}
{{- define "tikv-operator.fieldGuard" -}}
# When a CRD loses a field, the API server erases it from each object at the next write.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {{- include "tikv-operator.fieldGuardMetadata" . | nindent 2 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [apiextensions.k8s.io], apiVersions: [v1], resources: [customresourcedefinitions], operations: [UPDATE]}
  matchConditions:
    - {name: ours, expression: oldObject.spec.group == 'tikv.org'}
    {{- with .undoTo }}
    - name: not-undoing-the-upgrade
      expression: {{ printf "object.metadata.?labels[?'helm.sh/chart'].orValue('') != %q" . | quote }}
    {{- end }}
  validations:
    - expression: |-
        dyn(oldObject).spec.versions.all(old, dyn(object).spec.versions.all(new, old.name != new.name ||
        {{- $roots := dict "old" "old.schema.openAPIV3Schema" "new" "new.schema.openAPIV3Schema" "depth" 6 }}
        {{- include "tikv-operator.keepsFields" $roots | nindent 8 }}))
      message: >-
        an older CRD would erase fields of running clusters, so the newer one stays. To go back to an older operator,
        run `helm upgrade` with its chart and `--set crds.create=false`; see "Rolling back with Helm" in docs/operate/upgrading.md
      reason: Forbidden
{{- end }}

{{- define "tikv-operator.fieldGuardBinding" -}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {{- include "tikv-operator.fieldGuardMetadata" . | nindent 2 }}
spec:
  policyName: {{ get (include "tikv-operator.fieldGuardMetadata" . | fromYaml) "name" }}
  validationActions: [Deny]
{{- end }}

{{- if and .Values.deletionGuard.enabled .Values.crds.create }}
{{- $guard := dict "root" . "events" "post-install,post-upgrade,post-rollback" }}
{{ include "tikv-operator.fieldGuard" $guard }}
---
{{ include "tikv-operator.fieldGuardBinding" $guard }}

{{- /*
Helm replaces a hook by deleting and creating it.  If the API server loaded its policies in between, the CRDs would be
unguarded until its next load, a second later.  So a copy is created first and deleted last.
*/}}
{{- $interim := dict "root" . "events" $guard.events "interim" true }}

{{- /* Until an upgrade has succeeded, the CRDs may return to the chart that it started from, as --atomic needs. */}}
{{- if lookup "admissionregistration.k8s.io/v1" "ValidatingAdmissionPolicy" "" "tikv-crds" }}
{{- $crd := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "tikvclusters.tikv.org" }}
{{- $installed := dig "metadata" "labels" "helm.sh/chart" "" $crd }}
{{- if and $installed (ne $installed (get (include "tikv-operator.labels" . | fromYaml) "helm.sh/chart")) }}
{{- $_ := set $interim "events" (print "pre-upgrade," $guard.events) }}
---
{{ include "tikv-operator.fieldGuard" (dict "root" . "events" "pre-upgrade" "undoTo" $installed) }}
{{- end }}
{{- end }}
---
{{ include "tikv-operator.fieldGuard" $interim }}
---
{{ include "tikv-operator.fieldGuardBinding" $interim }}
{{- end }}
