apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "latchkey.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "latchkey.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  {{- if semverCompare ">=1.27.0-0" .Capabilities.KubeVersion.Version }}
  # Otherwise two broken pods block each other's eviction. The preStop hook keeps a node that is still needed.
  unhealthyPodEvictionPolicy: AlwaysAllow
  {{- end }}
  selector:
    matchLabels: {{- include "latchkey.selectorLabels" . | nindent 6 }}
