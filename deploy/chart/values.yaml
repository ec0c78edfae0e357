# Required: the image that you built from deploy/Dockerfile, with its tag.
image: ""
imagePullSecrets: []

# Three or five. Before you lower it, read docs/operate/containers.md.
replicas: 3
# Each server needs a node of its own, and stays Pending without one. On one node, as with kind or minikube, set this
# to true. The loss of one node can then end the quorum.
shareNodes: false

# As in a StatefulSet. With the type OnDelete, a pod takes an upgrade only when you delete it.
updateStrategy:
  type: RollingUpdate
# `helm upgrade` refuses to stop a pod while another is down. The number of a revision skips that check for this
# revision alone; true skips it always.
skipUpgradeCheck: false

# All data is in memory, and the quota follows the limit: 962 MiB in 2 GiB. See docs/reference/limits.md.
resources:
  requests: { cpu: 500m, memory: 2Gi }
  limits: { memory: 2Gi }
# To change the size later, see docs/operate/containers.md.
storage:
  size: 8Gi
  className: ""

# A Secret of your own, with the keys `secret` (32 random characters or more) and `root-password`.
# Set it if manifests are rendered away from the cluster, as by Argo CD: each rendering would draw another one.
existingSecret: ""

# A job marks the cluster as bootstrapped, so that pods which have all lost their volumes do not serve an empty store. It
# needs a Role for one ConfigMap. Set this to true if you may not create Roles.
skipFoundedMark: false

# Whether clients must log in. false opens the store to every pod that reaches it, unless tls.clientCertificates is set.
# In a running cluster, run `synod auth enable` before you set it to true, and `synod auth disable` after you set it to
# false. With true and authentication off, the pods serve only holders of the secret.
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

# Continuous backup: see docs/operate/continuous-backup.md.
archive:
  # s3://BUCKET/PATH, or the path at which to mount existingClaim. Empty: no archive.
  url: ""
  # For S3. Its keys become variables, such as AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_ENDPOINT_URL. They are also
  # files in /etc/synod/aws, where `credentials` and `config` stand for those in ~/.aws, and may change without a restart.
  existingSecret: ""
  # For a role in place of keys: the annotations of a service account that the chart makes, such as
  # { eks.amazonaws.com/role-arn: ... }, or the name of one that exists.
  serviceAccountAnnotations: {}
  existingServiceAccount: ""
  # More variables, such as { AWS_REGION: eu-west-1, HTTPS_PROXY: "http://proxy:3128" }. They override the Secret's.
  env: {}
  existingClaim: ""
  # Of `synod archive run`, such as [--keep=30d, --recipient=age1...].
  flags: []
  # Empty: 100m of CPU and 512Mi of memory.
  resources: {}
  # A CronJob that runs `synod archive verify`. It downloads the whole archive, and unpacks each base on its node's disk.
  verify:
    # As for cron. Empty: no job, and no alerts for it.
    schedule: "17 5 * * *"
    # A Secret with the private key of age as `key.txt`. Without it, only the checksums of an encrypted archive are verified.
    identitySecret: ""
    # Empty: those of a server, because it holds the data in memory too.
    resources: {}
    # An alert fires if no run has succeeded for this long.
    alertAfterHours: 50

# For the Prometheus operator.
monitoring:
  serviceMonitor: false
  alerts: false
  # A ConfigMap for Grafana's sidecar. The dashboard shows any cluster, so set this in only one release.
  dashboard: false
  labels: {}

# The setting coordinator_priority of the pods, in their order: [2, 1] prefers pod 0, then pod 1.
coordinatorPriorities: []

# Any of docs/reference/settings.md, such as { history_max_age_ms: 1h }. These override the chart's own.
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
