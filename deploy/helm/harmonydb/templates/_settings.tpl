{{/*
The settings whose change restarts the pods. The member list and "join" are not among them: a running member takes the
membership from the cluster, so scaling and repairs leave it alone.
*/}}
{{- define "harmonydb.settings" -}}
harmony {
  name = ${POD_NAME}
  data-dir = {{ include "harmonydb.directory" . | quote }}
  peer.listen = "0.0.0.0:4053"
  server.listen = "0.0.0.0:2379"
  server.console.hosts = {{ include "harmonydb.serviceHosts" . | splitList " " | toJson }}
  # Probes cannot show a certificate, so health and metrics have a clear-text port.
  server.metrics-urls = ["http://0.0.0.0:2381"]
  {{- if .Values.tls.enabled }}
  server.insecure-metrics = on
  {{- range list "server" "peer" }}
  {{ . }}.tls {
    cert-file = "/etc/harmony-tls/{{ . }}/tls.crt"
    key-file = "/etc/harmony-tls/{{ . }}/tls.key"
    trusted-ca-file = "/etc/harmony-tls/{{ . }}/ca.crt"
  }
  {{- end }}
  peer.tls.allowed-names = ["*.{{ include "harmonydb.domain" . }}"]
  {{- else }}
  server.insecure = on
  {{- end }}
  {{- if (.Values.archive).url }}
  {{- include "harmonydb.archive" .Values.archive | nindent 2 }}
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
{{ . }}
{{- end }}
{{- end -}}

{{/* Any value can be missing: "helm upgrade --reuse-values" does not add the defaults of a newer chart. */}}
{{- define "harmonydb.archive" -}}
{{- if not (or .keySecret .keyFile .unencrypted) }}
{{- fail (print "archive.url needs archive.keySecret, archive.keyFile or archive.unencrypted=true. "
  "See docs/operate/deployment.md.") }}
{{- end }}
{{- if and .keySecret .keyFile }}
{{- fail "Set only one of archive.keySecret and archive.keyFile." }}
{{- end -}}
archive {
  url = {{ .url | quote }}
  {{- with include "harmonydb.archiveKeyFile" . }}
  key-file = {{ . | quote }}
  {{- end }}
  {{- range $name, $value := omit . "url" "keySecret" "keySecretKey" "keyFile" }}
  {{ kebabcase $name }} = {{ toJson $value }}
  {{- end }}
}
{{- end -}}

{{- define "harmonydb.archiveKeyFile" -}}
{{ if .keySecret }}/etc/harmony-archive/key{{ else if .keyFile }}{{ .keyFile }}{{ end }}
{{- end -}}
