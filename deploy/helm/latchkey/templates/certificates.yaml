{{- if and .Values.tls.enabled (not .Values.tls.existingSecrets) }}
{{- $name := include "latchkey.fullname" . }}
{{- $namespace := .Release.Namespace }}
{{- $ca := dict }}
{{- with lookup "v1" "Secret" $namespace (printf "%s-ca" $name) }}
{{- $ca = buildCustomCert (get .data "tls.crt") (get .data "tls.key") }}
{{- else }}
{{- if lookup "v1" "Secret" $namespace (printf "%s-0-tls" $name) }}
{{- fail (printf "the Secret %s-ca is missing, and clients would not trust a new CA; restore it, or delete the Secret %s-0-tls too" $name $name) }}
{{- end }}
{{- /* Even an empty list is found, unless Helm cannot ask the cluster. */}}
{{- if not (lookup "v1" "Secret" $namespace "") }}
{{- fail "without access to the cluster, as in helm template or Argo CD, each render would make a new CA, which clients and running nodes do not trust; set tls.existingSecrets, or pass --dry-run=server" }}
{{- end }}
{{- $ca = genCA (printf "%s CA" $name) 3650 }}
{{- end }}
# No pod mounts this Secret.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-ca
  namespace: {{ quote $namespace }}
  labels: {{- include "latchkey.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
type: kubernetes.io/tls
data:
  tls.crt: {{ b64enc $ca.Cert }}
  tls.key: {{ b64enc $ca.Key }}
{{- range $ordinal, $pod := splitList " " (include "latchkey.pods" .) }}
{{- /* Peers check only the first name. The last is for `kubectl port-forward`. */}}
{{- $names := list (printf "%s.peer.latchkey.internal" $pod) }}
{{- range list (printf "%s.%s-headless" $pod $name) $name }}
{{- $service := printf "%s.%s.svc" . $namespace }}
{{- $names = concat $names (list . (printf "%s.%s" . $namespace) $service (printf "%s.%s" $service $.Values.clusterDomain)) }}
{{- end }}
{{- $names = concat $names $.Values.tls.extraDnsNames (list "localhost") }}
{{- $addresses := concat (list "127.0.0.1" "::1") $.Values.tls.extraIpAddresses }}
{{- $certificate := genSignedCert $pod $addresses $names (int $.Values.tls.validityDays) $ca }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "latchkey.tlsSecretName" (list $ $ordinal) }}
  namespace: {{ quote $namespace }}
  labels: {{- include "latchkey.labels" $ | nindent 4 }}
type: kubernetes.io/tls
data:
  tls.crt: {{ b64enc $certificate.Cert }}
  tls.key: {{ b64enc $certificate.Key }}
  ca.crt: {{ b64enc $ca.Cert }}
{{- end }}
{{- end }}
