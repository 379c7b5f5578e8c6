{{/* What the members and the restore's Job have in common. */}}
{{- define "harmonydb.pod" -}}
{{- with include "harmonydb.serviceAccount" . }}
serviceAccountName: {{ . | quote }}
{{- end }}
# A node does not call Kubernetes. A workload identity mounts a token of its own.
automountServiceAccountToken: false
enableServiceLinks: false
# A node that cannot stop exits by itself after 25 s.
terminationGracePeriodSeconds: 30
securityContext:
{{- with .Values.podSecurityContext }}
  {{- toYaml . | nindent 2 }}
{{- else }}
  runAsNonRoot: true
  runAsUser: 1654
  runAsGroup: 1654
  fsGroup: 1654
  # Otherwise each mount opens the data directory to the group.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{- define "harmonydb.container" -}}
{{- $archive := .Values.archive | default dict -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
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
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- with .Values.envFrom }}
envFrom: {{- toYaml . | nindent 2 }}
{{- end }}
resources: {{- toYaml .Values.resources | nindent 2 }}
securityContext:
{{- with .Values.securityContext }}
  {{- toYaml . | nindent 2 }}
{{- else }}
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}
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
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end -}}

{{/* All but those that each member claims. */}}
{{- define "harmonydb.volumes" -}}
{{- $name := include "harmonydb.name" . -}}
{{- $archive := .Values.archive | default dict -}}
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
{{- toYaml . | nindent 0 }}
{{- end }}
{{- end -}}
