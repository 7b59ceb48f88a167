apiVersion: v2
name: quoin
description: The operator of Quoin, an etcd-compatible store, with the definitions of its resources
type: application
# npm run generate copies both from src/lib/version.ts.
version: 0.9.0
appVersion: 0.9.0
# The oldest Kubernetes version that the tests run against. See docs/install.md.
kubeVersion: ">=1.32.0-0"
keywords: [etcd, operator, backup, disaster-recovery]
