# The shop without a disk, in place of shop.yaml. Its data is on the chart's release "harmony" in the same namespace.
# docs/operate/deployment.md says how to install it.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  replicas: 2
  # An old pod stops only once a new one has reached the database.
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector:
    matchLabels: { app: shop }
  template:
    metadata:
      labels: { app: shop }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # For the preStop hook, the host's 30 s, and the last writes.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        runAsGroup: 1654
        fsGroup: 1654
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: shop
          image: registry.example.com/shop:1
          env:
            - name: ConnectionStrings__harmony
              value: >-
                Endpoints=https://harmony:2379;
                CaFile=/etc/harmony-tls/ca.crt;
                CertificateFile=/etc/harmony-tls/tls.crt;
                KeyFile=/etc/harmony-tls/tls.key
            # A persistence id has one writer, and old and new pods run at the same time.
            - name: Till
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - { name: Logging__LogLevel__Microsoft.AspNetCore, value: Warning }
          ports:
            - { name: http, containerPort: 8080 }
          startupProbe:
            httpGet: { path: /live, port: http }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 60
          # Does not ask the database: a restart would not bring the servers back.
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
            requests: { cpu: 250m, memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: client-tls, mountPath: /etc/harmony-tls, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: client-tls, secret: { secretName: harmony-client-tls, defaultMode: 0440 } }
        - { name: tmp, emptyDir: {} }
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
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: shop
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: shop }
