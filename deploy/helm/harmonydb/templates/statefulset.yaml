{{- $name := include "harmonydb.name" . -}}
{{- include "harmonydb.refuseUnknownValues" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "harmonydb.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ if include "harmonydb.restoreTarget" . }}0{{ else }}{{ .Values.replicas }}{{ end }}
  # The cluster bootstraps only when all members run, so no pod may wait for another to be ready.
  podManagementPolicy: Parallel
  minReadySeconds: 5
  selector:
    matchLabels: {{- include "harmonydb.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "harmonydb.podLabels" . | nindent 8 }}
      annotations:
        checksum/config: {{ include "harmonydb.settings" . | sha256sum }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "harmonydb.pod" . | trim | nindent 6 }}
      {{- with .Values.topologySpreadConstraints }}
      {{- $members := dict "matchLabels" (include "harmonydb.selector" $ | fromYaml) }}
      topologySpreadConstraints:
        {{- range . }}
        - {{ set (deepCopy .) "labelSelector" (.labelSelector | default $members) | toYaml | indent 10 | trim }}
        {{- end }}
      {{- end }}
      affinity:
      {{- if .Values.affinity }}
        {{- toYaml .Values.affinity | nindent 8 }}
      {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "harmonydb.selector" . | nindent 20 }}
      {{- end }}
      containers:
        - name: harmony
          {{- include "harmonydb.container" . | nindent 10 }}
          args: [start, --config, /etc/harmony/node.conf]
          ports:
            - { name: client, containerPort: 2379 }
            - { name: metrics, containerPort: 2381 }
            - { name: peer, containerPort: 4053 }
          # Up to 30 minutes to replay the log.
          startupProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 900
          # Needs no leader: a restart would not bring one back.
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 3
      volumes:
        {{- include "harmonydb.volumes" . | nindent 8 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      {{- include "harmonydb.claim" .Values.storage | nindent 6 }}
    {{- if .Values.backup.enabled }}
    - metadata:
        name: backups
      {{- include "harmonydb.claim" .Values.backup | nindent 6 }}
    {{- end }}
