{{- if .Values.deletionGuard.enabled }}
{{- $name := printf "%s-deletion" (include "tikv-operator.name" .) }}
# A finalizer alone would come too late: a deletion cannot be undone, and Kubernetes deletes the pods
# first when a namespace is deleted or with --cascade=foreground.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "tikv-operator.labels" . | nindent 4 }}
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
  labels: {{- include "tikv-operator.labels" . | nindent 4 }}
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
---
# The deletion of a claim cannot be undone either: its volume goes as soon as the pod restarts.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-of-claims
  labels: {{- include "tikv-operator.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore  # Without the definition of TikvClusters, claims can still be deleted.
  paramKind: {apiVersion: tikv.org/v1alpha2, kind: TikvCluster}
  matchConstraints:
    objectSelector:
      matchLabels: {app.kubernetes.io/managed-by: tikv-operator}
    resourceRules:
      - {apiGroups: [""], apiVersions: ["*"], resources: [persistentvolumeclaims], operations: [DELETE]}
  variables:
    - name: guarded
      expression: >-
        oldObject.metadata.labels[?'tikv.org/cluster'].orValue('') == params.metadata.name &&
        params.?status.?clusterID.orValue('') != '' && params.spec.deletionPolicy != 'Delete'
    - name: exempt
      expression: >-
        request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:{{ include "tikv-operator.account" . }}' ||
        oldObject.?status.?phase.orValue('') != 'Bound' ||
        oldObject.metadata.?annotations[?'tikv.org/retired'].hasValue() ||
        oldObject.metadata.?annotations[?'tikv.org/allow-deletion'].orValue('') == 'true'
  validations:
    - expression: "!variables.guarded || variables.exempt"
      messageExpression: >-
        'this claim holds data of TikvCluster ' + params.metadata.name +
        ': remove its instance with `kubectl tikv decommission`, or, to give up the data, first run `kubectl annotate -n ' +
        oldObject.metadata.namespace + ' pvc/' + oldObject.metadata.name + ' tikv.org/allow-deletion=true`'
      reason: Forbidden
---
# Deleting a CRD deletes its objects without asking any policy.  This one cannot look for clusters first, because a
# request without a namespace gets no parameters from namespaces.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-of-crds
  labels: {{- include "tikv-operator.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [apiextensions.k8s.io], apiVersions: ["*"], resources: [customresourcedefinitions], operations: [DELETE]}
  matchConditions:
    - {name: ours, expression: oldObject.spec.group == 'tikv.org'}
  validations:
    - expression: oldObject.metadata.?annotations[?'tikv.org/allow-deletion'].orValue('') == 'true'
      messageExpression: >-
        'this would delete every ' + oldObject.spec.names.kind + ': once `kubectl get tikv -A` shows nothing, uninstall ' +
        'the operator or run `kubectl annotate crd/' + oldObject.metadata.name + ' tikv.org/allow-deletion=true`'
      reason: Forbidden
{{- range $suffix, $perCluster := dict "" false "-of-namespaces" true "-of-claims" true "-of-crds" false }}
{{- $policy := print $name $suffix }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $policy }}
  labels: {{- include "tikv-operator.labels" $ | nindent 4 }}
spec:
  policyName: {{ $policy }}
  validationActions: [Deny]
  {{- if $perCluster }}
  paramRef: {selector: {}, parameterNotFoundAction: Allow}  # All clusters in the namespace.
  {{- end }}
  {{- with $.Values.watchNamespaces }}
  matchResources:
    namespaceSelector:
      matchExpressions: [{key: kubernetes.io/metadata.name, operator: In, values: {{ toJson . }}}]
  {{- end }}
{{- end }}
{{- end }}
