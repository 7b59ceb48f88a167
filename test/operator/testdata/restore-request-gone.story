# A started restore survives the deletion of its request, a second request, and a pause.
create {replicas: 1}
run
  latch clusterToken=token1 seed=a-m2 version=1.0.0 image=quoin:1.0.0 defaultQuotaBytes=214748365 podDefaults=3 resilienceDefaults=1 memoryRequestMiB=256
  apply Service a-peer
  apply Service a-client
  apply PodDisruptionBudget a minAvailable=1
  create PersistentVolumeClaim data-a-m2
  create Job a-m2-init
  volume data-a-m2 initialCluster a-m2=http://a-m2-0.a-peer.ns.svc:2380
  apply StatefulSet a-m2
  latch clusterID=c1
  delete Job a-m2-init
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m2*
restores 1100
restore r1
steps 2
  latch transition=Restore/Restoring
  create PersistentVolumeClaim data-a-m44
restore
edit {paused: true}
run
  = Available=True(QuorumHealthy) Progressing=False(Paused) Degraded=False(AsExpected) Stalled
  = members a-m2*
  = restore Restoring: starting restore ns/r1/uid-r1 with seed a-m44
edit {paused: false}
restore r2
run
  create Job a-m44-init
  volume data-a-m44 initialCluster a-m44=http://a-m44-0.a-peer.ns.svc:2380
  latch transition=Restore/Validating
  apply PodDisruptionBudget a minAvailable=2
  apply StatefulSet a-m44
  latch transition=Restore/Switching
  apply PodDisruptionBudget a minAvailable=1
  delete StatefulSet a-m2
  latch clusterToken=token43 clusterID=c2 seed=a-m44 joining=- removing=- replacing=- incident=- transition=Restore/Growing
  apply Service a-client
  volume data-a-m2 detach
  latch restores={} transition=Restore/Restoring
  create PersistentVolumeClaim data-a-m90
  create Job a-m90-init
  delete Job a-m44-init
  volume data-a-m90 initialCluster a-m90=http://a-m90-0.a-peer.ns.svc:2380
  latch transition=Restore/Validating
  apply PodDisruptionBudget a minAvailable=2
  apply StatefulSet a-m90
  latch transition=Restore/Switching
  apply PodDisruptionBudget a minAvailable=1
  delete StatefulSet a-m44
  latch clusterToken=token89 clusterID=c3 seed=a-m90 joining=- removing=- replacing=- incident=- transition=Restore/Growing
  apply Service a-client
  volume data-a-m44 detach
  delete Job a-m90-init
  latch transition=Restore/Completed
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m90*
  = restore Completed: 1 members serve; HashKV at revision 1100 is the same on all
  = The former data, last seen at revision 5, exists only on the old volumes (label quoin.dev/detached-from=a) and in other backups.
