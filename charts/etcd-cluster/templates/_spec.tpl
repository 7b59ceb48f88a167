{{/* The cluster's spec, with the bootstrap.restore that restoreFromSchedule stands for. */}}
{{- define "etcd-cluster.spec" -}}
{{- $spec := .Values.spec }}
{{- with and (not (dig "bootstrap" "import" "" $spec)) .Values.restoreFromSchedule }}
  {{- $schedule := get (default dict $.Values.schedules) . }}
  {{- if not $schedule }}
    {{- fail (printf "set restoreFromSchedule to a key of schedules: there is no schedule %s" .) }}
  {{- end }}
  {{- if hasKey $schedule.destination "pvc" }}
    {{- fail (printf "set restoreFromSchedule to a schedule with s3, gcs or azure: the volume of %s would come back empty with its namespace" .) }}
  {{- end }}
  {{- if eq (toString $schedule.verify) "None" }}
    {{- fail (printf "set verify of schedule %s to Checksum or Restore: restoreFromSchedule takes only verified backups" .) }}
  {{- end }}
  {{- $restore := pick $schedule "encryption" "job" }}
  {{- $_ := set $restore "source" (dict "location" $schedule.destination) }}
  {{- if not (or (dig "bootstrap" "restore" "source" "location" "key" "" $spec) (include "etcd-cluster.restoreMarks" $)) }}
    {{- $_ = set $restore "ifNoBackup" "StartEmpty" }}
  {{- end }}
  {{- $bootstrap := mergeOverwrite (dict "restore" (deepCopy $restore)) (default dict $spec.bootstrap) }}
  {{- $spec = set (omit $spec "bootstrap") "bootstrap" $bootstrap }}
{{- end }}
{{- toYaml $spec }}
{{- end -}}

{{- /* An older definition drops a target and standby. The operator then sees these annotations, and starts no member. */}}
{{- define "etcd-cluster.restoreMarks" -}}
{{- $restore := dig "bootstrap" "restore" dict .Values.spec }}
{{- if pick (default dict $restore.source) "targetTime" "targetRevision" "targetIndex" "history" }}
quoin.dev/targeted: "true"
{{- end }}
{{- if hasKey $restore "standby" }}
quoin.dev/standby: "true"
{{- end }}
{{- end -}}
