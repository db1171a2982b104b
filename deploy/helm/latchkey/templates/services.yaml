apiVersion: v1
kind: Service
metadata:
  name: {{ include "latchkey.fullname" . }}-headless
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "latchkey.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # Nodes become ready only after they have found each other.
  publishNotReadyAddresses: true
  selector: {{- include "latchkey.selectorLabels" . | nindent 4 }}
  ports:
    - { name: client, port: {{ .Values.ports.client }}, targetPort: client }
    - { name: peer, port: {{ .Values.ports.peer }}, targetPort: peer }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "latchkey.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "latchkey.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  # Socket.IO's polling transport must stay on one node.
  sessionAffinity: ClientIP
  selector: {{- include "latchkey.selectorLabels" . | nindent 4 }}
  ports:
    - { name: client, port: {{ .Values.ports.client }}, targetPort: client }
