# Two pods that stand by for each other on one Postgres. Set `image`, and create the Secret first: docs/operate/one-postgres.md.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: latchkey
spec:
  replicas: 2
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector:
    matchLabels: { app.kubernetes.io/name: latchkey }
  template:
    metadata:
      labels: { app.kubernetes.io/name: latchkey }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: latchkey }
          # Pods that a deploy is about to replace do not count.
          matchLabelKeys: [pod-template-hash]
      containers:
        - name: latchkey
          image: localhost/latchkey:2.0.0
          env:
            - { name: LATCHKEY_STANDBY, value: 'true' }
          envFrom:
            - secretRef: { name: latchkey }
          ports:
            - { name: client, containerPort: 7301 }
          readinessProbe:
            httpGet: { path: /readyz, port: client }
            periodSeconds: 2
            timeoutSeconds: 2
          # Not /readyz: a restart does not bring the database back.
          livenessProbe:
            httpGet: { path: /healthz, port: client }
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            # The Service sends new connections for a moment after a pod is deleted.
            preStop:
              exec: { command: [sleep, '5'] }
          # Four times the default quota. A standby needs as much once it takes over.
          # Calls wait while a takeover loads the store, which takes CPU: docs/reference/health.md#size-of-a-takeover.
          resources:
            requests: { cpu: 500m, memory: 1Gi }
            limits: { memory: 1Gi }
          securityContext:
            runAsNonRoot: true
            runAsUser: 1000
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
            seccompProfile: { type: RuntimeDefault }
---
apiVersion: v1
kind: Service
metadata:
  name: latchkey
spec:
  selector: { app.kubernetes.io/name: latchkey }
  ports:
    - { name: client, port: 7301, targetPort: client }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: latchkey
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: latchkey }
