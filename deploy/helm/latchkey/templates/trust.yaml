{{- with .Values.auth.trust }}
{{- range $index, $rule := . }}
{{- /* Helm has already changed a number such as 012345. A digit outside JSON's strings is one; a schema could not say what to do. */}}
{{- if regexMatch `\d` (regexReplaceAll `"(\\.|[^"\\])*"` (toJson $rule) "") }}
{{- fail (printf "auth.trust[%d] (%v) has a number, which Helm may have changed; put it in quotes, such as '012345', or use --set-string" $index $rule.name) }}
{{- end }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "latchkey.fullname" $ }}-trust
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "latchkey.labels" $ | nindent 4 }}
data:
  {{- /* JSON is YAML too, and quotes every text. */}}
  trust.yaml: {{ toJson . | quote }}
{{- end }}
