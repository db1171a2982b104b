{{- if include "latchkey.isAutomatic" . }}
{{- $set := include "latchkey.fullname" . }}
{{- $name := printf "%s-rollout" $set }}
{{- $metadata := dict "name" $name "namespace" .Release.Namespace "labels" (include "latchkey.labels" . | fromYaml) }}
{{- /* The Services and the disruption budget must not select this pod. */}}
{{- $labels := dict "app.kubernetes.io/name" "latchkey-rollout" "app.kubernetes.io/instance" .Release.Name }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- toYaml $metadata | nindent 2 }}
---
# For the nodes' preStop hook. They keep the namespace's default account, which may carry pull secrets or a cloud identity.
apiVersion: v1
kind: Secret
metadata:
  {{- toYaml $metadata | nindent 2 }}
  annotations:
    kubernetes.io/service-account.name: {{ $name }}
type: kubernetes.io/service-account-token
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- toYaml $metadata | nindent 2 }}
rules:
  - { apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ quote $set }}], verbs: [get] }
  - { apiGroups: [''], resources: [namespaces], resourceNames: [{{ quote .Release.Namespace }}], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- toYaml $metadata | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .Release.Namespace }} }
---
# Changes nothing. A pipeline can wait for this Deployment after an upgrade.
apiVersion: apps/v1
kind: Deployment
metadata: {{- toYaml $metadata | nindent 2 }}
spec:
  replicas: 1
  strategy:
    type: Recreate
  progressDeadlineSeconds: {{ mul .Values.replicas (add .Values.startupTimeoutSeconds 120) }}
  selector:
    matchLabels: {{- toYaml $labels | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (dict) $labels .Values.podLabels | toYaml | nindent 8 }}
      annotations:
        # A new pod is ready only once the nodes are replaced.
        latchkey/stateful-set: {{ include (print .Template.BasePath "/statefulset.yaml") . | sha256sum | quote }}
    spec:
      serviceAccountName: {{ $name }}
      enableServiceLinks: false
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
      {{- with get $.Values $field }}
      {{ $field }}: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      containers:
        - name: rollout
          image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command:
            - node
            - --input-type=module
            - --eval
            - | {{- .Files.Get "files/rollout-status.mjs" | nindent 14 }}
          env:
            - { name: STATEFUL_SET, value: {{ quote $set }} }
            - { name: NAMESPACE, value: {{ quote .Release.Namespace }} }
            - { name: PORT, value: '8080' }
            - { name: TOKEN_FILE, value: /var/run/secrets/kubernetes.io/serviceaccount/token }
            - { name: NODE_EXTRA_CA_CERTS, value: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt }
          readinessProbe:
            httpGet: { port: 8080 }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 1
          resources:
            requests: { cpu: 10m, memory: 128Mi }
            limits: { memory: 256Mi }
          securityContext: {{- toYaml .Values.securityContext | nindent 12 }}
{{- end }}
