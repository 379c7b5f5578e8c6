{{- if .Values.tls.enabled }}
{{- $members := printf "*.%s" (include "harmonydb.domain" .) }}
{{- /* Peers have a CA of their own: a client's certificate must not make it a peer. */}}
{{- if not .Values.tls.peerSecret }}
{{- $peer := dict "role" "peer" "hosts" (list $members) }}
{{- include "harmonydb.secrets" (dict "root" . "group" "peers" "holders" (list $peer)) }}
{{- end }}
{{- if not .Values.tls.serverSecret }}
{{- $hosts := concat (list $members "localhost") (include "harmonydb.serviceHosts" . | splitList " ") }}
{{- $server := dict "role" "server" "hosts" $hosts "ips" (list "127.0.0.1") }}
{{- include "harmonydb.secrets" (dict "root" . "group" "clients" "holders" (list $server (dict "role" "client"))) }}
{{- end }}
{{- end }}
