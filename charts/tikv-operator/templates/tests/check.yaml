apiVersion: v1
kind: Pod
metadata:
  name: {{ include "tikv-operator.name" . }}-check
  namespace: {{ .Release.Namespace }}
  {{- /* Under another name, so that the operator's service and disruption budget do not select it. */}}
  {{- $own := dict "app.kubernetes.io/name" (printf "%s-check" .Chart.Name) "app.kubernetes.io/component" "test" }}
  labels: {{- include "tikv-operator.labels" . | fromYaml | merge $own | toYaml | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation  # `helm test --logs` needs the finished pod.
spec:
  restartPolicy: Never
  serviceAccountName: {{ include "tikv-operator.account" . }}
  securityContext: {{- include "tikv-operator.podSecurity" . | nindent 4 }}
  {{- with .Values.imagePullSecrets }}
  imagePullSecrets: {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - name: check
      image: {{ include "tikv-operator.image" . }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      args:
        - check
        {{- with .Values.watchNamespaces }}
        - --namespaces={{ join "," . }}
        {{- end }}
      resources: {{- toYaml .Values.resources | nindent 8 }}
      securityContext: {{- include "tikv-operator.containerSecurity" . | nindent 8 }}
