# A cluster that passes `kubectl quoin check`: see docs/production.md.
# Put your bucket into the schedule, and create its two Secrets first: see docs/backup-storage.md and docs/backup-protection.md.
#
# The priority class lets members displace ordinary pods. The built-in system classes would not work
# everywhere: GKE refuses them outside kube-system.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: etcd-members
value: 1000000
---
apiVersion: quoin.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: orders
spec:
  replicas: 3
  version: 0.17.0
  deletionProtection: true
  # Every client needs an EtcdUser, such as the one below.
  auth: {enabled: true}
  # A new cluster starts from the newest state in its schedule's bucket, or empty on the first day.
  bootstrap:
    restore: {ifNoBackup: StartEmpty}
  # These are the default modes. docs/tls.md describes the others, and docs/tls-switch.md how to switch.
  tls:
    client:
      mode: Operator
      extraHosts: [etcd.orders.example.com] # other names that clients dial
    peer: {mode: Operator}
  storage:
    size: 40Gi
    storageClassName: fast
    retentionPolicy:
      whenDeleted: Retain
      whenScaled: Delete
  etcdOptions:
    quotaBackendBytes: 2147483648
    autoCompactionMode: periodic
    autoCompactionRetention: 1h
  # Memory is 1Gi plus twice the quota. See docs/sizing.md.
  resources:
    requests: {cpu: "1", memory: 5Gi}
    limits: {memory: 5Gi}
  pod:
    priorityClassName: etcd-members
    # One member in each zone. Without minDomains, members would crowd into the zones that have nodes
    # first, and could not return to their volumes once another zone has one.
    # With two zones, set minDomains to 2. With one, remove the constraint. Otherwise members stay Pending.
    topologySpreadConstraints:
      - maxSkew: 1
        minDomains: 3
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
        labelSelector:
          matchLabels: {quoin.dev/cluster: orders}
---
apiVersion: quoin.dev/v1alpha1
kind: EtcdBackupSchedule
metadata:
  name: nightly
spec:
  clusterRef: {name: orders}
  schedule: "0 3 * * *"
  verify: Restore
  continuous: {window: 7d}
  rpoSeconds: 60
  retention: {keepDaily: 7, keepMonthly: 12}
  encryption:
    identitySecretRef: {name: backup-key}
  destination:
    s3: {bucket: etcd-backups, prefix: production, credentialsSecretRef: {name: s3-keys}}
---
apiVersion: quoin.dev/v1alpha1
kind: EtcdRole
metadata:
  name: shop
spec:
  clusterRef: {name: orders}
  permissions:
    - {access: ReadWrite, prefix: /shop/}
---
# The application mounts the Secret shop-credentials.
apiVersion: quoin.dev/v1alpha1
kind: EtcdUser
metadata:
  name: shop
spec:
  clusterRef: {name: orders}
  roles: [shop]
---
# Admits this namespace, the operator and Prometheus. docs/security.md has policies that also limit where pods connect.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: orders-members
spec:
  podSelector:
    matchLabels: {quoin.dev/cluster: orders, quoin.dev/component: member}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {matchLabels: {quoin.dev/cluster: orders, quoin.dev/component: member}}}]
      ports: [{port: 2380}]
    - from:
        - podSelector: {}
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: quoin-system}}
          podSelector: {matchLabels: {app.kubernetes.io/name: quoin-operator}}
      ports: [{port: 2379}]
    - from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}]
      ports: [{port: 2381}]
