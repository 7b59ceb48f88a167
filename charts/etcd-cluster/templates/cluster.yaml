{{- $name := default .Release.Name .Values.name }}
{{- include "etcd-cluster.checkUpgrade" . }}
apiVersion: quoin.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- with .Values.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    app.kubernetes.io/instance: {{ .Release.Name }}
    helm.sh/chart: {{ include "etcd-cluster.chart" . }}
  annotations:
    {{- with .Values.annotations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    {{- with include "etcd-cluster.restoreMarks" . }}
    {{- trim . | nindent 4 }}
    {{- end }}
    {{- if eq (toString (dig "repair" "sickMembers" "" .Values.spec)) "false" }}
    {{- /* An older definition drops the field. The operator then sees the annotation, and replaces no sick member. */}}
    quoin.dev/keeps-sick-members: "true"
    {{- end }}
    {{- with .Values.spec.pair }}
    {{- $side := printf "%s/%s" $.Release.Namespace $name }}
    {{- if not (has $side .sides) }}
      {{- fail (printf "put %s into spec.pair.sides, or change the release's namespace or the value name: the sides are %s" $side (join " and " .sides)) }}
    {{- end }}
    {{- /* An older definition drops the field. The operator then sees the annotation, and starts no new cluster. */}}
    quoin.dev/pair: "true"
    {{- end }}
    quoin.dev/chart-replicas: {{ .Values.spec.replicas | quote }}
    {{- with include "etcd-cluster.path" . }}
    quoin.dev/chart-path: {{ . }}
    {{- end }}
spec: {{- include "etcd-cluster.spec" . | nindent 2 }}
{{- range $schedule, $spec := .Values.schedules }}
---
apiVersion: quoin.dev/v1alpha1
kind: EtcdBackupSchedule
metadata:
  name: {{ $name }}-{{ $schedule }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- with $.Values.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    app.kubernetes.io/instance: {{ $.Release.Name }}
    helm.sh/chart: {{ include "etcd-cluster.chart" $ }}
  {{- if hasKey $spec "encryption" }}
  {{- /* An older definition drops the field. The operator then sees the annotation, and takes no backup. */}}
  annotations:
    quoin.dev/encrypted: "true"
  {{- end }}
spec:
  clusterRef: {name: {{ $name }}}
  {{- toYaml $spec | nindent 2 }}
{{- end }}
