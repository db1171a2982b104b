apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "latchkey.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "latchkey.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "latchkey.selectorLabels" . | nindent 6 }}
