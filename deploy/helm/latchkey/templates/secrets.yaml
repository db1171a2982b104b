{{- if not .Values.existingSecret }}
{{- $name := include "latchkey.secretName" . }}
{{- $kept := lookup "v1" "Secret" .Release.Namespace $name | dig "data" dict }}
{{- if and (not $kept) (include "latchkey.installed" . | fromYaml) }}
{{- fail (printf "the Secret %s is missing, and new keys would not fit the installed cluster; restore it, or set existingSecret" $name) }}
{{- end }}
{{- $generated := dict
  "peer-secret" (randAlphaNum 48 | b64enc)
  "bootstrap-token" (randAlphaNum 48 | b64enc)
  "encryption-keys" (printf "k1:%s\n" (randBytes 32) | b64enc)
}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "latchkey.labels" . | nindent 4 }}
  annotations:
    # The stores outlive the release, and need these values.
    helm.sh/resource-policy: keep
type: Opaque
data: {{- merge $kept $generated | toYaml | nindent 2 }}
{{- end }}
