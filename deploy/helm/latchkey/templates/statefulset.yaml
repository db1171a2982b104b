{{- include "latchkey.validate" . -}}
{{- $name := include "latchkey.fullname" . -}}
{{- $pods := splitList " " (include "latchkey.pods" .) -}}
{{- $initial := include "latchkey.initialMembers" . -}}
{{- $isPostgres := eq .Values.storage.type "postgres" -}}
{{- $memory := dict "memory" (printf "%sMi" (include "latchkey.memoryMiB" .)) -}}
{{- $selector := dict "matchLabels" (include "latchkey.selectorLabels" . | fromYaml) -}}
{{- $scheme := include "latchkey.scheme" . | upper -}}
{{- $isAutomatic := include "latchkey.isAutomatic" . -}}
{{- $readsOwnIssuer := contains "/etc/latchkey/kubernetes/" (toJson .Values.auth.trust) -}}
{{- include "latchkey.requireHook" . -}}
{{- $mayShare := ternary (dict "latchkey/anti-affinity" "preferred") dict (eq .Values.antiAffinity "preferred") -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "latchkey.labels" . | nindent 4 }}
  annotations:
    latchkey/initial-members: {{ quote $initial }}
    {{- include "latchkey.fixed" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-headless
  replicas: {{ .Values.replicas }}
  # No pod is ready without the others, so they must start together.
  podManagementPolicy: Parallel
  updateStrategy:
    {{- if $isAutomatic }}
    # It deletes a pod even while another is down. The preStop hook keeps that pod running for as long as it is needed.
    type: RollingUpdate
    rollingUpdate:
      # Stated, so that a pod that is deleted out of turn also gets the new template.
      partition: 0
    {{- else }}
    type: OnDelete
    {{- end }}
  # From Kubernetes 1.34, spreads the replacements, so that clients' DNS caches never hold the old addresses of all pods.
  minReadySeconds: 15
  selector: {{- toYaml $selector | nindent 4 }}
  template:
    metadata:
      labels: {{- merge (dict) $selector.matchLabels $mayShare .Values.podLabels | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds | default 3600 | int }}
      automountServiceAccountToken: false
      # Their variables would start with LATCHKEY_, like settings.
      enableServiceLinks: false
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
      {{- with get $.Values $field }}
      {{ $field }}: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                {{- toYaml $selector | nindent 16 }}
                # The rule of a running pod also binds new ones, and would otherwise block a change to `preferred`.
                matchExpressions:
                  - { key: latchkey/anti-affinity, operator: NotIn, values: [preferred] }
          {{- end }}
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
            - weight: 100
              podAffinityTerm:
                topologyKey: {{ . }}
                labelSelector: {{- toYaml $selector | nindent 18 }}
            {{- end }}
      containers:
        - name: latchkey
          image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command:
            - sh
            - -c
            - |
              if [ "${LATCHKEY_NODE_ID##*-}" -ge {{ $initial }} ]; then
                export LATCHKEY_JOIN=true LATCHKEY_PEERS="$LATCHKEY_PEERS,$LATCHKEY_JOINING_PEERS"
              fi
              # As process 1, a node that is still starting would miss SIGTERM. Like one that hangs, it would use up the long grace period.
              # The signal is repeated, because a shell that was just forked drops it.
              trap 'kill -TERM $node || exit; (while sleep 1 && kill -TERM $node; do :; done) 2> /dev/null & (sleep 30; kill -KILL $node) &' TERM INT
              sh tools/with-runtime-settings.sh node --enable-source-maps dist/server/bundle/main.js &
              node=$!
              # A trapped signal interrupts `wait`.
              while wait $node; status=$?; kill -0 $node 2> /dev/null; do :; done
              exit $status
          env:
            {{- include "latchkey.environment" . | nindent 12 }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - name: client
              containerPort: {{ .Values.ports.client }}
            - name: peer
              containerPort: {{ .Values.ports.peer }}
          lifecycle:
            preStop: {{- include "latchkey.preStop" . | nindent 14 }}
          startupProbe:
            httpGet: { path: /healthz, port: client, scheme: {{ $scheme }} }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: {{ div .Values.startupTimeoutSeconds 2 }}
            # A node that hangs is not worth the pod's long grace period.
            terminationGracePeriodSeconds: 30
          # Not /readyz: a restart does not bring back a leader or a database.
          livenessProbe:
            httpGet: { path: /healthz, port: client, scheme: {{ $scheme }} }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 30
          readinessProbe:
            httpGet: { path: /readyz, port: client, scheme: {{ $scheme }} }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          terminationMessagePolicy: FallbackToLogsOnError
          resources: {{- mergeOverwrite (dict "requests" (deepCopy $memory) "limits" (deepCopy $memory)) .Values.resources | toYaml | nindent 12 }}
          securityContext: {{- toYaml .Values.securityContext | nindent 12 }}
          volumeMounts:
            - { name: tmp, mountPath: /tmp }
            - { name: secrets, mountPath: /etc/latchkey/secrets, readOnly: true }
            {{- if $isAutomatic }}
            - { name: latchkey-account, mountPath: /etc/latchkey/account, readOnly: true }
            {{- end }}
            {{- if .Values.tls.enabled }}
            # Without subPath, which would hide renewed certificates from the node.
            - { name: tls, mountPath: /etc/latchkey/tls, readOnly: true }
            {{- end }}
            {{- if $isPostgres }}
            - { name: databases, mountPath: /etc/latchkey/databases, readOnly: true }
            {{- else }}
            - { name: data, mountPath: /var/lib/latchkey }
            {{- end }}
            {{- if .Values.auth.trust }}
            - { name: latchkey-trust, mountPath: /etc/latchkey/trust, readOnly: true }
            {{- end }}
            {{- if $readsOwnIssuer }}
            - { name: latchkey-issuer, mountPath: /etc/latchkey/kubernetes, readOnly: true }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: {}
        - name: secrets
          secret:
            secretName: {{ include "latchkey.secretName" . | quote }}
            defaultMode: 288 # 0440
        {{- if $isAutomatic }}
        - name: latchkey-account
          secret:
            secretName: {{ $name }}-rollout
            defaultMode: 288
            optional: true
        {{- end }}
        {{- if .Values.tls.enabled }}
        - name: tls
          projected:
            defaultMode: 288
            sources:
              {{- range $ordinal, $pod := $pods }}
              - secret:
                  name: {{ include "latchkey.tlsSecretName" (list $ $ordinal) | quote }}
                  items:
                    {{- range list "tls.crt" "tls.key" "ca.crt" }}
                    - { key: {{ . }}, path: {{ $pod }}/{{ . }} }
                    {{- end }}
              {{- end }}
        {{- end }}
        {{- if $isPostgres }}
        - name: databases
          projected:
            defaultMode: 288
            sources:
              {{- range $ordinal, $secret := .Values.storage.postgres.existingSecrets }}
              {{- if lt $ordinal (len $pods) }}
              - secret:
                  name: {{ quote $secret }}
                  items:
                    - { key: {{ quote $.Values.storage.postgres.key }}, path: {{ index $pods $ordinal }} }
              {{- end }}
              {{- end }}
        {{- end }}
        {{- if .Values.auth.trust }}
        - name: latchkey-trust
          configMap:
            name: {{ $name }}-trust
        {{- end }}
        {{- if $readsOwnIssuer }}
        # Every service account may read the issuer's keys, so this one needs no Role.
        - name: latchkey-issuer
          projected:
            defaultMode: 288
            sources:
              - serviceAccountToken: { path: token }
              - configMap:
                  name: kube-root-ca.crt
                  items:
                    - { key: ca.crt, path: ca.crt }
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  {{- if not $isPostgres }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.embedded.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.embedded.size }}
  {{- end }}
