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
    {{- with .Values.spec.pair }}
    {{- $side := printf "%s/%s" $.Release.Namespace $name }}
    {{- if not (has $side .sides) }}
      {{- fail (printf "put %s into spec.pair.sides, or change the release's namespace or the value name: the sides are %s" $side (join " and " .sides)) }}
    {{- end }}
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
  {{- /* A new cluster waits for its schedules, so Argo CD must not hold them back for a later wave. */}}
  {{- $annotations := pick (default dict $.Values.annotations) "argocd.argoproj.io/sync-wave" }}
  {{- if hasKey $spec "encryption" }}
  {{- /* If the CRD lacks the field, Helm 3 only warns and drops it. The operator then sees the annotation, and takes no backup. */}}
  {{- $_ := set $annotations "quoin.dev/encrypted" "true" }}
  {{- end }}
  {{- with $annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  clusterRef: {name: {{ $name }}}
  {{- toYaml $spec | nindent 2 }}
{{- end }}
