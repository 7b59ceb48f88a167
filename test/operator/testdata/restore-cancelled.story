# Before the switch, a cancelled restore removes what it has made.
create {replicas: 1}
quietly
restores 1100
seed-has unread
restore r1
quietly
cancel
run
  latch transition=Restore/Failed
  apply PodDisruptionBudget a minAvailable=1
  delete StatefulSet a-m44
  delete Job a-m44-init
  delete PersistentVolumeClaim data-a-m44
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m2*
  = restore Failed: Cancelled by spec.cancel
  = The cluster was not changed.
volumes
  = data-a-m2 of token1
# From the switch on, it goes on.
seed-has prepared
restore r2
steps 12
  latch transition=Restore/Restoring
  create PersistentVolumeClaim data-a-m93
  create Job a-m93-init
  volume data-a-m93 initialCluster a-m93=http://a-m93-0.a-peer.ns.svc:2380
  latch transition=Restore/Validating
  apply PodDisruptionBudget a minAvailable=2
  apply StatefulSet a-m93
  latch transition=Restore/Switching
  apply PodDisruptionBudget a minAvailable=1
  delete StatefulSet a-m2
cancel
run
  latch clusterToken=token92 clusterID=c3 seed=a-m93 joining=- removing=- replacing=- incident=- transition=Restore/Growing
  apply Service a-client
  volume data-a-m2 detach
  delete Job a-m93-init
  latch transition=Restore/Completed
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m93*
  = restore Completed: 1 members serve; HashKV at revision 1100 is the same on all
  = The former data, last seen at revision 5, exists only on the old volumes (label quoin.dev/detached-from=a) and in other backups.
