{{- define "tikv-cluster.try" -}}
image: {{ include "tikv-cluster.registry" . }}/tikv-ctl:{{ include "tikv-cluster.version" . }}
env:
  - {name: TIKV_CTL_PD, value: "{{ .Release.Name }}-pd.{{ .Release.Namespace }}.svc:2379"}
  {{- if include "tikv-cluster.clientSecret" . }}
  - {name: TIKV_CTL_CACERT, value: /tls/ca.crt}
  - {name: TIKV_CTL_CERT, value: /tls/tls.crt}
  - {name: TIKV_CTL_KEY, value: /tls/tls.key}
volumeMounts: [{name: tls, mountPath: /tls, readOnly: true}]
  {{- end }}
securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
{{- end }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ .Release.Name }}-write-read
  namespace: {{ .Release.Namespace }}
  labels: {{- include "tikv-cluster.labels" . | nindent 4 | replace "component: cluster" "component: test" }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation  # `helm test --logs` needs the finished pod.
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  securityContext:
    runAsNonRoot: true
    {{- if not .Values.cluster.arbitraryUID }}
    runAsUser: 65532
    {{- end }}
    seccompProfile: {type: RuntimeDefault}
  {{- with .Values.cluster.imagePullSecrets }}
  imagePullSecrets: {{- toYaml . | nindent 4 }}
  {{- end }}
  # Every API version takes raw keys, and a deleted one does not hinder backups of transactional data.
  initContainers:
    - name: write
      args: [--api-version={{ include "tikv-cluster.apiVersion" . }}, raw, put, helm-test, works]
      {{- include "tikv-cluster.try" . | nindent 6 }}
    - name: read
      args: [--api-version={{ include "tikv-cluster.apiVersion" . }}, raw, get, helm-test]
      {{- include "tikv-cluster.try" . | nindent 6 }}
  containers:
    - name: delete
      args: [--api-version={{ include "tikv-cluster.apiVersion" . }}, raw, delete, helm-test]
      {{- include "tikv-cluster.try" . | nindent 6 }}
  {{- with include "tikv-cluster.clientSecret" . }}
  volumes: [{name: tls, secret: {secretName: {{ . }}}}]
  {{- end }}
