# The only member's volume is deleted under it: another one gets its data before it leaves.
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
harm a-m2 volume-deleted
run
  latch replacing=a-m2(VolumeDeleted)
  apply PodDisruptionBudget a minAvailable=2
  latch joining=a-m48
  create PersistentVolumeClaim data-a-m48
  memberAdd a-m48
  volume data-a-m48 initialCluster a-m2=http://a-m2-0.a-peer.ns.svc:2380,a-m48=http://a-m48-0.a-peer.ns.svc:2380
  apply StatefulSet a-m48
  memberPromote a-m48
  latch removing=a-m2
  moveLeader a-m2 -> a-m48
  memberRemove a-m2
  apply PodDisruptionBudget a minAvailable=1
  delete StatefulSet a-m2
  latch removing=-
  latch replacing=-
  latch joining=-
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m48*
# With automatic repair turned off, the user saves the data by scaling up.
edit {repair: {automatic: false}}
harm leader volume-deleted
run
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=True(MemberLost) Ready
  = members a-m48*
  = member a-m48 is lost: its volume data-a-m48 was deleted, which cannot be undone
  = It still serves, so do not delete its pod.
  = - To let a new member take its place, set spec.repair.automatic to true
edit {replicas: 3}
run
  apply PodDisruptionBudget a minAvailable=2
  latch joining=a-m104
  create PersistentVolumeClaim data-a-m104
  memberAdd a-m104
  volume data-a-m104 initialCluster a-m104=http://a-m104-0.a-peer.ns.svc:2380,a-m48=http://a-m48-0.a-peer.ns.svc:2380
  apply StatefulSet a-m104
  memberPromote a-m104
  latch joining=-
  latch joining=a-m126
  create PersistentVolumeClaim data-a-m126
  memberAdd a-m126
  volume data-a-m126 initialCluster a-m104=http://a-m104-0.a-peer.ns.svc:2380,a-m126=http://a-m126-0.a-peer.ns.svc:2380,a-m48=http://a-m48-0.a-peer.ns.svc:2380
  apply StatefulSet a-m126
  memberPromote a-m126
  latch joining=-
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=True(MemberLost) Ready
  = members a-m104 a-m126 a-m48*
  = member a-m48 is lost: its volume data-a-m48 was deleted, which cannot be undone
  = It still serves, so do not delete its pod.
  = - To let a new member take its place, set spec.repair.automatic to true
  = - Or remove it by hand (etcdctl member remove id55)
