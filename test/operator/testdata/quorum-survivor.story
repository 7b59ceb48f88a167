# Of five members, two lose their volumes and one its node. The disks are ranked by term and index. The user
# names a survivor with a shorter log. It is used, and status says what is lost.
create {replicas: 5}
run
  latch clusterToken=token1 seed=a-m2 version=1.0.0 image=quoin:1.0.0 defaultQuotaBytes=214748365 podDefaults=3 resilienceDefaults=1 memoryRequestMiB=256
  apply Service a-peer
  apply Service a-client
  apply PodDisruptionBudget a minAvailable=3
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
  latch joining=a-m80
  create PersistentVolumeClaim data-a-m80
  memberAdd a-m80
  volume data-a-m80 initialCluster a-m2=http://a-m2-0.a-peer.ns.svc:2380,a-m36=http://a-m36-0.a-peer.ns.svc:2380,a-m54=http://a-m54-0.a-peer.ns.svc:2380,a-m80=http://a-m80-0.a-peer.ns.svc:2380
  apply StatefulSet a-m80
  memberPromote a-m80
  latch joining=-
  latch joining=a-m102
  create PersistentVolumeClaim data-a-m102
  memberAdd a-m102
  volume data-a-m102 initialCluster a-m102=http://a-m102-0.a-peer.ns.svc:2380,a-m2=http://a-m2-0.a-peer.ns.svc:2380,a-m36=http://a-m36-0.a-peer.ns.svc:2380,a-m54=http://a-m54-0.a-peer.ns.svc:2380,a-m80=http://a-m80-0.a-peer.ns.svc:2380
  apply StatefulSet a-m102
  memberPromote a-m102
  latch joining=-
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m102 a-m2* a-m36 a-m54 a-m80
harm a-m2 log 3 20
harm a-m36 log 3 25
harm a-m54 log 2 99
harm a-m80 volume-gone
harm a-m102 volume-gone
harm a-m54 node-off 300
run
  = Available=False(QuorumLost) Progressing=True(WaitingForQuorum) Degraded=True(QuorumLost) Reconciling
  = members a-m102! a-m2! a-m36! a-m54! a-m80!
  = no quorum of 5 members answers
  = Not healthy: a-m102 (Unschedulable), a-m2, a-m36, a-m54, a-m80 (Unschedulable).
wait 25
run
  latch incident={}
  = Available=False(QuorumLost) Progressing=True(WaitingForQuorum) Degraded=True(QuorumLost) Reconciling
  = members a-m102! a-m2! a-m36! a-m54! a-m80!
  = Incident token1: no quorum of 5 members since 2026-01-01T00:00:00Z, so writes fail
  = Destroyed: a-m102 (its volume claim is gone; log up to term 2 index 10, revision 5; read 0 s before the quorum was lost), a-m80 (its volume claim is gone; log up to term 2 index 10, revision 5; read 0 s before the quorum was lost).
  = Answering: a-m2 (log up to term 3 index 20, revision 15; read now), a-m36 (log up to term 3 index 25, revision 20; read now).
  = May be alive: a-m54 (its node has not answered since 2025-12-31T23:00:00Z; log up to term 2 index 10, revision 5; read 0 s before the quorum was lost).
  = Recovery would keep a-m36 with its whole log (log up to term 3 index 25, revision 20); writes that only the others held would be lost, but no such write is known.
  = - Bringing back the members that may be alive returns the quorum without any loss
  = - To consent, once the members that may be alive are given up, accept the loss of any writes that only the other members had, and run kubectl quoin -n ns recover a --incident=token1
  =   Without the plugin: kubectl -n ns patch etcdcluster a --type=merge -p '{"spec":{"quorumRecovery":{"incident":"token1"}}}'
