{{/*
The environment of a node. All pods share one template, so each selects its own files by $(LATCHKEY_NODE_ID).
Kubernetes expands only variables that are defined earlier in the list.
*/}}
{{- define "latchkey.environment" -}}
{{- /* Peer URLs say http with TLS too: the settings of a node choose the scheme. */ -}}
{{- $peers := list -}}
{{- range splitList " " (include "latchkey.pods" .) -}}
{{- $peers = append $peers (printf "%s=http://%s.%s:%v" . . (include "latchkey.podDomain" $) $.Values.ports.peer) -}}
{{- end -}}
{{- $initial := int (include "latchkey.initialMembers" .) -}}
- name: LATCHKEY_NODE_ID
  valueFrom:
    fieldRef:
      fieldPath: metadata.name
- name: LATCHKEY_CLUSTER_ID
  value: {{ get (include "latchkey.fixed" . | fromYaml) "latchkey/cluster-id" | quote }}
- name: LATCHKEY_PEERS
  value: {{ slice $peers 0 $initial | join "," | quote }}
{{- with slice $peers $initial }}
- name: LATCHKEY_JOINING_PEERS
  value: {{ join "," . | quote }}
{{- end }}
{{- range $listener, $port := .Values.ports }}
- name: LATCHKEY_{{ upper $listener }}_HOST
  value: {{ $.Values.listenAddress | quote }}
- name: LATCHKEY_{{ upper $listener }}_PORT
  value: {{ $port | quote }}
{{- if $.Values.tls.enabled }}
- name: LATCHKEY_{{ upper $listener }}_TLS_CERT_FILE
  value: /etc/latchkey/tls/$(LATCHKEY_NODE_ID)/tls.crt
- name: LATCHKEY_{{ upper $listener }}_TLS_KEY_FILE
  value: /etc/latchkey/tls/$(LATCHKEY_NODE_ID)/tls.key
{{- end }}
{{- end }}
{{- if .Values.tls.enabled }}
- name: LATCHKEY_PEER_TLS_CA_FILE
  value: /etc/latchkey/tls/$(LATCHKEY_NODE_ID)/ca.crt
{{- end }}
- name: LATCHKEY_STORAGE
  value: {{ .Values.storage.type }}
{{- if eq .Values.storage.type "postgres" }}
- name: LATCHKEY_DATABASE_URL_FILE
  value: /etc/latchkey/databases/$(LATCHKEY_NODE_ID)
{{- else }}
- name: LATCHKEY_DATA_DIR
  value: /var/lib/latchkey/store
{{- end }}
- name: LATCHKEY_PEER_SECRET_FILE
  value: /etc/latchkey/secrets/peer-secret
- name: LATCHKEY_ENCRYPTION_KEYS_FILE
  value: /etc/latchkey/secrets/encryption-keys
{{- if .Values.auth.enabled }}
- name: LATCHKEY_BOOTSTRAP_TOKEN_FILE
  value: /etc/latchkey/secrets/bootstrap-token
{{- else }}
- name: LATCHKEY_AUTH
  value: 'off'
{{- end }}
{{- if .Values.auth.trust }}
- name: LATCHKEY_TRUST_FILE
  value: /etc/latchkey/trust/trust.yaml
{{- end }}
- name: LATCHKEY_QUOTA_BYTES
  value: {{ mul .Values.quotaMiB 1048576 | quote }}
- name: NODE_OPTIONS
  value: --max-old-space-size={{ div (mul 3 (include "latchkey.memoryMiB" .)) 4 }}
{{- range $name, $value := .Values.settings }}
- name: LATCHKEY_{{ snakecase $name | upper }}
  {{- /* `quote` would print a large number with an exponent. */}}
  value: {{ ternary $value (toJson $value) (kindIs "string" $value) | quote }}
{{- end }}
{{- /* For `kubectl exec <pod> -- latchkey …`. */}}
- name: LATCHKEY_ENDPOINTS
  value: {{ include "latchkey.endpoints" . | quote }}
{{- if .Values.tls.enabled }}
- name: LATCHKEY_CA
  value: /etc/latchkey/tls/$(LATCHKEY_NODE_ID)/ca.crt
{{- end }}
{{- if .Values.auth.enabled }}
- name: LATCHKEY_TOKEN_FILE
  value: /etc/latchkey/secrets/bootstrap-token
{{- end }}
{{- end -}}
