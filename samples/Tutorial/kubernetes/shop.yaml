# The shop on Kubernetes 1.28 or later. docs/operate/deployment.md says how to install it.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: shop
spec:
  serviceName: shop-peers
  replicas: 3
  # A pod needs the others for its quorum, so they start together. A rollout still replaces one at a time.
  podManagementPolicy: Parallel
  minReadySeconds: 5
  selector:
    matchLabels: { app: shop }
  template:
    metadata:
      labels: { app: shop }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # For the preStop hook, the host's 30 s, and the database's stop.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        runAsGroup: 1654
        fsGroup: 1654
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: shop }
      containers:
        - name: shop
          image: registry.example.com/shop:1
          env:
            # The quota fits the volume; see docs/operate/capacity.md. An alert warns before it is reached.
            - { name: Harmony__Hocon, value: store.quota-bytes = 2GiB }
            - name: Harmony__ClusterKey
              valueFrom:
                secretKeyRef: { name: shop-cluster, key: key }
            - name: ARCHIVE_KEY
              valueFrom:
                secretKeyRef: { name: shop-archive, key: key }
            - name: Node
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" }
            - name: NAMESPACE
              valueFrom:
                fieldRef: { fieldPath: metadata.namespace }
            - { name: DOMAIN, value: shop-peers.$(NAMESPACE).svc.cluster.local }
            - { name: Cluster, value: "true" }
            - { name: Peer__Host, value: shop-$(Node).$(DOMAIN) }
            - { name: Peer__Port, value: "4053" }
            - name: Peer__Seeds
              value: >-
                akka.tcp://shop@shop-0.$(DOMAIN):4053
                akka.tcp://shop@shop-1.$(DOMAIN):4053
                akka.tcp://shop@shop-2.$(DOMAIN):4053
            # For harmony and the console, through kubectl port-forward.
            - { name: Api, value: "http://127.0.0.1:2379" }
            - { name: Logging__LogLevel__Microsoft.AspNetCore, value: Warning }
          ports:
            - { name: http, containerPort: 8080 }
            - { name: peer, containerPort: 4053 }
          # Up to 30 minutes to replay the log.
          startupProbe:
            httpGet: { path: /live, port: http }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 900
          # Does not ask the database: a restart would not bring a quorum back.
          livenessProbe:
            httpGet: { path: /live, port: http }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /ready, port: http }
            periodSeconds: 5
            timeoutSeconds: 5
          # Keeps serving until the Service sends no more requests here.
          lifecycle:
            preStop:
              exec: { command: [sleep, "5"] }
          resources:
            requests: { cpu: 500m, memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /app/data }
            - { name: archive, mountPath: /app/archive, subPath: shop }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: archive, persistentVolumeClaim: { claimName: shop-archive } }
        - { name: tmp, emptyDir: {} }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 8Gi }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: shop-archive
spec:
  # A class whose volumes all pods can share, and user 1654 may write.
  storageClassName: shared
  accessModes: [ReadWriteMany]
  resources:
    requests: { storage: 32Gi }
---
apiVersion: v1
kind: Service
metadata:
  name: shop
spec:
  selector: { app: shop }
  ports:
    - { name: http, port: 80, targetPort: http }
---
# The pods' own names. They must resolve before a pod is ready, because it needs its peers to become ready.
apiVersion: v1
kind: Service
metadata:
  name: shop-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: shop }
  ports:
    - { name: peer, port: 4053, targetPort: peer }
---
# Draining machines stops one member at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: shop
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: shop }
