{{- define "latchkey.fullname" -}}
{{- .Values.fullnameOverride | default (ternary .Release.Name (printf "%s-latchkey" .Release.Name) (contains "latchkey" .Release.Name)) -}}
{{- end -}}

{{- define "latchkey.selectorLabels" -}}
app.kubernetes.io/name: latchkey
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* A version may have build metadata, such as 0.4.0+abc, which a label cannot. */}}
{{- define "latchkey.labelValue" -}}
{{ regexReplaceAll "[^A-Za-z0-9._-]" . "_" | trunc 63 | trimAll "._-" | quote }}
{{- end -}}

{{- define "latchkey.labels" -}}
{{ include "latchkey.selectorLabels" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
app.kubernetes.io/version: {{ include "latchkey.labelValue" .Chart.AppVersion }}
helm.sh/chart: {{ include "latchkey.labelValue" (printf "%s-%s" .Chart.Name .Chart.Version) }}
{{- end -}}

{{/* Pod names, which are also the node ids, separated by spaces. */}}
{{- define "latchkey.pods" -}}
{{- range $ordinal := until (int .Values.replicas) }}{{ if $ordinal }} {{ end }}{{ include "latchkey.fullname" $ }}-{{ $ordinal }}{{ end -}}
{{- end -}}

{{/* The DNS name of a pod is <pod>.<this>. */}}
{{- define "latchkey.podDomain" -}}
{{ include "latchkey.fullname" . }}-headless.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "latchkey.scheme" -}}
{{ ternary "https" "http" .Values.tls.enabled }}
{{- end -}}

{{- define "latchkey.endpoints" -}}
{{- range $ordinal, $pod := splitList " " (include "latchkey.pods" .) -}}
{{ if $ordinal }},{{ end }}{{ include "latchkey.scheme" $ }}://{{ $pod }}.{{ include "latchkey.podDomain" $ }}:{{ $.Values.ports.client }}
{{- end -}}
{{- end -}}

{{- define "latchkey.secretName" -}}
{{ .Values.existingSecret | default (printf "%s-secrets" (include "latchkey.fullname" .)) }}
{{- end -}}

{{/* Takes (list $ ordinal). */}}
{{- define "latchkey.tlsSecretName" -}}
{{- $root := first . -}}
{{- if $root.Values.tls.existingSecrets -}}
{{ index $root.Values.tls.existingSecrets (last .) }}
{{- else -}}
{{ include "latchkey.fullname" $root }}-{{ last . }}-tls
{{- end -}}
{{- end -}}

{{/* Annotations of the installed StatefulSet, as YAML. Empty before installation and in `helm template`. */}}
{{- define "latchkey.installed" -}}
{{ lookup "apps/v1" "StatefulSet" .Release.Namespace (include "latchkey.fullname" .) | dig "metadata" "annotations" dict | toYaml }}
{{- end -}}

{{/* Never more than `replicas`: a pod that was removed must join if it is added again. */}}
{{- define "latchkey.initialMembers" -}}
{{- $remembered := get (include "latchkey.installed" . | fromYaml) "latchkey/initial-members" -}}
{{ min .Values.replicas (.Values.initialMembers | default $remembered | default .Values.replicas) }}
{{- end -}}

{{/* What a store or its peers would refuse if it changed, as annotations. */}}
{{- define "latchkey.fixed" -}}
latchkey/cluster-id: {{ .Values.clusterId | default (include "latchkey.fullname" .) | quote }}
latchkey/storage-type: {{ .Values.storage.type }}
{{- end -}}

{{- define "latchkey.neededMemoryMiB" -}}
{{ max 1024 (mul 4 .Values.quotaMiB) }}
{{- end -}}

{{/* The memory limit. The schema allows only Mi and Gi. */}}
{{- define "latchkey.memoryMiB" -}}
{{- $given := dig "limits" "memory" "" .Values.resources | default (dig "requests" "memory" "" .Values.resources) -}}
{{- if $given -}}
{{ mulf (regexFind "^[0-9.]+" $given) (ternary 1024 1 (hasSuffix "Gi" $given)) | int64 }}
{{- else -}}
{{ include "latchkey.neededMemoryMiB" . }}
{{- end -}}
{{- end -}}
