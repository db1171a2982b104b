{{- $name := include "latchkey.secretName" . }}
{{- if not (or .Values.existingSecret (lookup "v1" "Secret" .Release.Namespace $name)) }}
{{- if include "latchkey.installed" . | fromYaml }}
{{- fail (printf "the Secret %s is missing, and new keys would not fit the installed cluster; restore it, or set existingSecret" $name) }}
{{- end }}
{{- /* Even an empty list is found, unless Helm cannot ask the cluster. New keys could then replace the only copy of the old. */}}
{{- if not (lookup "v1" "Secret" .Release.Namespace "") }}
# Without access to the cluster, the chart generates no keys. The pods wait for the Secret {{ $name }}:
# create it with peer-secret, bootstrap-token and encryption-keys, or set existingSecret.
{{- else }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "latchkey.labels" . | nindent 4 }}
  annotations:
    # A hook is no part of the release, so neither a rollback nor an uninstall can lose an encryption key.
    helm.sh/hook: pre-install,pre-upgrade
type: Opaque
data:
  peer-secret: {{ randAlphaNum 48 | b64enc }}
  bootstrap-token: {{ randAlphaNum 48 | b64enc }}
  encryption-keys: {{ printf "k1:%s\n" (randBytes 32) | b64enc }}
{{- end }}
{{- end }}
