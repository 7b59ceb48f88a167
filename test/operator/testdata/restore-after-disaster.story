# All pods and volumes are lost at once. The restore takes the same steps as usual.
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
lose-everything
run
  = Available=False(QuorumLost) Progressing=True(WaitingForQuorum) Degraded=True(QuorumLost) Reconciling
  = members a-m2! a-m36! a-m54!
  = no quorum of 3 members answers
  = Not healthy: a-m2 (Unschedulable), a-m36 (Unschedulable), a-m54 (Unschedulable).
restores 1100
restore r1
run
  latch transition=Restore/Restoring
  create PersistentVolumeClaim data-a-m99
  create Job a-m99-init
  volume data-a-m99 initialCluster a-m99=http://a-m99-0.a-peer.ns.svc:2380
  latch transition=Restore/Validating
  apply PodDisruptionBudget a minAvailable=3
  apply StatefulSet a-m99
  latch transition=Restore/Switching
  apply PodDisruptionBudget a minAvailable=2
  delete StatefulSet a-m2
  delete StatefulSet a-m36
  delete StatefulSet a-m54
  latch clusterToken=token98 clusterID=c2 seed=a-m99 joining=- removing=- replacing=- incident=- transition=Restore/Growing
  apply Service a-client
  delete Job a-m99-init
  latch joining=a-m142
  create PersistentVolumeClaim data-a-m142
  memberAdd a-m142
  volume data-a-m142 initialCluster a-m142=http://a-m142-0.a-peer.ns.svc:2380,a-m99=http://a-m99-0.a-peer.ns.svc:2380
  apply StatefulSet a-m142
  latch joining=a-m160
  create PersistentVolumeClaim data-a-m160
  volume data-a-m160 initialCluster a-m142=http://a-m142-0.a-peer.ns.svc:2380,a-m160=http://a-m160-0.a-peer.ns.svc:2380,a-m99=http://a-m99-0.a-peer.ns.svc:2380
  apply StatefulSet a-m160
  memberPromote a-m142
  memberAdd a-m160
  memberPromote a-m160
  latch joining=-
  latch transition=Restore/Completed
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m142 a-m160 a-m99*
  = restore Completed: 3 members serve; HashKV at revision 1100 is the same on all
volumes
  = data-a-m99 of token98
  = data-a-m142 of token98
  = data-a-m160 of token98