consent {survivor: a-m80}
run
  = Available=False(QuorumLost) Progressing=True(WaitingForQuorum) Degraded=True(QuorumLost) Reconciling
  = members a-m102! a-m2! a-m36! a-m54! a-m80!
  = Incident token1: no quorum of 5 members since 2026-01-01T00:00:00Z, so writes fail
  = Destroyed: a-m102 (its volume claim is gone; log up to term 2 index 10, revision 5; read 0 s before the quorum was lost), a-m80 (its volume claim is gone; log up to term 2 index 10, revision 5; read 0 s before the quorum was lost).
  = Answering: a-m2 (log up to term 3 index 20, revision 15; read now), a-m36 (log up to term 3 index 25, revision 20; read now).
  = May be alive: a-m54 (its node has not answered since 2025-12-31T23:00:00Z; log up to term 2 index 10, revision 5; read 0 s before the quorum was lost).
  = Recovery would keep a-m36 with its whole log (log up to term 3 index 25, revision 20); writes that only the others held would be lost, but no such write is known.
  = spec.quorumRecovery.survivor a-m80 has no volume left; choose one of a-m2, a-m36, a-m54, or none.
  = - Bringing back the members that may be alive returns the quorum without any loss
  = - To consent, once the members that may be alive are given up, accept the loss of any writes that only the other members had, and run kubectl quoin -n ns recover a --incident=token1
  =   Without the plugin: kubectl -n ns patch etcdcluster a --type=merge -p '{"spec":{"quorumRecovery":{"incident":"token1"}}}'
consent {survivor: a-m2}
run
  latch recoveredIncidents={} transition=Recovery/PreFlight
  delete StatefulSet a-m102
  delete StatefulSet a-m2
  delete StatefulSet a-m36
  delete StatefulSet a-m54
  delete StatefulSet a-m80
  create Job a-m2-inspect
  create Job a-m36-inspect
  latch incident={} transition=Recovery/Restoring
  delete Job a-m2-inspect
  delete Job a-m36-inspect
  volume data-a-m2 assign a-m160 token159 d056e29ae2f6eec8
  create Job a-m160-init
  volume data-a-m2 initialCluster a-m160=http://a-m160-0.a-peer.ns.svc:2380
  latch transition=Recovery/Validating
  apply StatefulSet a-m160
  latch transition=Recovery/Switching
  latch clusterToken=token159 clusterID=c2 seed=a-m160 joining=- removing=- replacing=- incident=- transition=Recovery/Growing
  apply Service a-client
  volume data-a-m36 detach
  volume data-a-m54 detach
  delete Job a-m160-init
  latch joining=a-m222
  create PersistentVolumeClaim data-a-m222
  memberAdd a-m222
  volume data-a-m222 initialCluster a-m160=http://a-m160-0.a-peer.ns.svc:2380,a-m222=http://a-m222-0.a-peer.ns.svc:2380
  apply StatefulSet a-m222
  latch joining=a-m240
  create PersistentVolumeClaim data-a-m240
  volume data-a-m240 initialCluster a-m160=http://a-m160-0.a-peer.ns.svc:2380,a-m222=http://a-m222-0.a-peer.ns.svc:2380,a-m240=http://a-m240-0.a-peer.ns.svc:2380
  apply StatefulSet a-m240
  memberPromote a-m222
  memberAdd a-m240
  memberPromote a-m240
  latch joining=-
  latch joining=a-m266
  create PersistentVolumeClaim data-a-m266
  memberAdd a-m266
  volume data-a-m266 initialCluster a-m160=http://a-m160-0.a-peer.ns.svc:2380,a-m222=http://a-m222-0.a-peer.ns.svc:2380,a-m240=http://a-m240-0.a-peer.ns.svc:2380,a-m266=http://a-m266-0.a-peer.ns.svc:2380
  apply StatefulSet a-m266
  memberPromote a-m266
  latch joining=-
  latch joining=a-m288
  create PersistentVolumeClaim data-a-m288
  memberAdd a-m288
  volume data-a-m288 initialCluster a-m160=http://a-m160-0.a-peer.ns.svc:2380,a-m222=http://a-m222-0.a-peer.ns.svc:2380,a-m240=http://a-m240-0.a-peer.ns.svc:2380,a-m266=http://a-m266-0.a-peer.ns.svc:2380,a-m288=http://a-m288-0.a-peer.ns.svc:2380
  apply StatefulSet a-m288
  memberPromote a-m288
  latch joining=-
  latch transition=Recovery/Completed
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m160* a-m222 a-m240 a-m266 a-m288
  = recovery Completed: 5 members serve; HashKV at revision 1 is the same on all
