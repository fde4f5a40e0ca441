{{- $name := include "tikv-operator.name" . }}
{{- $labels := include "tikv-operator.labels" . }}
{{- $kinds := list "tikvclusters" "pdgroups" "tikvgroups" "pdmembers" "tikvstores" "tikvbackups" "tikvbackupschedules" "tikvtenants" }}
{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "tikv-operator.account" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- $labels | nindent 4 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
{{- if .Values.rbac.create }}
{{- $subject := dict "kind" "ServiceAccount" "name" (include "tikv-operator.account" .) "namespace" .Release.Namespace }}
{{- $subjects := list $subject | toYaml }}
---
# Leader election.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-lease
  namespace: {{ .Release.Namespace }}
  labels: {{- $labels | nindent 4 }}
rules:
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [tikv-operator], verbs: [get, update, patch]}
  - {apiGroups: [""], resources: [events], verbs: [create, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-lease
  namespace: {{ .Release.Namespace }}
  labels: {{- $labels | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-lease}
subjects: {{- $subjects | nindent 2 }}
{{- if not .Values.watchNamespaces }}
---
# Topology labels of nodes, whether they are cordoned, and which volumes are tied to them.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-topology
  labels: {{- $labels | nindent 4 }}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get, list, watch]}
  - {apiGroups: [""], resources: [persistentvolumes], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $name }}-topology
  labels: {{- $labels | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $name }}-topology}
subjects: {{- $subjects | nindent 2 }}
{{- end }}
{{- $scopes := .Values.watchNamespaces | default (list "") }}
{{- range $scopes }}
{{- $kind := ternary "Role" "ClusterRole" (ne . "") }}
---
# Clusters and the resources that they own.
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata:
  name: {{ $name }}
  {{- with . }}
  namespace: {{ . }}
  {{- end }}
  labels: {{- $labels | nindent 4 }}
rules:
  - apiGroups: [tikv.org]
    resources: {{ $kinds | toJson }}
    verbs: [get, list, watch, create, update, patch, delete]
  - apiGroups: [tikv.org]
    resources: [{{ range $i, $kind := $kinds }}{{ if $i }}, {{ end }}{{ $kind }}/status, {{ $kind }}/finalizers{{ end }}]
    verbs: [get, update, patch]
  - apiGroups: [""]
    resources: [pods, configmaps, services, persistentvolumeclaims]
    verbs: [get, list, watch, create, update, patch, delete]
  - {apiGroups: [""], resources: [pods/eviction], verbs: [create]}
  # The progress of backups, restores and recoveries.
  - {apiGroups: [""], resources: [pods/log], verbs: [get]}
  # The secrets that clusters name, the certificates that the operator issues, and its copy of TiDB's password.
  - {apiGroups: [""], resources: [secrets], verbs: [get, create, patch, delete]}
  # Whether those that pods name exist.
  - {apiGroups: [""], resources: [serviceaccounts], verbs: [get]}
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, list, watch, create, update, patch, delete]
  - {apiGroups: ["", events.k8s.io], resources: [events], verbs: [create, patch]}
  # For `kubectl-tikv status` in the operator's pod.
  - {apiGroups: [""], resources: [events], verbs: [list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata:
  name: {{ $name }}
  {{- with . }}
  namespace: {{ . }}
  {{- end }}
  labels: {{- $labels | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: {{ $kind }}, name: {{ $name }}}
subjects: {{- $subjects | nindent 2 }}
{{- end }}
{{- if .Values.rbac.aggregate }}
{{- range $role, $verbs := dict "edit" (list "get" "list" "watch" "create" "update" "patch" "delete") "view" (list "get" "list" "watch") }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-{{ $role }}
  labels:
    {{- $labels | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-{{ $role }}: "true"
    {{- if eq $role "edit" }}
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
    {{- end }}
rules:
  - apiGroups: [tikv.org]
    resources: [{{ range $kinds }}{{ . }}, {{ . }}/scale, {{ end }}tikvclusters/status]
    verbs: {{ $verbs | toJson }}
{{- end }}
{{- end }}
{{- end }}
