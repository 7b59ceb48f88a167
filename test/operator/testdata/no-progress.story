# A wait that no stage knows a reason for is reported after three minutes, and no longer once it ends.
create {replicas: 1}
quietly
freeze
edit {replicas: 2}
quietly
wait 179
run
  = Available=True(QuorumHealthy) Progressing=True(ScalingUp) Degraded=False(AsExpected) Reconciling
  = members a-m2* a-m46~!
wait 1
run
  = Available=True(QuorumHealthy) Progressing=True(ScalingUp) Degraded=True(NoProgress) Reconciling
  = members a-m2* a-m46~!
  = no progress since 2026-01-01T00:00:00Z: waiting for learner a-m46 to answer
thaw
run
  memberPromote a-m46
  latch joining=-
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m2* a-m46
