{{- $name := include "harmonydb.name" . -}}
{{- $archive := .Values.archive | default dict -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "harmonydb.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ .Values.replicas }}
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
      {{- with include "harmonydb.serviceAccount" . }}
      serviceAccountName: {{ . | quote }}
      {{- end }}
      # A node does not call Kubernetes. A workload identity mounts a token of its own.
      automountServiceAccountToken: false
      enableServiceLinks: false
      # A node that cannot stop exits by itself after 25 s.
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        runAsGroup: 1654
        fsGroup: 1654
        # Otherwise each mount opens the data directory to the group.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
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
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [start, --config, /etc/harmony/node.conf]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            # The HARMONY_ variables are for harmony commands in kubectl exec.
            - name: HARMONY_ENDPOINTS
              value: {{ include "harmonydb.scheme" . }}://$(POD_NAME).{{ include "harmonydb.domain" . }}:2379
            {{- if .Values.tls.enabled }}
            - { name: HARMONY_CACERT, value: /etc/harmony-tls/server/ca.crt }
            - { name: HARMONY_CERT, value: /etc/harmony-tls/server/tls.crt }
            - { name: HARMONY_KEY, value: /etc/harmony-tls/server/tls.key }
            {{- end }}
            {{- with include "harmonydb.archiveKeyFile" $archive }}
            - { name: HARMONY_ARCHIVE_KEY_FILE, value: {{ . | quote }} }
            {{- end }}
            {{- with .Values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with .Values.envFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
          {{- end }}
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
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - { name: data, mountPath: /var/lib/harmony }
            - { name: config, mountPath: /etc/harmony, readOnly: true }
            - { name: tmp, mountPath: /tmp }
            {{- if .Values.backup.enabled }}
            - { name: backups, mountPath: /var/backups/harmony }
            {{- end }}
            {{- if .Values.tls.enabled }}
            - { name: server-tls, mountPath: /etc/harmony-tls/server, readOnly: true }
            - { name: peer-tls, mountPath: /etc/harmony-tls/peer, readOnly: true }
            {{- end }}
            {{- if $archive.keySecret }}
            - { name: archive-key, mountPath: /etc/harmony-archive, readOnly: true }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          configMap:
            name: {{ $name }}
        - name: tmp
          emptyDir: {}
        {{- if .Values.tls.enabled }}
        - name: server-tls
          secret:
            secretName: {{ .Values.tls.serverSecret | default (printf "%s-server-tls" $name) }}
            defaultMode: 0440
        - name: peer-tls
          secret:
            secretName: {{ .Values.tls.peerSecret | default (printf "%s-peer-tls" $name) }}
            defaultMode: 0440
        {{- end }}
        {{- if $archive.keySecret }}
        - name: archive-key
          secret:
            secretName: {{ $archive.keySecret | quote }}
            defaultMode: 0440
            items:
              - { key: {{ $archive.keySecretKey | default "key" | quote }}, path: key }
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      {{- include "harmonydb.claim" .Values.storage | nindent 6 }}
    {{- if .Values.backup.enabled }}
    - metadata:
        name: backups
      {{- include "harmonydb.claim" .Values.backup | nindent 6 }}
    {{- end }}
