# What is left cannot be read, or holds nothing: the recovery ends, the members start again, and the next
# incident asks for a new consent.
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
harm a-m2 volume-gone
harm a-m36 volume-gone
run
  = Available=False(QuorumLost) Progressing=True(WaitingForQuorum) Degraded=True(QuorumLost) Reconciling
  = members a-m2! a-m36! a-m54!
  = no quorum of 3 members answers
  = Not healthy: a-m2 (Unschedulable), a-m36 (Unschedulable), a-m54.
wait 25
run
  latch incident={}
  = Available=False(QuorumLost) Progressing=True(WaitingForQuorum) Degraded=True(QuorumLost) Reconciling
  = members a-m2! a-m36! a-m54!
  = Incident token9: no quorum of 3 members since 2026-01-01T00:00:00Z, so writes fail
  = Destroyed: a-m2 (its volume claim is gone; log up to term 2 index 10, revision 5; read 0 s before the quorum was lost), a-m36 (its volume claim is gone; log up to term 2 index 10, revision 5; read 0 s before the quorum was lost).
  = Answering: a-m54 (log up to term 2 index 10, revision 5; read now).
  = Recovery would keep a-m54 with its whole log (log up to term 2 index 10, revision 5); writes that only the others held would be lost, but no such write is known.
  = - To consent, accept the loss of any writes that only the other members had, and run kubectl quoin -n ns recover a --incident=token9
  =   Without the plugin: kubectl -n ns patch etcdcluster a --type=merge -p '{"spec":{"quorumRecovery":{"incident":"token9"}}}'
harm a-m54 out-of-reach
consent
run
  latch recoveredIncidents={} transition=Recovery/PreFlight
  delete StatefulSet a-m2
  delete StatefulSet a-m36
  delete StatefulSet a-m54
  create Job a-m54-inspect
  latch incident=- transition=Recovery/Failed
  delete Job a-m54-inspect
  latch incident={}
  apply StatefulSet a-m54
  = Available=False(QuorumLost) Progressing=True(WaitingForQuorum) Degraded=True(QuorumLost) Reconciling
  = members a-m2! a-m36! a-m54!
  = Incident token1: no quorum of 3 members since 2026-01-01T00:00:00Z, so writes fail
  = Destroyed: a-m2 (its volume claim is gone; log up to term 2 index 10, revision 5; read 0 s before the quorum was lost), a-m36 (its volume claim is gone; log up to term 2 index 10, revision 5; read 0 s before the quorum was lost).
  = Answering: a-m54 (log up to term 2 index 10, revision 5; read now).
  = Recovery would keep a-m54 with its whole log (log up to term 2 index 10, revision 5); writes that only the others held would be lost, but no such write is known.
  = spec.quorumRecovery quotes incident token9, which was used already. Incident token1 needs its own consent.
  = - To consent, accept the loss of any writes that only the other members had, and run kubectl quoin -n ns recover a --incident=token1
  =   Without the plugin: kubectl -n ns patch etcdcluster a --type=merge -p '{"spec":{"quorumRecovery":{"incident":"token1"}}}'
  = recovery Failed: no disk is usable for a recovery: a-m2 Destroyed (its volume claim is gone), log up to term 2 index 10, revision 5; a-m36 Destroyed (its volume claim is gone), log up to term 2 index 10, revision 5; a-m54 Unreachable (its volume was not read in time, see the Events of Job a-m54-inspect and of its pod; it may be alive), log up to term 2 index 10, revision 5; restore a backup
wait 25
run
  = Available=False(QuorumLost) Progressing=True(WaitingForQuorum) Degraded=True(QuorumLost) Reconciling
  = members a-m2! a-m36! a-m54!
  = Incident token1: no quorum of 3 members since 2026-01-01T00:00:00Z, so writes fail
  = Destroyed: a-m2 (its volume claim is gone; log up to term 2 index 10, revision 5; read 0 s before the quorum was lost), a-m36 (its volume claim is gone; log up to term 2 index 10, revision 5; read 0 s before the quorum was lost).
  = Answering: a-m54 (log up to term 2 index 10, revision 5; read now).
  = Recovery would keep a-m54 with its whole log (log up to term 2 index 10, revision 5); writes that only the others held would be lost, but no such write is known.
  = spec.quorumRecovery quotes incident token9, which was used already. Incident token1 needs its own consent.
  = - To consent, accept the loss of any writes that only the other members had, and run kubectl quoin -n ns recover a --incident=token1
  =   Without the plugin: kubectl -n ns patch etcdcluster a --type=merge -p '{"spec":{"quorumRecovery":{"incident":"token1"}}}'
  = recovery Failed: no disk is usable for a recovery: a-m2 Destroyed (its volume claim is gone), log up to term 2 index 10, revision 5; a-m36 Destroyed (its volume claim is gone), log up to term 2 index 10, revision 5; a-m54 Unreachable (its volume was not read in time, see the Events of Job a-m54-inspect and of its pod; it may be alive), log up to term 2 index 10, revision 5; restore a backup
