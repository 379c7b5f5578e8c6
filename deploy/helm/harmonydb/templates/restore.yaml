{{- $name := include "harmonydb.name" . -}}
{{- $directory := include "harmonydb.directory" . -}}
{{- $target := include "harmonydb.restoreTarget" . -}}
{{- $running := get (include "harmonydb.existing" (list . "ConfigMap" $name) | fromYaml) "node.conf" -}}
{{- if $target }}
{{- if not (.Values.archive).url }}
{{- fail "restore needs archive.url." }}
{{- else if not .Values.join }}
{{- fail "restore needs join=true, so that a failed restore cannot lead to an empty database." }}
{{- else if eq (base $directory) "data" }}
{{- fail "restore needs a new storage.directory, such as data-2." }}
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  # A Job cannot be changed, so other values make another one.
  name: {{ $name }}-restore-{{ toJson .Values | sha256sum | trunc 6 }}
  labels: {{- include "harmonydb.labels" . | nindent 4 }}
spec:
  backoffLimit: 0
  template:
    metadata:
      {{- /* Under another name, so that no Service selects it. */}}
      {{- $labels := include "harmonydb.podLabels" . | fromYaml }}
      labels: {{- set $labels "app.kubernetes.io/name" "harmonydb-restore" | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      restartPolicy: Never
      {{- include "harmonydb.pod" . | trim | nindent 6 }}
      containers:
        - name: restore
          {{- include "harmonydb.container" . | nindent 10 }}
          command:
            - sh
            - -c
            - |
              echo "Waiting until the members have stopped."
              while getent hosts {{ include "harmonydb.domain" . }} >/dev/null; do sleep 2; done
              export POD_NAME={{ $name }}-0
              exec harmony archive restore --config /etc/harmony/node.conf --take-over "$@"
            - sh
          args: {{ $target }}
      volumes:
        - { name: data, persistentVolumeClaim: { claimName: data-{{ $name }}-0 } }
        {{- if .Values.backup.enabled }}
        - { name: backups, emptyDir: {} }
        {{- end }}
        {{- include "harmonydb.volumes" . | nindent 8 }}
{{- else if and $running (not (contains (printf "data-dir = %q" $directory) $running)) }}
{{- $current := regexFind "data-dir = \"[^\"]*" $running | base }}
{{- fail (printf "Set storage.directory=%s, which has the members' data. Only a restore changes it." $current) }}
{{- end }}
