{{- $name := include "harmonydb.name" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "harmonydb.labels" . | nindent 4 }}
data:
  node.conf: |
    harmony {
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
    }
    {{- include "harmonydb.settings" . | nindent 4 }}
