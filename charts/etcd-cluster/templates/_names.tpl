{{/* The label helm.sh/chart. A version can have a "+", as under Flux, and a label cannot. */}}
{{- define "etcd-cluster.chart" -}}
{{- printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 | trimAll "-_." -}}
{{- end -}}

{{/* Where this chart is in its parent, such as charts/main. Empty if it has no parent. */}}
{{- define "etcd-cluster.path" -}}
{{- .Template.BasePath | splitList "/" | rest | initial | join "/" -}}
{{- end -}}
