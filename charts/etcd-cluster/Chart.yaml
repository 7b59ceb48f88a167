apiVersion: v2
name: etcd-cluster
description: One etcd-compatible cluster run by Quoin's operator, with its backups
type: application
version: 0.17.0
appVersion: 0.17.0
kubeVersion: ">=1.32.0-0"
keywords: [etcd, backup]
# A release adds the addresses: see docs/releasing.md.
annotations:
  artifacthub.io/category: database
  artifacthub.io/license: Apache-2.0
