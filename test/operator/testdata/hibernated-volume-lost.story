# The volumes of a hibernated cluster look unused, and someone deletes them.
create {replicas: 3}
quietly
edit {hibernation: {enabled: true}}
quietly
wait 3600
harm a-m2 volume-gone
run
  = Available=False(Hibernated) Progressing=False(Hibernated) Degraded=True(VolumeMissing) Stalled
  = members a-m2! a-m36! a-m54!
  = the volume of a-m2 is gone
  = - To have it replaced from the other members, set spec.hibernation.enabled to false
lose-everything
run
  = Available=False(Hibernated) Progressing=False(Hibernated) Degraded=True(VolumeMissing) Stalled
  = members a-m2! a-m36! a-m54!
  = the volume of a-m2, a-m36, a-m54 is gone
  = The other volumes cannot form a quorum.
  = - Keep the backups, set spec.hibernation.enabled to false, and then recover or restore
# The incident opens at once, so that a restore is accepted.
edit {hibernation: {enabled: false}}
run
  latch hibernation={}
  apply PodDisruptionBudget a minAvailable=2
  latch hibernation=-
  latch incident={}
  = Available=False(QuorumLost) Progressing=True(WaitingForQuorum) Degraded=True(QuorumLost) Reconciling
  = members a-m2! a-m36! a-m54!
  = Incident token1: no quorum of 3 members since 2026-01-01T00:00:00Z, so writes fail
  = Destroyed: a-m2 (its volume claim is gone; log up to term 2 index 10, revision 5; read 0 s before the quorum was lost), a-m36 (its volume claim is gone; log up to term 2 index 10, revision 5; read 0 s before the quorum was lost), a-m54 (its volume claim is gone; log up to term 2 index 10, revision 5; read 0 s before the quorum was lost).
  = No volume is left to recover from.
  = - To serve again, accept the loss of the writes that no backup has, and restore a backup with an EtcdRestore
