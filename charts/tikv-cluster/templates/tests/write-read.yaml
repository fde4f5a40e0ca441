{{- define "tikv-cluster.try" -}}
image: {{ include "tikv-cluster.registry" . }}/tikv-ctl:{{ include "tikv-cluster.version" . }}
env:
  - {name: TIKV_CTL_PD, value: "{{ include "tikv-cluster.name" . }}-pd.{{ .Release.Namespace }}.svc:2379"}
  {{- if include "tikv-cluster.clientSecret" . }}
  - {name: TIKV_CTL_CACERT, value: /tls/ca.crt}
  - {name: TIKV_CTL_CERT, value: /tls/tls.crt}
  - {name: TIKV_CTL_KEY, value: /tls/tls.key}
volumeMounts: [{name: tls, mountPath: /tls, readOnly: true}]
  {{- end }}
{{- /* What a quota or a limit range accepts of PD, it accepts here. */}}
{{- with ((include "tikv-cluster.spec" . | fromJson).pd).resources }}
resources: {{ toJson . }}
{{- end }}
securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
{{- end }}
{{- $name := include "tikv-cluster.name" . }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-write-read
  namespace: {{ .Release.Namespace }}
  {{- $own := dict "app.kubernetes.io/component" "test" "tikv.org/client-of" $name }}
  labels: {{- include "tikv-cluster.labels" . | fromYaml | merge $own | toYaml | nindent 4 }}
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
