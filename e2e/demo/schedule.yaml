# Nightly backups of the demo's cluster, and an archive of its log.
# In production, use a bucket: a volume can be lost with the cluster.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: quoin-demo-backups}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: quoin.dev/v1alpha1
kind: EtcdBackupSchedule
metadata: {name: quoin-demo}
spec:
  clusterRef: {name: quoin-demo}
  schedule: "0 3 * * *"
  continuous: {intervalSeconds: 1}
  verify: Restore
  retention: {keepLast: 3}
  destination:
    pvc: {claimName: quoin-demo-backups}
