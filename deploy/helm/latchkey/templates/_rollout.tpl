{{/* Empty for false. `dig`: an upgrade with --reuse-values may not have this value. */}}
{{- define "latchkey.isAutomatic" -}}
{{ if dig "automatic" true (.Values.rollout | default dict) }}true{{ end }}
{{- end -}}

{{/* Without the preStop hook, a rolling update could take the majority. */}}
{{- define "latchkey.requireHook" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "latchkey.fullname" .) -}}
{{- if and .spec.replicas (not (hasKey (first .spec.template.spec.containers) "lifecycle")) -}}
{{- fail (printf "the pods of a chart before 0.4 cannot be replaced one by one; take a backup, run 'kubectl scale statefulset/%s --replicas=0', and upgrade again" .metadata.name) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "latchkey.preStop" -}}
{{- $arguments := dict "statefulSet" (include "latchkey.fullname" .) "namespace" .Release.Namespace "logFile" "/proc/1/fd/1" -}}
{{- $_ := set $arguments "endpoints" (include "latchkey.endpoints" . | splitList ",") -}}
{{- $_ := set $arguments "accountDirectory" "/etc/latchkey/account" -}}
exec:
  command:
    - node
    - --input-type=module
    - --eval
    - | {{- .Files.Get "files/pre-stop.mjs" | nindent 6 }}
    - {{ toJson $arguments | quote }}
{{- end -}}
