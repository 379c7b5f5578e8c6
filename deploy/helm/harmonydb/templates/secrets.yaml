{{- if .Values.tls.enabled }}
{{- $members := printf "*.%s" (include "harmonydb.domain" .) }}
{{- $days := int .Values.tls.validDays }}
{{- /* Peers have a CA of their own: a client's certificate must not make it a peer. */}}
{{- if not .Values.tls.peerSecret }}
{{- $ca := genCA "HarmonyDB peers" $days }}
{{ include "harmonydb.secret" (dict "root" . "role" "peer" "ca" $ca "ips" list "hosts" (list $members)) }}
{{- end }}
{{- if not .Values.tls.serverSecret }}
{{- $ca := genCA "HarmonyDB clients" $days }}
{{- $hosts := concat (list $members "localhost") (include "harmonydb.serviceHosts" . | splitList " ") }}
{{ include "harmonydb.secret" (dict "root" . "role" "server" "ca" $ca "ips" (list "127.0.0.1") "hosts" $hosts) }}
{{ include "harmonydb.secret" (dict "root" . "role" "client" "ca" $ca "ips" list "hosts" list) }}
{{- end }}
{{- end }}
