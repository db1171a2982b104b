{{/* The rules that values.schema.json cannot express, or cannot explain. */}}
{{- define "latchkey.validate" -}}
{{- $name := include "latchkey.fullname" . -}}
{{- $replicas := int .Values.replicas -}}

{{- if not .Values.image.repository -}}
{{- fail "image.repository is required: build the repository's Dockerfile, and push the image where your cluster can pull it" -}}
{{- end -}}

{{/* A pod's revision label adds 11 characters to the name, and may have 63. */}}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,50}[a-z0-9])?$" $name) -}}
{{- fail (printf "the name %q must start with a letter and have at most 52 lower-case letters, digits or dashes; set fullnameOverride" $name) -}}
{{- end -}}

{{- if gt (int .Values.initialMembers) $replicas -}}
{{- fail (printf "initialMembers (%v) must not exceed replicas (%d)" .Values.initialMembers $replicas) -}}
{{- end -}}

{{- if eq .Values.storage.type "postgres" -}}
{{- $count := len .Values.storage.postgres.existingSecrets -}}
{{- if lt $count $replicas -}}
{{- fail (printf "storage.postgres.existingSecrets names %d Secrets for %d nodes: each node needs its own database, or set storage.type=embedded" $count $replicas) -}}
{{- end -}}
{{- end -}}

{{- if and .Values.tls.enabled .Values.tls.existingSecrets (lt (len .Values.tls.existingSecrets) $replicas) -}}
{{- fail (printf "tls.existingSecrets names %d Secrets for %d nodes: each node needs its own certificate" (len .Values.tls.existingSecrets) $replicas) -}}
{{- end -}}

{{- if eq (int .Values.ports.client) (int .Values.ports.peer) -}}
{{- fail "ports.client and ports.peer must differ" -}}
{{- end -}}

{{- $needed := include "latchkey.neededMemoryMiB" . -}}
{{- if lt (int (include "latchkey.memoryMiB" .)) (int $needed) -}}
{{- fail (printf "the memory in resources must be at least %sMi: four times quotaMiB, and at least 1Gi" $needed) -}}
{{- end -}}

{{- $installed := include "latchkey.installed" . | fromYaml -}}
{{- range $annotation, $value := include "latchkey.fixed" . | fromYaml -}}
{{- $before := get $installed $annotation -}}
{{- if and $before (ne $before $value) -}}
{{- fail (printf "the %s cannot change from %q to %q; restore a backup into a new release instead" (base $annotation | replace "-" " ") $before $value) -}}
{{- end -}}
{{- end -}}
{{- end -}}
