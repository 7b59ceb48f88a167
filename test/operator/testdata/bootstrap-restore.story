# A new cluster from a backup: the seed's Job restores instead of making an empty keyspace. A backup that
# is not there is waited for; a wrong one may be replaced until the seed is filled.
create {replicas: 3, bootstrap: {restore: {source: {backupRef: {name: b1}}}}}
backup missing
run
  latch clusterToken=token1 seed=a-m2 version=1.0.0 image=quoin:1.0.0 defaultQuotaBytes=214748365 podDefaults=3 resilienceDefaults=1 memoryRequestMiB=256
  apply Service a-peer
  apply Service a-client that selects nothing
  apply PodDisruptionBudget a minAvailable=2
  = Available=False(Bootstrapping) Progressing=False(RestoreSourceMissing) Degraded=True(RestoreSourceMissing) Reconciling
  = members none
  = BackupNotFound: there is no EtcdBackup of that name
  = Nothing was restored; spec.bootstrap.restore may be changed.
restores HashMismatch
backup b1
run
  latch transition=Restore/Restoring
  create PersistentVolumeClaim data-a-m2
  create Job a-m2-init
  = Available=False(Bootstrapping) Progressing=True(Restoring) Degraded=True(RestoreFailed) Reconciling
  = members none
  = HashMismatch: the data does not match its checksum
  = The stored object is not what it should be.
  = No cluster was formed and the backup is untouched.
  = - To retry now, delete Job a-m2-init
  = - To restore an earlier state, name an older backup in source.location.key (kubectl quoin backup list shows them)
  = restore Restoring: starting restore bootstrap/c61b2fe5362d4cb1 with seed a-m2
edit {bootstrap: {restore: {source: {backupRef: {name: b2}}}}}
restores 1000000100
backup b2
run
  latch transition=Restore/Restoring
  delete PersistentVolumeClaim data-a-m2
  delete Job a-m2-init
  create PersistentVolumeClaim data-a-m2
  create Job a-m2-init
  volume data-a-m2 initialCluster a-m2=http://a-m2-0.a-peer.ns.svc:2380
  latch transition=Restore/Validating
  apply StatefulSet a-m2
  latch clusterID=c1 transition=Restore/Growing
  apply Service a-client
  delete Job a-m2-init
  latch joining=a-m71
  create PersistentVolumeClaim data-a-m71
  memberAdd a-m71
  volume data-a-m71 initialCluster a-m2=http://a-m2-0.a-peer.ns.svc:2380,a-m71=http://a-m71-0.a-peer.ns.svc:2380
  apply StatefulSet a-m71
  latch joining=a-m89
  create PersistentVolumeClaim data-a-m89
  volume data-a-m89 initialCluster a-m2=http://a-m2-0.a-peer.ns.svc:2380,a-m71=http://a-m71-0.a-peer.ns.svc:2380,a-m89=http://a-m89-0.a-peer.ns.svc:2380
  apply StatefulSet a-m89
  memberPromote a-m71
  memberAdd a-m89
  memberPromote a-m89
  latch joining=-
  latch transition=Restore/Completed
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m2* a-m71 a-m89
  = restore Completed: 3 members serve; HashKV at revision 1000000100 is the same on all
# Once the cluster has formed, the field has no effect.
edit {bootstrap: {restore: {source: {backupRef: {name: b3}}}}}
run
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m2* a-m71 a-m89
  = restore Completed: 3 members serve; HashKV at revision 1000000100 is the same on all
volumes
  = data-a-m2 of token1
  = data-a-m71 of token1
  = data-a-m89 of token1
# No restore after all.
create {replicas: 1, bootstrap: {restore: {source: {backupRef: {name: b1}}}}}
restores AccessDenied
backup b1
run
  latch clusterToken=token1 seed=a-m2 version=1.0.0 image=quoin:1.0.0 defaultQuotaBytes=214748365 podDefaults=3 resilienceDefaults=1 memoryRequestMiB=256
  apply Service a-peer
  apply Service a-client that selects nothing
  apply PodDisruptionBudget a minAvailable=1
  latch transition=Restore/Restoring
  create PersistentVolumeClaim data-a-m2
  create Job a-m2-init
  = Available=False(Bootstrapping) Progressing=True(Restoring) Degraded=True(RestoreFailed) Reconciling
  = members none
  = AccessDenied: the Job is denied access
  = The stored object is not what it should be.
  = No cluster was formed and the backup is untouched.
  = - To retry now, delete Job a-m2-init
  = restore Restoring: starting restore bootstrap/c61b2fe5362d4cb1 with seed a-m2
edit {bootstrap: {}}
run
  apply Service a-client
  latch transition=-
  delete PersistentVolumeClaim data-a-m2
  delete Job a-m2-init
  create PersistentVolumeClaim data-a-m2
  create Job a-m2-init
  volume data-a-m2 initialCluster a-m2=http://a-m2-0.a-peer.ns.svc:2380
  apply StatefulSet a-m2
  latch clusterID=c1
  delete Job a-m2-init
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m2*
# The seed does not match the restored backup.
create {replicas: 1, bootstrap: {restore: {source: {backupRef: {name: b1}}}}}
restores 7
backup b1
run
  latch clusterToken=token1 seed=a-m2 version=1.0.0 image=quoin:1.0.0 defaultQuotaBytes=214748365 podDefaults=3 resilienceDefaults=1 memoryRequestMiB=256
  apply Service a-peer
  apply Service a-client that selects nothing
  apply PodDisruptionBudget a minAvailable=1
  latch transition=Restore/Restoring
  create PersistentVolumeClaim data-a-m2
  create Job a-m2-init
  volume data-a-m2 initialCluster a-m2=http://a-m2-0.a-peer.ns.svc:2380
  latch transition=Restore/Validating
  apply StatefulSet a-m2
  = Available=False(Bootstrapping) Progressing=False(RestoreInvalid) Degraded=True(RestoreInvalid) Stalled
  = members a-m2*
  = a-m2 does not match the restored backup: it is at revision 7, but 1000000100 was restored
  = The backup is untouched.
  = - To restore it again, accept the loss of the copy on that volume, and run kubectl -n ns delete pvc/data-a-m2 statefulset/a-m2
  = restore Validating: a-m2 holds pvc://backups/b1.db: starting and validating it
