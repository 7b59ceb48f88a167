{{/* Refuses an upgrade that would delete this chart's cluster or undo a `kubectl scale`. */}}
{{- define "etcd-cluster.checkUpgrade" -}}
{{- if and .Release.IsUpgrade (.Capabilities.APIVersions.Has "quoin.dev/v1alpha1/EtcdCluster") }}
  {{- $name := default .Release.Name .Values.name }}
  {{- range (lookup "quoin.dev/v1alpha1" "EtcdCluster" .Release.Namespace "").items }}
    {{- $annotations := default dict .metadata.annotations }}
    {{- $isOurs := eq (get $annotations "meta.helm.sh/release-name") $.Release.Name }}
    {{- if and $isOurs (not .metadata.deletionTimestamp) }}
      {{- if eq .metadata.name $name }}
        {{- include "etcd-cluster.checkReplicas" (dict "live" . "wanted" $.Values.spec.replicas) }}
      {{- else if and (include "etcd-cluster.made" (dict "root" $ "live" .)) (ne (get $annotations "helm.sh/resource-policy") "keep") }}
        {{- fail (printf "set name back to %[1]s: with the name %[2]s Helm would delete EtcdCluster %[1]s and make an empty one. To keep it beside the new one, without its backup schedules, first run: kubectl -n %[3]s annotate etcdcluster %[1]s helm.sh/resource-policy=keep" .metadata.name $name .metadata.namespace) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end -}}

{{/*
Not empty if this copy of the chart made a cluster of the release. A parent chart can have several
copies, and clusters of its own. For a cluster without the annotation, the label shows the copy's alias.
*/}}
{{- define "etcd-cluster.made" -}}
{{- $path := include "etcd-cluster.path" .root }}
{{- $livePath := dig "annotations" "quoin.dev/chart-path" "" .live.metadata }}
{{- $hasAlias := dig "labels" "helm.sh/chart" "" .live.metadata | regexMatch (printf `^%s-v?\d+\.` .root.Chart.Name) }}
{{- if or (not $path) (eq $livePath $path) (and (not $livePath) $hasAlias) }}true{{ end }}
{{- end -}}

{{/*
The annotation holds the number that the chart set last. For a cluster without it, managedFields show
whether it was scaled.
*/}}
{{- define "etcd-cluster.checkReplicas" -}}
{{- $metadata := .live.metadata }}
{{- $now := int .live.spec.replicas }}
{{- $isScaled := false }}
{{- with get $metadata.annotations "quoin.dev/chart-replicas" }}
  {{- $isScaled = ne (int .) $now }}
{{- else }}
  {{- range $metadata.managedFields }}
    {{- $isScaled = or $isScaled (eq (get . "subresource") "scale") }}
  {{- end }}
{{- end }}
{{- if and $isScaled (ne (int .wanted) $now) }}
  {{- fail (printf "set spec.replicas to %[1]d: EtcdCluster %[3]s was scaled to %[1]d outside Helm, and the values say %[2]d. Or first run: kubectl -n %[4]s scale etcdcluster %[3]s --replicas=%[2]d. Helm 4 needs --force-conflicts the next time it changes the number" $now (int .wanted) $metadata.name $metadata.namespace) }}
{{- end }}
{{- end -}}
