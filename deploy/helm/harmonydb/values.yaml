# Build the image from the repository's Dockerfile and push it to your registry.
image:
  repository: harmonydb
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The number of members, 1 to 7. Changing it later does not change the membership; see docs/operate/deployment.md.
replicas: 3

# Whether a pod with an empty volume joins the running cluster. Leave it off for the first installation.
join: false

clusterDomain: cluster.local

tls:
  # Mutual TLS for clients and peers. Without it, anyone who reaches a pod reads and writes everything.
  enabled: true
  # Your own Secrets with tls.crt, tls.key and ca.crt. The chart generates those that are left empty.
  serverSecret: ""
  peerSecret: ""
  # How long generated certificates are valid.
  validDays: 3650

storage:
  # Changing it later does not change the volumes; see docs/operate/deployment.md.
  size: 8Gi
  # The data directory's name on each volume. Change it only for a restore, and keep the new name afterwards.
  directory: data
  # Default: the cluster's default class. Write latency is this volume's fsync latency.
  className: ""

# The continuous archive; see docs/operate/backups.md. The store's credentials come from envFrom or serviceAccount.
archive:
  # s3://BUCKET/PREFIX, azblob://CONTAINER/PREFIX, or a directory on a volume that all pods share. Default: no archive.
  url: ""
  # Your Secret, and its entry with the encryption keys, one on each line. harmony archive new-key prints one.
  keySecret: ""
  keySecretKey: key
  # In place of a Secret: such a file on one of extraVolumes.
  keyFile: ""
  # Allows an archive without a key.
  unencrypted: false
  # How far back every second stays restorable, and whether the leader deletes what is older.
  retention: 7d
  prune: true
  # Whether pods that all have empty volumes restore the archive. Otherwise they wait for a restore by hand.
  restoreIfEmpty: true
  # These default to the program's harmony.archive.restore-after, upload-interval and max-backlog-bytes.
  # restoreAfter: 5m
  # uploadInterval: 1s
  # maxBacklogBytes: 2GiB

# While time, mark or index is set, the members are stopped, and a Job restores the archive into a new
# storage.directory. See docs/operate/deployment.md.
restore:
  time: ""
  mark: ""
  index: ""
  # Default: the current history.
  timeline: ""

# Scheduled backups to a second volume of each pod. Kubernetes cannot add a volume to an existing StatefulSet.
backup:
  enabled: false
  interval: 1h
  keep: 24
  size: 64Gi
  className: ""

# More settings in HOCON, such as "harmony.store.quota-bytes = 4GiB".
extraConfig: ""

resources:
  requests:
    cpu: 500m
    memory: 1Gi

# A PodMonitor for the Prometheus Operator.
podMonitor:
  enabled: false
  labels: {}

# The pods' identity, for IRSA or a workload identity.
serviceAccount:
  create: false
  # Default: the StatefulSet's name with create, and otherwise the namespace's default account.
  name: ""
  # On AWS: eks.amazonaws.com/role-arn. On Azure: azure.workload.identity/client-id, and podLabels needs
  # azure.workload.identity/use: "true".
  annotations: {}

# Added to the container and the pod, in Kubernetes' own form.
env: []
envFrom: []
extraVolumes: []
extraVolumeMounts: []

podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
# Default: members prefer different nodes.
affinity: {}
# A constraint without a labelSelector applies to the members. To require different zones:
#   - { maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule }
topologySpreadConstraints: []

# Each replaces its default as a whole. The pod's: user, group and fsGroup 1654, and the runtime's seccomp profile.
# The container's: a read-only root, no capabilities, and no privilege escalation.
# Where the platform assigns the user and the fsGroup, as OpenShift does, set the pod's to { runAsNonRoot: true }.
# Elsewhere keep an fsGroup, or a node cannot read its Secrets.
podSecurityContext: {}
securityContext: {}
