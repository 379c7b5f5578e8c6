{{- $name := include "harmonydb.name" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "harmonydb.labels" . | nindent 4 }}
data:
  node.conf: |
    harmony {
      name = ${POD_NAME}
      data-dir = "/var/lib/harmony/data"
      cluster.join = {{ .Values.join }}
      cluster.members = [
      {{- range until (int .Values.replicas) }}
        {{- $host := printf "%s-%d.%s" $name . (include "harmonydb.domain" $) }}
        {
          name = "{{ $name }}-{{ . }}"
          raft-address = "{{ $host }}:4053"
          client-urls = ["{{ include "harmonydb.scheme" $ }}://{{ $host }}:2379"]
        }
      {{- end }}
      ]
      peer.listen = "0.0.0.0:4053"
      server.listen = "0.0.0.0:2379"
      # Probes cannot show a certificate, so health and metrics have a clear-text port, which needs "insecure".
      server.metrics-urls = ["http://0.0.0.0:2381"]
      server.insecure = on
      {{- if .Values.tls.enabled }}
      {{- range list "server" "peer" }}
      {{ . }}.tls {
        cert-file = "/etc/harmony-tls/{{ . }}/tls.crt"
        key-file = "/etc/harmony-tls/{{ . }}/tls.key"
        trusted-ca-file = "/etc/harmony-tls/{{ . }}/ca.crt"
      }
      {{- end }}
      peer.tls.allowed-names = ["*.{{ include "harmonydb.domain" . }}"]
      {{- end }}
      {{- if .Values.backup.enabled }}
      backup {
        dir = "/var/backups/harmony"
        interval = {{ .Values.backup.interval }}
        keep = {{ int .Values.backup.keep }}
      }
      {{- end }}
    }
    {{- with .Values.extraConfig }}
    {{- . | nindent 4 }}
    {{- end }}
