{{- if .Values.deletionGuard.enabled }}
{{- $name := printf "%s-deletion" (include "operator.name" .) }}
# A finalizer alone would come too late: a deletion cannot be undone, and Kubernetes deletes the pods
# first when a namespace is deleted or with --cascade=foreground.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "operator.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [tikv.org], apiVersions: ["*"], resources: [tikvclusters], operations: [DELETE]}
  validations:
    - expression: oldObject.?status.?clusterID.orValue('') == '' || oldObject.spec.deletionPolicy == 'Delete'
      message: 'the cluster has data: set spec.deletionPolicy to "Delete" first'
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-of-namespaces
  labels: {{- include "operator.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore  # Without the definition of TikvClusters, namespaces can still be deleted.
  paramKind: {apiVersion: tikv.org/v1alpha2, kind: TikvCluster}
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: ["*"], resources: [namespaces], operations: [DELETE]}
  validations:
    - expression: params.?status.?clusterID.orValue('') == '' || params.spec.deletionPolicy == 'Delete'
      messageExpression: >-
        'TikvCluster ' + params.metadata.name + ' has data: set its spec.deletionPolicy to "Delete" first'
      reason: Forbidden
{{- range $policy := list $name (printf "%s-of-namespaces" $name) }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $policy }}
  labels: {{- include "operator.labels" $ | nindent 4 }}
spec:
  policyName: {{ $policy }}
  validationActions: [Deny]
  {{- if ne $policy $name }}
  paramRef: {selector: {}, parameterNotFoundAction: Allow}  # All clusters in the namespace.
  {{- end }}
  {{- with $.Values.watchNamespaces }}
  matchResources:
    namespaceSelector:
      matchExpressions: [{key: kubernetes.io/metadata.name, operator: In, values: {{ toJson . }}}]
  {{- end }}
{{- end }}
{{- end }}
