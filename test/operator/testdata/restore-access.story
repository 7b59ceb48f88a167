# No client reaches a seed before its users are read and prepared. The result names the users that came back.
create {}
quietly
edit {auth: {enabled: true}}
restores 1100
restore r1
# Without TLS and without a password, authentication would lock the operator out.
run
  latch transition=Restore/Restoring
  create PersistentVolumeClaim data-a-m44
  = Available=True(QuorumHealthy) Progressing=True(Restoring) Degraded=True(AuthBlocked) Reconciling
  = members a-m2*
  = the restored data gets authentication, and the operator has no client certificate with a common name
  = - To go on, create a Secret with the keys username and password, and name it in spec.auth.secretRef
  = restore Restoring: starting restore ns/r1/uid-r1 with seed a-m44
edit {auth: {enabled: true, secretRef: {name: a-root}}}
seed-has unread
run
  create Job a-m44-init
  volume data-a-m44 initialCluster a-m44=http://a-m44-0.a-peer.ns.svc:2380
  latch transition=Restore/Validating
  apply PodDisruptionBudget a minAvailable=2
  apply StatefulSet a-m44
  = Available=True(QuorumHealthy) Progressing=True(Restoring) Degraded=False(AsExpected) Reconciling
  = members a-m2*
  = restore Validating: a-m44 has its data: starting it alone to validate it
seed-has unprepared leaver
run
  prepareAccess a-m44 enable=true
  latch transition=Restore/Switching
  apply PodDisruptionBudget a minAvailable=1
  delete StatefulSet a-m2
  latch clusterToken=token43 clusterID=c2 seed=a-m44 joining=- removing=- replacing=- incident=- transition=Restore/Growing
  apply Service a-client
  volume data-a-m2 detach
  delete Job a-m44-init
  latch transition=Restore/Completed
  = Available=True(QuorumHealthy) Progressing=True(SwitchingAuth) Degraded=False(AsExpected) Reconciling
  = members a-m44*
  = restore Completed: 1 members serve; HashKV at revision 1100 is the same on all
  = The backup has users without an EtcdUser: "leaver". If one was deleted after the backup, delete it again with etcdctl.
  = The former data, last seen at revision 5, exists only on the old volumes (label quoin.dev/detached-from=a) and in other backups.
# The seed of a new cluster has the cluster's token from the start, so the Service waits for it.
create {auth: {enabled: true, secretRef: {name: a-root}}, bootstrap: {restore: {source: {backupRef: {name: b1}}}}}
restores 1000000100
backup b1
seed-has unprepared
run
  latch clusterToken=token1 seed=a-m2 version=1.0.0 image=quoin:1.0.0 defaultQuotaBytes=214748365 podDefaults=3 resilienceDefaults=1 memoryRequestMiB=256
  apply Service a-peer
  apply Service a-client that selects nothing
  apply PodDisruptionBudget a minAvailable=1
  latch transition=Restore/Restoring
  create PersistentVolumeClaim data-a-m2
  create Job a-m2-init
  volume data-a-m2 initialCluster a-m2=http://a-m2-0.a-peer.ns.svc:2380
  latch transition=Restore/Validating
  apply StatefulSet a-m2
  prepareAccess a-m2 enable=true
  latch clusterID=c1 transition=Restore/Growing
  apply Service a-client
  delete Job a-m2-init
  latch transition=Restore/Completed
  = Available=True(QuorumHealthy) Progressing=True(SwitchingAuth) Degraded=False(AsExpected) Reconciling
  = members a-m2*
  = restore Completed: 1 members serve; HashKV at revision 1000000100 is the same on all
# A login that is valid in the backup but lacks the role root is reported, and the restore ends.
create {replicas: 1, auth: {secretRef: {name: a-root}}}
quietly
restores 1100
seed-has hidden
restore r1
quietly
run
  = Available=True(QuorumHealthy) Progressing=True(Restoring) Degraded=True(AccessDenied) Reconciling
  = members a-m2*
  = a-m44 refuses the operator (permission denied)
  = - To go on, put the login of a user who has the role root in the backup into Secret a-root
  = - Or restore again with the operator's version: the Job of quoin:1.0.0 did not set the present login
  = restore Validating: a-m44 has its data: starting it alone to validate it
wait 1801
run
  latch transition=Restore/Failed
  apply PodDisruptionBudget a minAvailable=1
  delete StatefulSet a-m44
  delete Job a-m44-init
  delete PersistentVolumeClaim data-a-m44
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m2*
  = restore Failed: a-m44 refuses the operator (permission denied)
  = The cluster was not changed. Once the cause is fixed, create a new EtcdRestore.
  = - To go on, put the login of a user who has the role root in the backup into Secret a-root
  = - Or restore again with the operator's version: the Job of quoin:1.0.0 did not set the present login
