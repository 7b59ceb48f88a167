# The second member gets no vote while the third finds no node.
create {replicas: 1}
room 2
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
edit {replicas: 3}
run
  apply PodDisruptionBudget a minAvailable=2
  latch joining=a-m46
  create PersistentVolumeClaim data-a-m46
  memberAdd a-m46
  volume data-a-m46 initialCluster a-m2=http://a-m2-0.a-peer.ns.svc:2380,a-m46=http://a-m46-0.a-peer.ns.svc:2380
  apply StatefulSet a-m46
  latch joining=a-m64
  create PersistentVolumeClaim data-a-m64
  volume data-a-m64 initialCluster a-m2=http://a-m2-0.a-peer.ns.svc:2380,a-m46=http://a-m46-0.a-peer.ns.svc:2380,a-m64=http://a-m64-0.a-peer.ns.svc:2380
  apply StatefulSet a-m64
  = Available=True(QuorumHealthy) Progressing=True(ScalingUp) Degraded=True(MemberStuck) Reconciling
  = members a-m2* a-m46~! a-m64!
  = the pod of a-m64 does not start
  = Cause: Unschedulable.

# The change is taken back: nothing is left of either.
edit {replicas: 1}
run
  apply PodDisruptionBudget a minAvailable=1
  latch removing=a-m64 joining=-
  delete StatefulSet a-m64
  delete PersistentVolumeClaim data-a-m64
  latch removing=-
  latch removing=a-m46 joining=-
  memberRemove a-m46
  delete StatefulSet a-m46
  delete PersistentVolumeClaim data-a-m46
  latch removing=-
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m2*
volumes
  = data-a-m2 of token1

# A node becomes available.
edit {replicas: 3}
run
  apply PodDisruptionBudget a minAvailable=2
  latch joining=a-m119
  create PersistentVolumeClaim data-a-m119
  memberAdd a-m119
  volume data-a-m119 initialCluster a-m119=http://a-m119-0.a-peer.ns.svc:2380,a-m2=http://a-m2-0.a-peer.ns.svc:2380
  apply StatefulSet a-m119
  latch joining=a-m137
  create PersistentVolumeClaim data-a-m137
  volume data-a-m137 initialCluster a-m119=http://a-m119-0.a-peer.ns.svc:2380,a-m137=http://a-m137-0.a-peer.ns.svc:2380,a-m2=http://a-m2-0.a-peer.ns.svc:2380
  apply StatefulSet a-m137
  = Available=True(QuorumHealthy) Progressing=True(ScalingUp) Degraded=True(MemberStuck) Reconciling
  = members a-m119~! a-m137! a-m2*
  = the pod of a-m137 does not start
  = Cause: Unschedulable.
room 3
run
  memberPromote a-m119
  memberAdd a-m137
  memberPromote a-m137
  latch joining=-
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m119 a-m137 a-m2*
