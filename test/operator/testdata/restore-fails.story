# The backup is invalid. The cluster keeps serving, and the restore's objects are deleted.
create {replicas: 3}
run
  latch clusterToken=token1 seed=a-m2 version=1.0.0 image=quoin:1.0.0 defaultQuotaBytes=214748365 podDefaults=3 resilienceDefaults=1 memoryRequestMiB=256
  apply Service a-peer
  apply Service a-client
  apply PodDisruptionBudget a minAvailable=2
  create PersistentVolumeClaim data-a-m2
  create Job a-m2-init
  volume data-a-m2 initialCluster a-m2=http://a-m2-0.a-peer.ns.svc:2380
  apply StatefulSet a-m2
  latch clusterID=c1
  delete Job a-m2-init
  latch joining=a-m36
  create PersistentVolumeClaim data-a-m36
  memberAdd a-m36
  volume data-a-m36 initialCluster a-m2=http://a-m2-0.a-peer.ns.svc:2380,a-m36=http://a-m36-0.a-peer.ns.svc:2380
  apply StatefulSet a-m36
  latch joining=a-m54
  create PersistentVolumeClaim data-a-m54
  volume data-a-m54 initialCluster a-m2=http://a-m2-0.a-peer.ns.svc:2380,a-m36=http://a-m36-0.a-peer.ns.svc:2380,a-m54=http://a-m54-0.a-peer.ns.svc:2380
  apply StatefulSet a-m54
  memberPromote a-m36
  memberAdd a-m54
  memberPromote a-m54
  latch joining=-
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m2* a-m36 a-m54
restores HashMismatch
restore r1
run
  latch transition=Restore/Restoring
  create PersistentVolumeClaim data-a-m88
  create Job a-m88-init
  latch transition=Restore/Failed
  delete Job a-m88-init
  delete PersistentVolumeClaim data-a-m88
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m2* a-m36 a-m54
  = restore Failed: the data does not match its checksum
  = The stored object is not what it should be.
  = The cluster was not changed. Once the cause is fixed, create a new EtcdRestore.
volumes
  = data-a-m2 of token1
  = data-a-m36 of token1
  = data-a-m54 of token1
# A seed with a lower revision than the backup recorded also fails validation.
restores 7
restore r2
run
  latch transition=Restore/Restoring
  create PersistentVolumeClaim data-a-m113
  create Job a-m113-init
  volume data-a-m113 initialCluster a-m113=http://a-m113-0.a-peer.ns.svc:2380
  latch transition=Restore/Validating
  apply PodDisruptionBudget a minAvailable=3
  apply StatefulSet a-m113
  latch transition=Restore/Failed
  apply PodDisruptionBudget a minAvailable=2
  delete StatefulSet a-m113
  delete Job a-m113-init
  delete PersistentVolumeClaim data-a-m113
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m2* a-m36 a-m54
  = restore Failed: a-m113 has not passed its validation: it is at revision 7, but 1100 was restored
  = The cluster was not changed. Once the cause is fixed, create a new EtcdRestore.
volumes
  = data-a-m2 of token1
  = data-a-m36 of token1
  = data-a-m54 of token1
# The restore waits for an unreachable storage. The serving members are still managed meanwhile.
restores DestinationUnreachable
restore r3
edit {etcdOptions: {snapshotCount: 7}}
run
  latch transition=Restore/Restoring
  create PersistentVolumeClaim data-a-m156
  create Job a-m156-init
  apply StatefulSet a-m36
  delete Pod a-m36-0
  apply StatefulSet a-m54
  delete Pod a-m54-0
  apply StatefulSet a-m2
  moveLeader a-m2 -> a-m36
  delete Pod a-m2-0
  = Available=True(QuorumHealthy) Progressing=True(Restoring) Degraded=True(RestoreFailed) Reconciling
  = members a-m2 a-m36* a-m54
  = DestinationUnreachable: the Job cannot reach the storage
  = The stored object is not what it should be.
  = No cluster was formed and the backup is untouched.
  = - To retry now, delete Job a-m156-init
  = restore Restoring: starting restore ns/r3/uid-r3 with seed a-m156
restores 1100
run
  volume data-a-m156 initialCluster a-m156=http://a-m156-0.a-peer.ns.svc:2380
  latch transition=Restore/Validating
  apply PodDisruptionBudget a minAvailable=3
  apply StatefulSet a-m156
  latch transition=Restore/Switching
  apply PodDisruptionBudget a minAvailable=2
  delete StatefulSet a-m2
  delete StatefulSet a-m36
  delete StatefulSet a-m54
  latch clusterToken=token155 clusterID=c4 seed=a-m156 joining=- removing=- replacing=- incident=- transition=Restore/Growing
  apply Service a-client
  volume data-a-m2 detach
  volume data-a-m36 detach
  volume data-a-m54 detach
  delete Job a-m156-init
  latch joining=a-m237
  create PersistentVolumeClaim data-a-m237
  memberAdd a-m237
  volume data-a-m237 initialCluster a-m156=http://a-m156-0.a-peer.ns.svc:2380,a-m237=http://a-m237-0.a-peer.ns.svc:2380
  apply StatefulSet a-m237
  latch joining=a-m255
  create PersistentVolumeClaim data-a-m255
  volume data-a-m255 initialCluster a-m156=http://a-m156-0.a-peer.ns.svc:2380,a-m237=http://a-m237-0.a-peer.ns.svc:2380,a-m255=http://a-m255-0.a-peer.ns.svc:2380
  apply StatefulSet a-m255
  memberPromote a-m237
  memberAdd a-m255
  memberPromote a-m255
  latch joining=-
  latch transition=Restore/Completed
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m156* a-m237 a-m255
  = restore Completed: 3 members serve; HashKV at revision 1100 is the same on all
  = The former data, last seen at revision 5, exists only on the old volumes (label quoin.dev/detached-from=a) and in other backups.
volumes
  = data-a-m2 of token1, detached
  = data-a-m36 of token1, detached
  = data-a-m54 of token1, detached
  = data-a-m156 of token155
  = data-a-m237 of token155
  = data-a-m255 of token155
