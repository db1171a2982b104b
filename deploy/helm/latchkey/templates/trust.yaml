{{- with .Values.auth.trust }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "latchkey.fullname" $ }}-trust
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "latchkey.labels" $ | nindent 4 }}
data:
  {{- /* JSON is YAML too, and `toYaml` would print a large number with an exponent. */}}
  trust.yaml: {{ toJson . | quote }}
{{- end }}
