apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "quoin.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "quoin.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels: {{- include "quoin.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- include "quoin.selector" . | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "quoin.serviceAccount" . }}
      terminationGracePeriodSeconds: 15
      securityContext: {{- include "quoin.podSecurity" . | nindent 8 }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ . }}
        {{- end }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        {{- if .Values.topologySpreadConstraints }}
        {{- toYaml .Values.topologySpreadConstraints | nindent 8 }}
        {{- else }}
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "quoin.selector" . | nindent 14 }}
        {{- end }}
      containers:
        - name: operator
          image: {{ include "quoin.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - operator
            - --leader-elect
            {{- include "quoin.scopeArgs" . | trim | nindent 12 }}
            - --metrics-bind-address=:8080
            - --health-probe-bind-address=:8081
            - --server-image={{ default (include "quoin.image" .) .Values.serverImage }}
            - --default-tls={{ default "Operator" .Values.defaultTls }}
            {{- with default "" .Values.clusterDomain }}
            - --cluster-domain={{ . }}
            {{- end }}
            {{- if ne (default "Auto" .Values.podIds) "Auto" }}
            - --pod-ids={{ .Values.podIds }}
            {{- end }}
            - --untrusted-namespaces={{ include "quoin.isUntrusted" . }}
            {{- if eq (include "quoin.isUntrusted" .) "true" }}
            {{- with (.Values.untrustedNamespaces).allowedClusterIssuers }}
            - --allowed-cluster-issuers={{ join "," . }}
            {{- end }}
            {{- with (.Values.untrustedNamespaces).allowedServiceTypes }}
            - --allowed-service-types={{ join "," . }}
            {{- end }}
            {{- with (.Values.untrustedNamespaces).allowedImportHosts }}
            - {{ printf "--allowed-import-hosts=%s" (join "," .) | quote }}
            {{- end }}
            {{- end }}
            - --workers={{ .Values.workers }}
            - --log-level={{ .Values.logLevel }}
          env: {{- include "quoin.podEnv" . | nindent 12 }}
          ports:
            - {name: metrics, containerPort: 8080}
            - {name: health, containerPort: 8081}
          livenessProbe:
            httpGet: {path: /healthz, port: health}
            periodSeconds: 20
            timeoutSeconds: 5
            failureThreshold: 3
          readinessProbe:
            httpGet: {path: /readyz, port: health}
            periodSeconds: 2
            timeoutSeconds: 3
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {{- include "quoin.containerSecurity" . | nindent 12 }}
{{- if and .Values.podDisruptionBudget.enabled (gt (int .Values.replicas) 1) }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "quoin.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "quoin.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  # An operator that never becomes ready must not stop a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "quoin.selector" . | nindent 6 }}
{{- end }}
