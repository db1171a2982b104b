# See docs/operate/kubernetes.md in the Latchkey repository.

image:
  # Required: the image that you built from the repository's Dockerfile.
  repository: ''
  # Defaults to the chart's appVersion.
  tag: ''
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Number of nodes, at most 7. Changing it does not change the membership: also run `latchkey member`.
replicas: 3
# Number of pods that create the cluster; the others join it. Defaults to `replicas` at installation, which upgrades remember.
initialMembers: null

# Prefix of every name. Defaults to the release name, followed by "-latchkey" unless it contains that.
fullnameOverride: ''
# Defaults to that prefix. A store refuses a node with another cluster id.
clusterId: ''
clusterDomain: cluster.local

storage:
  # postgres or embedded. It cannot be changed after installation.
  type: postgres
  postgres:
    # Required for postgres: one Secret per node, in pod order, each with the URL of that node's own database.
    existingSecrets: []
    key: url
  embedded:
    size: 8Gi
    # Defaults to the cluster's default class. Use block storage, not NFS or SMB.
    storageClass: ''

# A Secret with the keys peer-secret, encryption-keys and, with authentication, bootstrap-token. If empty,
# `helm install` generates it, but `helm template` does not.
existingSecret: ''

auth:
  # Once a cluster has had authentication, it cannot be turned off.
  enabled: true
  # The rules of the trust file, by which callers sign in with a JWT. Quote numbers. A change restarts no node.
  # For this cluster's own issuer, a rule can name /etc/latchkey/kubernetes/ca.crt and /etc/latchkey/kubernetes/token.
  trust: []

tls:
  # For both clients and peers.
  enabled: true
  # One Secret per node, in pod order, each with tls.crt, tls.key and ca.crt. If empty, `helm install` generates them,
  # and `helm template` fails.
  existingSecrets: []
  # Generated certificates only. Each `helm upgrade` renews them.
  validityDays: 365
  extraDnsNames: []
  extraIpAddresses: []

# Limit of the current data. Memory defaults to four times this, and at least 1 GiB.
quotaMiB: 256
resources:
  requests:
    cpu: 500m

# Node settings as in a cluster file, such as `logLevel: debug` or `electionTimeoutMs: 1500`.
settings: {}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# Use '::' on an IPv6 cluster.
listenAddress: 0.0.0.0
ports:
  client: 7301
  peer: 7401
service:
  type: ClusterIP
  annotations: {}

# required: one node per machine. preferred: nodes may share a machine, and then fail together.
antiAffinity: required
nodeSelector: {}
tolerations: []
priorityClassName: ''
podAnnotations: {}
podLabels: {}

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

rollout:
  # Kubernetes replaces outdated pods one at a time. With false, the chart needs no Role, and you delete the pods yourself, one at a time.
  automatic: true

# A deleted pod keeps running while the others need it for a majority, for at most this long.
terminationGracePeriodSeconds: 3600

# A node has this long to load its data before it is restarted.
startupTimeoutSeconds: 600
