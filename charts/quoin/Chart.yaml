apiVersion: v2
name: quoin
description: The operator of Quoin, an etcd-compatible store, with the definitions of its resources
type: application
# npm run generate copies both from src/lib/version.ts.
version: 0.17.0
appVersion: 0.17.0
# The oldest Kubernetes version that the tests run against. See docs/install.md.
kubeVersion: ">=1.32.0-0"
keywords: [etcd, operator, backup, disaster-recovery]
# A release adds the addresses: see docs/releasing.md.
annotations:
  artifacthub.io/category: database
  artifacthub.io/license: Apache-2.0
  artifacthub.io/operator: "true"
  artifacthub.io/operatorCapabilities: Deep Insights
  artifacthub.io/crds: |
    - kind: EtcdCluster
      version: v1alpha1
      name: etcdclusters.quoin.dev
      displayName: Cluster
      description: An etcd-compatible cluster with its volumes and certificates
    - kind: EtcdBackup
      version: v1alpha1
      name: etcdbackups.quoin.dev
      displayName: Backup
      description: One backup of a cluster
    - kind: EtcdBackupSchedule
      version: v1alpha1
      name: etcdbackupschedules.quoin.dev
      displayName: Backup schedule
      description: Regular or continuous backups, and their retention
    - kind: EtcdRestore
      version: v1alpha1
      name: etcdrestores.quoin.dev
      displayName: Restore
      description: Replaces a cluster's data from a backup
    - kind: EtcdUser
      version: v1alpha1
      name: etcdusers.quoin.dev
      displayName: User
      description: A user of a cluster
    - kind: EtcdRole
      version: v1alpha1
      name: etcdroles.quoin.dev
      displayName: Role
      description: Permissions on a cluster's keys
  artifacthub.io/crdsExamples: |
    - apiVersion: quoin.dev/v1alpha1
      kind: EtcdCluster
      metadata: {name: orders}
      spec: {replicas: 3, storage: {size: 1Gi}}
    - apiVersion: quoin.dev/v1alpha1
      kind: EtcdBackupSchedule
      metadata: {name: orders}
      spec:
        clusterRef: {name: orders}
        schedule: "0 3 * * *"
        destination:
          s3: {bucket: etcd-backups, credentialsSecretRef: {name: s3-keys}}
