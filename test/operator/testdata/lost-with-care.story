# The operator reports a loss but does not repair it if that would risk the quorum, if repair.automatic is
# false, or if too many volumes are kept.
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
# A member that still serves is not given up while another one is away.
harm a-m36 volume-deleted
harm a-m54 node-off 60
run
  latch replacing=a-m36(VolumeDeleted)
  apply PodDisruptionBudget a minAvailable=3
  latch joining=a-m92
  create PersistentVolumeClaim data-a-m92
  memberAdd a-m92
  volume data-a-m92 initialCluster a-m2=http://a-m2-0.a-peer.ns.svc:2380,a-m36=http://a-m36-0.a-peer.ns.svc:2380,a-m54=http://a-m54-0.a-peer.ns.svc:2380,a-m92=http://a-m92-0.a-peer.ns.svc:2380
  apply StatefulSet a-m92
  memberPromote a-m92
  latch joining=-
  = Available=True(QuorumHealthy) Progressing=True(WaitingForMembers) Degraded=True(QuorumAtRisk) Reconciling
  = members a-m2* a-m36 a-m54! a-m92
  = member a-m36 is lost: its volume data-a-m36 was deleted, which cannot be undone
  = It still serves and stays until all other members are healthy, so do not delete its pod.
  = - To have it replaced, bring a-m54 back first
harm a-m54 node-on
run
  latch removing=a-m36
  memberRemove a-m36
  apply PodDisruptionBudget a minAvailable=2
  delete StatefulSet a-m36
  latch removing=-
  latch replacing=-
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m2* a-m54 a-m92
edit {repair: {automatic: false}}
harm a-m54 ends-with 75
run
  = Available=True(QuorumHealthy) Progressing=True(WaitingForMembers) Degraded=True(MemberLost) Reconciling
  = members a-m2* a-m54! a-m92
  = member a-m54 is lost: its log and its engine do not belong together (exit code 75)
  = - To let a new member take its place, set spec.repair.automatic to true
  = - Or remove it by hand (etcdctl member remove id72)
# A member that the user brings back stays.
harm a-m54 healed
run
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m2* a-m54 a-m92
harm a-m54 ends-with 75
run
  = Available=True(QuorumHealthy) Progressing=True(WaitingForMembers) Degraded=True(MemberLost) Reconciling
  = members a-m2* a-m54! a-m92
  = member a-m54 is lost: its log and its engine do not belong together (exit code 75)
  = - To let a new member take its place, set spec.repair.automatic to true
  = - Or remove it by hand (etcdctl member remove id72)
edit {repair: null}
run
  latch replacing=a-m54(DataDamaged) removing=a-m54
  memberRemove a-m54
  delete StatefulSet a-m54
  volume data-a-m54 detach DataDamaged
  latch removing=-
  latch joining=a-m183
  create PersistentVolumeClaim data-a-m183
  memberAdd a-m183
  volume data-a-m183 initialCluster a-m183=http://a-m183-0.a-peer.ns.svc:2380,a-m2=http://a-m2-0.a-peer.ns.svc:2380,a-m92=http://a-m92-0.a-peer.ns.svc:2380
  apply StatefulSet a-m183
  memberPromote a-m183
  latch replacing=-
  latch joining=-
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m183 a-m2* a-m92
