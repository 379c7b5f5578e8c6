{{- /* With fewer than three members none can be spared, and a budget would block every drain. */}}
{{- if ge (int .Values.replicas) 3 }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "harmonydb.name" . }}
  labels: {{- include "harmonydb.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "harmonydb.selector" . | nindent 6 }}
{{- end }}
