{{- if .Values.podMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "harmonydb.name" . }}
  labels: {{- include "harmonydb.labels" . | nindent 4 }}
    {{- with .Values.podMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels: {{- include "harmonydb.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
{{- end }}
