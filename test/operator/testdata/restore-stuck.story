# The restored seed never answers. The restore fails after half an hour, and the old members are unchanged.
# While the new seed runs too, the disruption budget protects one more pod than the quorum.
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
steps 8
  latch transition=Restore/Restoring
  create PersistentVolumeClaim data-a-m88
  create Job a-m88-init
  volume data-a-m88 initialCluster a-m88=http://a-m88-0.a-peer.ns.svc:2380
  latch transition=Restore/Validating
  apply PodDisruptionBudget a minAvailable=3
  apply StatefulSet a-m88
freeze
run
  = Available=True(QuorumHealthy) Progressing=True(Restoring) Degraded=False(AsExpected) Reconciling
  = members a-m2* a-m36 a-m54
  = restore Validating: a-m88 has its data: starting it alone to validate it
wait 1801
run
  latch transition=Restore/Failed
  apply PodDisruptionBudget a minAvailable=2
  delete StatefulSet a-m88
  delete Job a-m88-init
  delete PersistentVolumeClaim data-a-m88
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m2* a-m36 a-m54
  = restore Failed: a-m88: it does not answer
  = The cluster was not changed. Once the cause is fixed, create a new EtcdRestore.
thaw
run
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m2* a-m36 a-m54
  = restore Failed: a-m88: it does not answer
  = The cluster was not changed. Once the cause is fixed, create a new EtcdRestore.
volumes
  = data-a-m2 of token1
  = data-a-m36 of token1
  = data-a-m54 of token1
