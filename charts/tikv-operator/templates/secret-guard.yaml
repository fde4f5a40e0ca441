{{- if .Values.deletionGuard.enabled }}
{{- $name := printf "%s-secrets" (include "tikv-operator.name" .) }}
# A master key is worth all of a cluster's volumes, and its CA all of its clients' certificates.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "tikv-operator.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore  # Without the definition of TikvClusters, secrets can still be changed.
  paramKind: {apiVersion: tikv.org/v1alpha2, kind: TikvCluster}
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: ["*"], resources: [secrets], operations: [DELETE, UPDATE]}
  matchConditions:
    - name: guarded
      expression: >-
        oldObject.metadata.name in params.?status.?guardedSecrets.orValue([]) &&
        oldObject.metadata.?annotations[?'tikv.org/allow-deletion'].orValue('') != 'true'
  validations:
    - expression: request.operation != 'DELETE' || params.spec.deletionPolicy == 'Delete'
      messageExpression: >-
        'TikvCluster ' + params.metadata.name + ' needs this secret: to delete it anyway, first run `kubectl annotate -n ' +
        oldObject.metadata.namespace + ' secret/' + oldObject.metadata.name + ' tikv.org/allow-deletion=true`'
      reason: Forbidden
    - expression: request.operation != 'UPDATE' || object.?data[?'key'] == oldObject.?data[?'key']
      messageExpression: >-
        'the volumes or backups of TikvCluster ' + params.metadata.name +
        ' are encrypted with this key: to rotate it, create another secret, and name this one as spec.encryption.previousSecretName' +
        ' or spec.backup.previousEncryptionSecretName'
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels: {{- include "tikv-operator.labels" . | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
  paramRef: {selector: {}, parameterNotFoundAction: Allow}  # All clusters in the namespace.
  {{- with .Values.watchNamespaces }}
  matchResources:
    namespaceSelector:
      matchExpressions: [{key: kubernetes.io/metadata.name, operator: In, values: {{ toJson . }}}]
  {{- end }}
{{- end }}
