{{/* Name of the operator's objects: quoin-operator for a release called quoin. */}}
{{- define "quoin.name" -}}
{{- if contains "quoin" .Release.Name -}}
{{- printf "%s-operator" .Release.Name | trunc 63 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-quoin-operator" .Release.Name | trunc 63 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}

{{- define "quoin.serviceAccount" -}}
{{- if .Values.serviceAccount.create -}}
{{- default (include "quoin.name" .) .Values.serviceAccount.name -}}
{{- else -}}
{{- required "set serviceAccount.name to the ServiceAccount to use, or serviceAccount.create to true" .Values.serviceAccount.name -}}
{{- end -}}
{{- end -}}

{{- define "quoin.selector" -}}
app.kubernetes.io/name: quoin-operator
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{- define "quoin.labels" -}}
{{ include "quoin.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 | trimAll "-_." }}
{{- end -}}

{{- define "quoin.image" -}}
{{- with .Values.image -}}
{{ .repository }}:{{ default $.Chart.AppVersion .tag }}{{ with .digest }}@{{ . }}{{ end }}
{{- end -}}
{{- end -}}

{{/* Security context of the operator's and the test's pods. It meets the "restricted" standard. */}}
{{- define "quoin.podSecurity" -}}
{{- $ids := default "Auto" .Values.podIds -}}
{{- $isOpenShift := .Capabilities.APIVersions.Has "security.openshift.io/v1" -}}
runAsNonRoot: true
{{- if or (eq $ids "Fixed") (and (eq $ids "Auto") (not $isOpenShift)) }}
runAsUser: 65532
runAsGroup: 65532
{{- end }}
seccompProfile: {type: RuntimeDefault}
{{- end -}}
{{- define "quoin.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end -}}

{{/*
"true" or "false". An upgrade with --reuse-values keeps an earlier chart's default enabled=false, which
nobody has chosen. Such values have no defaultsVersion.
*/}}
{{- define "quoin.isUntrusted" -}}
{{- $values := default dict .Values.untrustedNamespaces -}}
{{- or (ne (toString $values.enabled) "false") (not (hasKey .Values "defaultsVersion")) -}}
{{- end -}}

{{/* Flags the operator and its check share. */}}
{{- define "quoin.scopeArgs" -}}
{{- with .Values.watchNamespaces }}
- --watch-namespaces={{ join "," . }}
{{- end }}
- --leader-election-name={{ include "quoin.name" . }}
{{- end -}}

{{/* apiVersion repeats the API server's default. Without it, a server-side apply by a second tool conflicts. */}}
{{- define "quoin.podEnv" -}}
- name: POD_NAME
  valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.name}}
- name: POD_NAMESPACE
  valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.namespace}}
{{- end -}}
