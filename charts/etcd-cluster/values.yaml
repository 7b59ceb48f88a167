# One EtcdCluster and its backup schedules. values.schema.json is generated from the definitions
# and validates these values. docs/api.md describes every field.

# Default: the release's name. An upgrade refuses another name, which would delete the cluster.
name: ""
labels: {}
annotations: {}

# spec of the EtcdCluster.
spec:
  replicas: 3
  storage:
    size: 8Gi
  # For a cluster with a standby, install the same values in both namespaces, with a schedule that has continuous.
  # pair: {sides: [shop/orders, dr/orders], primary: shop/orders}

# Backup schedules by name. Each is the spec of an EtcdBackupSchedule without clusterRef. The object is called
# <cluster>-<name>. This is a map, so that a second values file can override a single field.
#
# Beside a schedule to a bucket, the chart sets spec.bootstrap.restore.ifNoBackup to StartEmpty. A new cluster then
# starts from the newest state in the schedules' storages, or empty if they have nothing of it.
# It sets nothing beside spec.pair, or if spec.bootstrap has an import, a standby or a source, or is written as {}.
#
# schedules:
#   nightly:
#     schedule: "0 3 * * *"
#     destination:
#       s3: {bucket: backups, prefix: prod, region: eu-central-1, credentialsSecretRef: {name: s3-backups}}
#     verify: Restore
#     retention: {keepLast: 7, keepWeekly: 5, keepMonthly: 12}
#     rpoSeconds: 93600
#     encryption: {identitySecretRef: {name: backup-key}}
#     lock: {period: 7d}
#     continuous: {intervalSeconds: 10, window: 7d}
#     reverify: {schedule: "0 5 * * 0"}
#     copy:
#       destination:
#         gcs: {bucket: backups-copy, credentialsSecretRef: {name: gcs-backups}}
#       retention: {keepLast: 7}
schedules: {}

# A key of schedules, such as nightly. Its destination, encryption and job complete a spec.bootstrap.restore that has
# standby, or a source.location with only a key or a lineage. The destination cannot be a pvc.
restoreFromSchedule: ""

# NetworkPolicies for the members and the Jobs. DNS is always allowed. Each list replaces its default.
# The pods of spec.bootstrap.import.statefulSet are let through. Any other import needs a policy of your own.
networkPolicy:
  enabled: false
  # Who may connect to port 2379, as peers of a NetworkPolicy. The default is every pod of this namespace.
  clients:
    - podSelector: {}
  # The operator's pods. Change the namespace if the operator runs in another one.
  operator:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: quoin-system}}
      podSelector: {matchLabels: {app.kubernetes.io/name: quoin-operator}}
  # Who may read the metrics on port 2381.
  metrics: []
  # Where Jobs may connect, as egress rules. Add the port of your S3 server.
  # The identities of GKE and of EKS Pod Identity need a rule too. docs/security.md has the values for each cloud.
  storage:
    - ports: [{port: 443}]
