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

{{- define "harmonydb.directory" -}}
/var/lib/harmony/{{ .Values.storage.directory | default "data" }}
{{- end -}}

{{/* The options of harmony archive restore, as a list. Empty unless a restore is asked for. */}}
{{- define "harmonydb.restoreTarget" -}}
{{- $restore := .Values.restore | default dict -}}
{{- $targets := compact (list $restore.time $restore.mark $restore.index) -}}
{{- if gt (len $targets) 1 -}}
{{- fail "Set only one of restore.time, restore.mark and restore.index." -}}
{{- else if $targets -}}
{{- $options := list -}}
{{- range $name, $value := $restore -}}
{{- if $value -}}
{{- $text := ternary $value (int64 $value | toString) (kindIs "string" $value) -}}
{{- $options = concat $options (list (printf "--%s" $name) $text) -}}
{{- end -}}
{{- end -}}
{{ toJson $options }}
{{- end -}}
{{- end -}}

{{/* The data of an object in the cluster, for a list of the root, its kind and its name. Empty with helm template. */}}
{{- define "harmonydb.existing" -}}
{{ (lookup "v1" (index . 1) (first .).Release.Namespace (last .)).data | default dict | toYaml }}
{{- end -}}

{{/*
TLS Secrets that trust each other. One that exists keeps its certificate. No CA's key is stored, so a missing one gets
its certificate from a new CA, which is added to the ca.crt of all.
*/}}
{{- define "harmonydb.secrets" -}}
{{- $root := .root }}
{{- $days := int $root.Values.tls.validDays }}
{{- $secrets := dict }}
{{- $trusted := list }}
{{- $ca := "" }}
{{- range .holders }}
  {{- $name := printf "%s-%s-tls" (include "harmonydb.name" $root) .role }}
  {{- $data := include "harmonydb.existing" (list $root "Secret" $name) | fromYaml }}
  {{- if not $data }}
    {{- $ca = or $ca (genCA (printf "HarmonyDB %s %s" $.group (randAlphaNum 8)) $days) }}
    {{- $cert := genSignedCert .role (.ips | default list) (.hosts | default list) $days $ca }}
    {{- $data = dict "ca.crt" (b64enc $ca.Cert) "tls.crt" (b64enc $cert.Cert) "tls.key" (b64enc $cert.Key) }}
  {{- end }}
  {{- $pem := get $data "ca.crt" | b64dec }}
  {{- $trusted = concat $trusted (regexFindAll "(?s)-----BEGIN.*?END CERTIFICATE-----" $pem -1) }}
  {{- $_ := set $secrets $name $data }}
{{- end }}
{{- range $name, $data := $secrets }}
{{- if $ca }}
  {{- $_ := set $data "ca.crt" (uniq $trusted | join "\n" | printf "%s\n" | b64enc) }}
{{- end }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ $name }}
  labels: {{- include "harmonydb.labels" $root | nindent 4 }}
data: {{- toYaml $data | nindent 2 }}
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
