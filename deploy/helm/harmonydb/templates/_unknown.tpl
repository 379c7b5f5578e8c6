{{/*
The keys of values.yaml, which a template cannot read. A key with a list has only those keys below it. The others are
scalars, are free-form, or are checked by values.schema.json.
*/}}
{{- define "harmonydb.knownValues" -}}
image: [repository, tag, pullPolicy, pullSecrets]
replicas:
join:
clusterDomain:
tls:
storage: [size, directory, className]
archive:
restore:
backup: [enabled, interval, keep, size, className]
extraConfig:
resources:
podMonitor: [enabled, labels]
serviceAccount:
env:
envFrom:
extraVolumes:
extraVolumeMounts:
podLabels:
podAnnotations:
nodeSelector:
tolerations:
affinity:
topologySpreadConstraints:
podSecurityContext:
securityContext:
# A parent chart passes its global values, and by convention the dependency's condition.
global:
enabled:
{{- end -}}

{{/* Fails for unknown keys: a misspelt "archive" or "backup" would leave the cluster without one. */}}
{{- define "harmonydb.refuseUnknownValues" -}}
{{- $known := include "harmonydb.knownValues" . | fromYaml -}}
{{- $unknown := list -}}
{{- range $key, $value := .Values -}}
  {{- if not (hasKey $known $key) -}}
    {{- $unknown = append $unknown (quote $key) -}}
  {{- else if and (get $known $key) (kindIs "map" $value) -}}
    {{- range $child, $_ := $value -}}
      {{- if not (has $child (get $known $key)) -}}
        {{- $unknown = append $unknown (printf "%s.%s" $key $child | quote) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- with $unknown -}}
{{- fail (print "Correct or remove these unknown values: " (join ", " .) ". \"helm show values\" lists the others.") -}}
{{- end -}}
{{- end -}}
