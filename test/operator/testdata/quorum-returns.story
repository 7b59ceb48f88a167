# Members that were only away come back before anybody consents: the incident is over, its consent void.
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
harm a-m2 node-off 300
harm a-m36 node-off 300
run
  = Available=False(QuorumLost) Progressing=True(WaitingForQuorum) Degraded=True(QuorumLost) Reconciling
  = members a-m2! a-m36! a-m54!
  = no quorum of 3 members answers
  = Not healthy: a-m2, a-m36, a-m54.
wait 25
run
  latch incident={}
  = Available=False(QuorumLost) Progressing=True(WaitingForQuorum) Degraded=True(QuorumLost) Reconciling
  = members a-m2! a-m36! a-m54!
  = Incident token9: no quorum of 3 members since 2026-01-01T00:00:00Z, so writes fail
  = Nothing is known to be destroyed.
  = Answering: a-m54 (log up to term 2 index 10, revision 5; read now).
  = May be alive: a-m2 (its node has not answered since 2025-12-31T23:00:00Z; log up to term 2 index 10, revision 5; read 0 s before the quorum was lost), a-m36 (its node has not answered since 2025-12-31T23:00:00Z; log up to term 2 index 10, revision 5; read 0 s before the quorum was lost).
  = Recovery would keep a-m54 with its whole log (log up to term 2 index 10, revision 5); writes that only the others held would be lost, but no such write is known.
  = - Bringing back the members that may be alive returns the quorum without any loss
  = - To consent, once the members that may be alive are given up, accept the loss of any writes that only the other members had, and run kubectl quoin -n ns recover a --incident=token9
  =   Without the plugin: kubectl -n ns patch etcdcluster a --type=merge -p '{"spec":{"quorumRecovery":{"incident":"token9"}}}'
harm a-m2 node-on
run
  latch incident=-
  = Available=True(QuorumHealthy) Progressing=True(WaitingForMembers) Degraded=True(NodeUnreachable) Reconciling
  = members a-m2* a-m36! a-m54
  = the node of a-m36 has not answered since 2025-12-31T23:00:00Z
  = If it does not return by 2025-12-31T23:10:00Z (spec.repair.gracePeriod) the member is replaced; 2 of 3 members serve.
edit {quorumRecovery: {incident: token74}}
run
  = Available=True(QuorumHealthy) Progressing=True(WaitingForMembers) Degraded=True(NodeUnreachable) Reconciling
  = members a-m2* a-m36! a-m54
  = the node of a-m36 has not answered since 2025-12-31T23:00:00Z
  = If it does not return by 2025-12-31T23:10:00Z (spec.repair.gracePeriod) the member is replaced; 2 of 3 members serve.
