# A Service has the cluster's name but does not belong to it.
create {replicas: 1}
foreign-service a-peer
run
  = Available=False(Bootstrapping) Progressing=False(NameConflict) Degraded=True(NameConflict) Stalled
  = members none
  = Service a-peer exists and this cluster does not control it
  = - To go on, choose another name for this EtcdCluster
  = - Or delete or rename Service a-peer if nothing uses it
