# The operator validates the spec again, in case the CRD did not.
create {replicas: 1, extraArgs: [--force-new-cluster]}
run
  = Available=False(Bootstrapping) Progressing=False(InvalidSpec) Degraded=True(InvalidSpec) Stalled
  = members none
  = the operator sets --force-new-cluster itself
  = - To go on, remove --force-new-cluster from extraArgs (use spec.etcdOptions where it has a field)
edit {extraArgs: [], pod: {env: [{name: ETCD_NAME, value: x}]}}
run
  = Available=False(Bootstrapping) Progressing=False(InvalidSpec) Degraded=True(InvalidSpec) Stalled
  = members none
  = spec.pod.env may not have ETCD_NAME
  = - To go on, remove ETCD_NAME from spec.pod.env, and use spec.etcdOptions
