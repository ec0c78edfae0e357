# Required: the image that you built from deploy/Dockerfile, with its tag.
image: ""
imagePullSecrets: []

# Three or five. Before you lower it, or raise it from fewer than three, read docs/DEPLOYING.md.
replicas: 3

# All data is in memory, and the quota follows the limit: 962 MiB in 2 GiB. See docs/LIMITS.md.
resources:
  requests: { cpu: 500m, memory: 2Gi }
  limits: { memory: 2Gi }
storage:
  size: 8Gi
  className: ""

# A Secret of your own, with the keys `secret` (32 random characters or more) and `root-password`.
# Set it if manifests are rendered away from the cluster, as by Argo CD: each rendering would draw another one.
existingSecret: ""

# Whether a new cluster starts with users on. In a running one, use `synod auth enable` or `disable`.
users: true

# TLS for clients. Traffic between servers is always encrypted.
tls:
  # A Secret with tls.crt and tls.key, valid for the Service and for *.NAME-peers.NAMESPACE.svc.CLUSTER_DOMAIN.
  secretName: ""
  # Whether clients need a certificate that ca.crt of that Secret signed.
  clientCertificates: false

backup:
  # As for cron, such as "0 * * * *". Empty: no backups.
  schedule: ""
  # How many backups stay.
  keep: 24
  size: 32Gi
  className: ""
  existingClaim: ""

# For the Prometheus operator.
monitoring:
  serviceMonitor: false
  alerts: false
  labels: {}

# Any of docs/SETTINGS.md, such as { history_max_age_ms: 1h }. These beat the chart's own.
settings: {}

clusterDomain: cluster.local
# "[::]" if pods have IPv6 addresses.
listenHost: 0.0.0.0

# Where the platform chooses the ids, as OpenShift does, set these three to null.
podSecurityContext:
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
podAnnotations: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}
