{{- if and .Values.podDisruptionBudget.enabled (gt (int .Values.replicas) 1) }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "tikv-operator.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "tikv-operator.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "tikv-operator.selector" . | nindent 6 }}
{{- end }}
