# Build the image from the repository's Dockerfile and push it to your registry.
image:
  repository: harmonydb
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The number of members, 1 to 7. Changing it later does not change the membership; see docs/deployment.md.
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
  size: 8Gi
  # Default: the cluster's default class. Write latency is this volume's fsync latency.
  className: ""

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

podAnnotations: {}
nodeSelector: {}
tolerations: []
# Default: members prefer different nodes.
affinity: {}
