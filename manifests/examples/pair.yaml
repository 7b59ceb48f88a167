# A cluster and its standby. Apply this file unchanged in the namespaces shop and dr. See docs/switchover.md.
# Both need the Secret s3-keys, and the same Secrets from one run of pair-secrets.sh.
apiVersion: quoin.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: orders
spec:
  pair:
    sides: [shop/orders, dr/orders]
    primary: shop/orders # change this on both sides to switch over
  replicas: 3
  storage: {size: 8Gi}
  auth: {enabled: true}
  # The operator's own CA would differ between the sides, and be lost with its namespace.
  tls:
    client:
      mode: Secret
      secretRef: {name: orders-tls-server}
      clientSecretRef: {name: orders-tls-root}
      applicationSecretRef: {name: orders-tls-app}
---
apiVersion: quoin.dev/v1alpha1
kind: EtcdBackupSchedule
metadata:
  name: nightly
spec:
  clusterRef: {name: orders}
  schedule: "0 3 * * *"
  verify: Restore
  retention: {keepDaily: 7, keepMonthly: 12}
  continuous: {intervalSeconds: 10, window: 7d}
  encryption:
    identitySecretRef: {name: backup-key}
  destination:
    s3: {bucket: etcd-backups, prefix: production, credentialsSecretRef: {name: s3-keys}}
---
apiVersion: quoin.dev/v1alpha1
kind: EtcdRole
metadata:
  name: app
spec:
  clusterRef: {name: orders}
  permissions:
    - {access: ReadWrite, prefix: ""}
---
apiVersion: quoin.dev/v1alpha1
kind: EtcdUser
metadata:
  name: app
spec:
  clusterRef: {name: orders}
  roles: [app]
  # A generated password would differ between the sides.
  authentication:
    type: Password
    passwordSecretRef: {name: app-password}
