{{/* Short enough for the suffixes of pods, Services and Secrets. */}}
{{- define "harmonydb.name" -}}
{{- $name := ternary .Release.Name (printf "%s-harmonydb" .Release.Name) (contains "harmony" .Release.Name) -}}
{{- $name | trunc 48 | trimSuffix "-" -}}
{{- end -}}

{{/* A member's host is its pod's name in this domain. */}}
{{- define "harmonydb.domain" -}}
{{ include "harmonydb.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* The names under which clients reach the Service, separated by spaces. */}}
{{- define "harmonydb.serviceHosts" -}}
{{- $name := include "harmonydb.name" . -}}
{{- $service := printf "%s.%s" $name .Release.Namespace -}}
{{ $name }} {{ $service }} {{ $service }}.svc {{ $service }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "harmonydb.scheme" -}}
{{ ternary "https" "http" .Values.tls.enabled }}
{{- end -}}

{{- define "harmonydb.selector" -}}
app.kubernetes.io/name: harmonydb
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "harmonydb.labels" -}}
{{ include "harmonydb.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{/* The chart's own labels win, because its selectors need them. */}}
{{- define "harmonydb.podLabels" -}}
{{ merge (include "harmonydb.labels" . | fromYaml) (.Values.podLabels | default dict) | toYaml }}
{{- end -}}

{{/* Empty for the namespace's default account. */}}
{{- define "harmonydb.serviceAccount" -}}
{{- with .Values.serviceAccount -}}
{{ if .name }}{{ .name }}{{ else if .create }}{{ include "harmonydb.name" $ }}{{ end }}
{{- end -}}
{{- end -}}

{{/* A TLS Secret. One that exists keeps its content, so that an upgrade does not replace the CA. */}}
{{- define "harmonydb.secret" -}}
{{- $name := printf "%s-%s-tls" (include "harmonydb.name" .root) .role -}}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ $name }}
  labels: {{- include "harmonydb.labels" .root | nindent 4 }}
data:
{{- with (lookup "v1" "Secret" .root.Release.Namespace $name).data }}
  {{- toYaml . | nindent 2 }}
{{- else }}
  {{- $cert := genSignedCert .role .ips .hosts (int .root.Values.tls.validDays) .ca }}
  ca.crt: {{ .ca.Cert | b64enc }}
  tls.crt: {{ $cert.Cert | b64enc }}
  tls.key: {{ $cert.Key | b64enc }}
{{- end }}
{{- end -}}

{{- define "harmonydb.claim" -}}
spec:
  accessModes: [ReadWriteOnce]
  {{- with .className }}
  storageClassName: {{ . | quote }}
  {{- end }}
  resources:
    requests:
      storage: {{ .size }}
{{- end -}}
