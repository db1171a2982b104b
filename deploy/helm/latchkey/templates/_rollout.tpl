{{/* Empty for false. `dig`: an upgrade with --reuse-values may not have this value. */}}
{{- define "latchkey.isAutomatic" -}}
{{ if dig "automatic" true (.Values.rollout | default dict) }}true{{ end }}
{{- end -}}

{{/*
Not empty if a rolling update could take the majority: the installed pods have no preStop hook, as before the chart 0.4.0, and only some are ready.
The annotation remembers it, because the template gets the hook before the pods do.
*/}}
{{- define "latchkey.isUnguarded" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "latchkey.fullname" .) -}}
{{- $hasHook := hasKey (first .spec.template.spec.containers) "lifecycle" -}}
{{- $isRemembered := dig "metadata" "annotations" "latchkey/unguarded" "" . -}}
{{- $ready := dig "status" "readyReplicas" 0 . | int -}}
{{- $replicas := int .spec.replicas -}}
{{- $isDegraded := and (lt $ready $replicas) (gt (mul 2 $ready) $replicas) -}}
{{- if and (include "latchkey.isAutomatic" $) (or (not $hasHook) $isRemembered) $isDegraded }}true{{ end -}}
{{- end -}}
{{- end -}}

{{/*
Not empty while pods without the hook may remain, and nothing else spaces their replacement: before 1.34, a Parallel update ignores minReadySeconds.
*/}}
{{- define "latchkey.delaysReadiness" -}}
{{- if semverCompare "<1.34.0-0" .Capabilities.KubeVersion.Version -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "latchkey.fullname" .) -}}
{{- $container := first .spec.template.spec.containers -}}
{{- $isUnfinished := lt (dig "status" "updatedReplicas" 0 . | int) (int .spec.replicas) -}}
{{- $wasHookless := or (dig "readinessProbe" "initialDelaySeconds" 0 $container) (dig "metadata" "annotations" "latchkey/unguarded" "" .) -}}
{{- if or (not (hasKey $container "lifecycle")) (and $wasHookless $isUnfinished) }}true{{ end -}}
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
