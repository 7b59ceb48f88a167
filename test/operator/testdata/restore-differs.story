# The restored members have different data. This is reported, and the restore does not complete.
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
restores 1100
restore r1
steps 25
  latch transition=Restore/Restoring
  create PersistentVolumeClaim data-a-m88
  create Job a-m88-init
  volume data-a-m88 initialCluster a-m88=http://a-m88-0.a-peer.ns.svc:2380
  latch transition=Restore/Validating
  apply PodDisruptionBudget a minAvailable=3
  apply StatefulSet a-m88
  latch transition=Restore/Switching
  apply PodDisruptionBudget a minAvailable=2
  delete StatefulSet a-m2
  delete StatefulSet a-m36
  delete StatefulSet a-m54
  latch clusterToken=token87 clusterID=c2 seed=a-m88 joining=- removing=- replacing=- incident=- transition=Restore/Growing
  apply Service a-client
  volume data-a-m2 detach
  volume data-a-m36 detach
  volume data-a-m54 detach
  delete Job a-m88-init
  latch joining=a-m140
  create PersistentVolumeClaim data-a-m140
  memberAdd a-m140
  volume data-a-m140 initialCluster a-m140=http://a-m140-0.a-peer.ns.svc:2380,a-m88=http://a-m88-0.a-peer.ns.svc:2380
odd
run
  apply StatefulSet a-m140
  latch joining=a-m158
  create PersistentVolumeClaim data-a-m158
  volume data-a-m158 initialCluster a-m140=http://a-m140-0.a-peer.ns.svc:2380,a-m158=http://a-m158-0.a-peer.ns.svc:2380,a-m88=http://a-m88-0.a-peer.ns.svc:2380
  apply StatefulSet a-m158
  memberPromote a-m140
  memberAdd a-m158
  memberPromote a-m158
  latch joining=-
  = Available=True(QuorumHealthy) Progressing=True(Restoring) Degraded=True(HashMismatch) Reconciling
  = members a-m140 a-m158 a-m88*
  = HashKV at revision 1100 differs between members (a-m88 1, a-m140 2, a-m158 1)
  = The old volumes are kept, labelled quoin.dev/detached-from.
  = - To go on, check the data before you write
  = restore Growing: switched to a-m88: adding the other members
even
run
  latch transition=Restore/Completed
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m140 a-m158 a-m88*
  = restore Completed: 3 members serve; HashKV at revision 1100 is the same on all
  = The former data, last seen at revision 5, exists only on the old volumes (label quoin.dev/detached-from=a) and in other backups.
