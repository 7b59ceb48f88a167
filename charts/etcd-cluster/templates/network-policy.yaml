{{- with .Values.networkPolicy }}
{{- if .enabled }}
{{- /* An upgrade with --reuse-values keeps this default of earlier charts. */}}
{{- $anywhere := dict "namespaceSelector" dict "podSelector" (dict "matchLabels" (dict "app.kubernetes.io/name" "quoin-operator")) }}
{{- if has $anywhere (default list .operator) }}
  {{- fail "name the operator's namespace in networkPolicy.operator: it admits the operator's label from every namespace, and any pod can have that label. For an operator in quoin-system, leave the value out, and upgrade with --reset-then-reuse-values in place of --reuse-values" }}
{{- end }}
{{- $name := default $.Release.Name $.Values.name }}
{{- $members := dict "matchLabels" (dict "quoin.dev/cluster" $name "quoin.dev/component" "member") }}
{{- $backups := dict "matchLabels" (dict "quoin.dev/backup-of" $name) }}
{{- $others := dict "key" "quoin.dev/component" "operator" "NotIn" "values" (list "member") }}
{{- $volumeJobs := dict "matchLabels" (dict "quoin.dev/cluster" $name) "matchExpressions" (list $others) }}
{{- /* A policy sees the port of the DNS pod, not of its Service. On OpenShift that is 5353. */}}
{{- $dnsPorts := list }}
{{- range list 53 5353 }}
  {{- $dnsPorts = concat $dnsPorts (list (dict "port" . "protocol" "UDP") (dict "port" . "protocol" "TCP")) }}
{{- end }}
{{- $dns := dict "ports" $dnsPorts }}
{{- /*
With these fields the members outlive helm uninstall, and under default deny they need their policies.
Helm ignores the case of "keep" when it uninstalls, but not when it upgrades. So with a capital,
enabled=false still removes the policies.
*/}}
{{- $annotations := dict }}
{{- if or $.Values.spec.finalBackup $.Values.spec.deletionProtection }}
  {{- $annotations = dict "helm.sh/resource-policy" "Keep" }}
{{- end }}
{{- $old := list }}
{{- with dig "bootstrap" "import" "statefulSet" "" $.Values.spec }}
  {{- $pods := list }}
  {{- range $i, $_ := $.Values.spec.bootstrap.import.endpoints }}
    {{- $pods = append $pods (printf "%s-%d" $.Values.spec.bootstrap.import.statefulSet $i) }}
  {{- end }}
  {{- $byName := dict "key" "statefulset.kubernetes.io/pod-name" "operator" "In" "values" $pods }}
  {{- $old = list (dict "podSelector" (dict "matchExpressions" (list $byName))) }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-members
  namespace: {{ $.Release.Namespace }}
  {{- with $annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  podSelector: {{ toJson $members }}
  policyTypes: [Ingress, Egress]
  ingress:
    - from: [{podSelector: {{ toJson $members }}}]
      ports: [{port: 2380}]
    - from: {{ concat (list (dict "podSelector" $backups)) (default list .operator) (default list .clients) | toJson }}
      ports: [{port: 2379}]
    {{- with .metrics }}
    - from: {{ toJson . }}
      ports: [{port: 2381}]
    {{- end }}
    {{- with $old }}
    - from: {{ toJson . }}
      ports: [{port: 2379}, {port: 2380}]
    {{- end }}
  egress:
    - {{ toJson $dns }}
    {{- with $old }}
    - to: {{ toJson . }}
    {{- end }}
    - to: [{podSelector: {{ toJson $members }}}]
      ports: [{port: 2380}]
{{- $storage := .storage }}
{{- range $suffix, $jobs := dict "backup-jobs" $backups "volume-jobs" $volumeJobs }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-{{ $suffix }}
  namespace: {{ $.Release.Namespace }}
  {{- with $annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  podSelector: {{ toJson $jobs }}
  policyTypes: [Ingress, Egress]
  egress:
    - {{ toJson $dns }}
    {{- if eq $suffix "backup-jobs" }}
    - to: [{podSelector: {{ toJson $members }}}]
      ports: [{port: 2379}]
    {{- end }}
    {{- with $old }}
    - to: {{ toJson . }}
    {{- end }}
    {{- range $storage }}
    - {{ toJson . }}
    {{- end }}
{{- end }}
{{- end }}
{{- end }}
