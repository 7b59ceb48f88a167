{{/*
The cluster's spec. Beside a schedule to a bucket, a new cluster starts from its stored data, or empty if
there is none. An import, a pair and a standby find their data themselves. A source of the user's own, and an
empty spec.bootstrap, stay as they are.
*/}}
{{- define "etcd-cluster.spec" -}}
{{- $spec := .Values.spec }}
{{- $bootstrap := default dict $spec.bootstrap }}
{{- $source := dig "restore" "source" dict $bootstrap }}
{{- $isStandby := hasKey (default dict $bootstrap.restore) "standby" }}
{{- $isOff := and (or $spec.pair (and (hasKey $spec "bootstrap") (not $bootstrap))) (not .Values.restoreFromSchedule) }}
{{- $restore := dict }}
{{- if not (or $bootstrap.import $isOff) }}
  {{- with .Values.restoreFromSchedule }}
    {{- $schedule := get (default dict $.Values.schedules) . }}
    {{- if not $schedule }}
      {{- fail (printf "set restoreFromSchedule to a key of schedules: there is no schedule %s" .) }}
    {{- end }}
    {{- if $schedule.destination.pvc }}
      {{- fail (printf "set restoreFromSchedule to a schedule with s3, gcs or azure: the volume of %s would come back empty with its namespace" .) }}
    {{- end }}
    {{- /* A location and a standby need the storage. The standby of a pair would start again if its job changed. */}}
    {{- if or $source.location $isStandby $spec.pair }}
      {{- $restore = set (pick $schedule "encryption" "job") "source" (dict "location" $schedule.destination) }}
      {{- $source = ternary $source (omit $source "location") (hasKey (default dict $source.location) "key") }}
    {{- end }}
  {{- end }}
  {{- range .Values.schedules }}
    {{- if not (or .destination.pvc $source $isStandby) }}
      {{- $_ := set $restore "ifNoBackup" "StartEmpty" }}
    {{- end }}
  {{- end }}
{{- end }}
{{- with $restore }}
  {{- $spec = set (omit $spec "bootstrap") "bootstrap" (mergeOverwrite (dict "restore" (deepCopy .)) $bootstrap) }}
{{- end }}
{{- toYaml $spec }}
{{- end -}}
