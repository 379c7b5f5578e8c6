# The values with which deploy/check.sh renders the archive and the additions to a pod.
archive:
  url: s3://backups/shop?endpoint=http://127.0.0.1:8333&region=auto
  keySecret: archive-keys
  keySecretKey: current
  retention: 30d
  prune: false
  restoreAfter: 5m
  uploadInterval: 1s
  maxBacklogBytes: 2GiB
serviceAccount:
  create: true
  annotations:
    eks.amazonaws.com/role-arn: arn:aws:iam::111122223333:role/harmony
podLabels:
  azure.workload.identity/use: "true"
  app.kubernetes.io/name: not-selected
env:
  - { name: AWS_REGION, value: eu-west-1 }
envFrom:
  - secretRef: { name: store-credentials }
extraVolumes:
  - { name: shared, persistentVolumeClaim: { claimName: shared } }
extraVolumeMounts:
  - { name: shared, mountPath: /mnt/shared }
podSecurityContext: { runAsNonRoot: true, supplementalGroups: [2000] }
securityContext: { readOnlyRootFilesystem: false }
topologySpreadConstraints:
  - { maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule }
