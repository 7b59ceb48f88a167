# Values of the operator's chart. values.schema.json refuses what is not listed here.
# Helm removes the default of a key that you leave empty (`workers:`). If the key is required, the schema
# then reports it as missing. Give it a value or leave it out.

# The operator's image. Members and backup Jobs use it too, unless serverImage or their EtcdCluster
# names another one.
image:
  repository: quoin
  # Default: the chart's appVersion.
  tag: ""
  # A digest (sha256:...) takes precedence over the tag.
  digest: ""
  pullPolicy: IfNotPresent
  # Names of Secrets in the release's namespace, for the operator's own pods. Members and Jobs have
  # spec.image.pullSecrets of their EtcdCluster.
  pullSecrets: []
# Image of members whose EtcdCluster names none. Default: the operator's own.
serverImage: ""

# Namespaces to serve. Empty means all. Listed namespaces must exist, and the operator gets a Role in
# each instead of a ClusterRole. Two operators must not serve the same namespace.
watchNamespaces: []

# What the writers of Quoin's resources may use beyond their namespace. See docs/security.md#untrusted-namespaces.
untrustedNamespaces:
  # false allows everything. It is only for a Kubernetes in which every writer is an administrator.
  enabled: true
  # Names of ClusterIssuers, or Kind.group/name for an external issuer. cert-manager's Issuers are always allowed.
  allowedClusterIssuers: []
  # NodePort, LoadBalancer or both. ClusterIP is always allowed.
  allowedServiceTypes: []
  # Names or addresses in an import's endpoints. Pods of the cluster's namespace are always allowed.
  allowedImportHosts: []

# Do not set this. It shows the chart that --reuse-values has not replaced its defaults by older ones.
defaultsVersion: 1

# One replica is the leader. The others are on standby.
replicas: 2
# How many objects are reconciled at the same time.
workers: 4
logLevel: info
# TLS mode of new clusters that set none in spec.tls: Operator (a CA for each cluster) or Disabled.
# Existing clusters keep their mode.
defaultTls: Operator
# Kubernetes' DNS domain, for the certificates of new clusters. Default: that of the operator's pod.
clusterDomain: ""
# User and group of the operator's pods and of new clusters: 65532 (Fixed), or left to admission
# (Assigned). Auto is Assigned on OpenShift and Fixed elsewhere.
podIds: Auto

crds:
  # Installs and upgrades the custom resource definitions. `helm uninstall` never deletes them.
  # Set it to false if another release or tool installs them.
  install: true
  # Also installs the admission policies in policies/, which enforce spec.deletionProtection.
  policies: true

rbac:
  # If false, you must grant the permissions in rules.yaml to the ServiceAccount yourself.
  create: true
  # Adds Quoin's resources to the built-in roles admin, edit and view.
  userRoles: true
  # If false, the operator cannot access Secrets or cert-manager's Certificates. Then no cluster can use
  # TLS or spec.auth, and defaultTls must be Disabled.
  tls: true

serviceAccount:
  create: true
  # Default: the name of the operator's Deployment.
  name: ""
  annotations: {}

# null removes a default here, as in `limits: null`.
# On a busy node the operator gets only the CPU that it requests. With too little, it cannot renew its
# Lease in time, and restarts.
resources:
  requests: {cpu: 200m, memory: 96Mi}
  limits: {memory: 384Mi}
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
# By default the replicas are spread over different nodes if possible.
topologySpreadConstraints: []
priorityClassName: ""

podDisruptionBudget:
  # Lets a drain evict one replica at a time. Applies only with more than one replica.
  enabled: true

metrics:
  # A Service for Prometheus, port 8080. ipFamilyPolicy: PreferDualStack gives it both IP families.
  service: {enabled: true, labels: {}, annotations: {}, ipFamilyPolicy: ""}
  # The next three need the Prometheus operator's definitions.
  serviceMonitor: {enabled: false, labels: {}, interval: 30s}
  # Scrapes the members of every cluster in the watched namespaces.
  # etcdMixin labels them as etcd's own dashboard and alert rules expect. See docs/monitoring.md.
  podMonitor: {enabled: false, labels: {}, interval: 30s, etcdMixin: false}
  prometheusRule:
    enabled: false
    labels: {}
    # The URL where docs/runbooks is published. Each alert's runbook_url starts with it.
    runbookBaseUrl: docs/runbooks
  # A ConfigMap with the Grafana dashboards, for the dashboard sidecar of Grafana's chart.
  dashboards:
    enabled: false
    # Default: the release's namespace.
    namespace: ""
    # The labels that the sidecar looks for. Default: grafana_dashboard: "1".
    labels: {}
    annotations: {}
