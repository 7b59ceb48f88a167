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
  {{- if not (or (dig "bootstrap" "restore" "source" "location" "key" "" $spec) (include "etcd-cluster.hasTargetOrStandby" $)) }}
    {{- $_ = set $restore "ifNoBackup" "StartEmpty" }}
  {{- end }}
  {{- $bootstrap := mergeOverwrite (dict "restore" (deepCopy $restore)) (default dict $spec.bootstrap) }}
  {{- $spec = set (omit $spec "bootstrap") "bootstrap" $bootstrap }}
{{- end }}
{{- toYaml $spec }}
{{- end -}}

{{- /* Not empty if the restore names a point in the archive, or makes a standby. */}}
{{- define "etcd-cluster.hasTargetOrStandby" -}}
{{- $restore := dig "bootstrap" "restore" dict .Values.spec }}
{{- $target := pick (default dict $restore.source) "targetTime" "targetRevision" "targetIndex" "history" }}
{{- if or $target (hasKey $restore "standby") }}true{{ end }}
{{- end -}}
