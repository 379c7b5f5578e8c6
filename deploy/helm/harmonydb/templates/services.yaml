# For clients: only members that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "harmonydb.name" . }}
  labels: {{- include "harmonydb.labels" . | nindent 4 }}
spec:
  selector: {{- include "harmonydb.selector" . | nindent 4 }}
  ports:
    - { name: client, port: 2379, targetPort: client }
---
# The members' own names. They must resolve before a pod is ready, because it needs its peers to become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "harmonydb.name" . }}-peers
  labels: {{- include "harmonydb.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "harmonydb.selector" . | nindent 4 }}
  ports:
    - { name: client, port: 2379, targetPort: client }
    - { name: peer, port: 4053, targetPort: peer }
