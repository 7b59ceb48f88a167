# Old members cannot accept both on the peer port. Nothing is made until they are upgraded.
create {replicas: 1}
quietly
members-report null
edit {tls: {peer: {mode: Secret, secretRef: {name: peers}}}}
run
  = Available=True(QuorumHealthy) Progressing=True(SwitchingTLS) Degraded=False(AsExpected) Reconciling
  = members a-m2*
members-report {}
# No member restarts for certificates that would not work.
run
  latch tls=Disabled/Disabled tlsPorts=peer:Plain(Disabled,pending=Secret)
  = Available=True(QuorumHealthy) Progressing=False(TLSSwitchBlocked) Degraded=True(TLSSwitchBlocked) Stalled
  = members a-m2*
  = Secret peers does not exist
  = The switch of TLS continues once this is corrected.
give peers
run
  = Available=True(QuorumHealthy) Progressing=False(TLSSwitchBlocked) Degraded=True(TLSSwitchBlocked) Stalled
  = members a-m2*
  = Secret peers: its certificate needs the name *.a-peer.ns.svc
  = The switch of TLS continues once this is corrected.
# The spec is taken back.
edit {tls: null}
run
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m2*
ports
  = clients http, peers http, peer URL http, mounts nothing
  = applications use http:
# A member does not start with the new template. Taking the spec back needs no healthy member.
give peers *.a-peer.ns.svc
edit {tls: {peer: {mode: Secret, secretRef: {name: peers}}}}
steps 2
  latch tls=Disabled/Disabled tlsPorts=peer:Plain(Disabled,pending=Secret)
  latch tls=Disabled/Disabled tlsPorts=peer:BothPreferPlain(Secret)...
bad-image {}
run
  apply StatefulSet a-m2
  delete Pod a-m2-0
  = Available=False(QuorumLost) Progressing=True(WaitingForQuorum) Degraded=True(QuorumLost) Reconciling
  = members a-m2!
  = no quorum of 1 members answers
  = Not healthy: a-m2 (ImagePullBackOff).
edit {tls: null}
run
  latch tls=Disabled/Disabled tlsPorts=peer:Plain(Disabled)...
  apply StatefulSet a-m2
  delete Pod a-m2-0
  latch tls=Disabled/Disabled tlsPorts=peer:Plain(Disabled)
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m2*
ports
  = clients http, peers http, peer URL http, mounts nothing
  = applications use http:
# A cluster that has no volume yet takes another mode at once.
create {replicas: 1, tls: {peer: {mode: Secret, secretRef: {name: never}}}}
quietly
edit {tls: {peer: {mode: Disabled}}}
steps 1
  latch tls=Disabled/Disabled tlsPorts=peer:Plain(Disabled)
quietly
ports
  = clients http, peers http, peer URL http, mounts nothing
  = applications use http:
# A new cluster that allows plain text needs no restart for it.
create {replicas: 1, tls: {client: {mode: Operator, allowPlaintext: true}}}
steps 1
  latch clusterToken=token1 seed=a-m2 version=1.0.0 image=quoin:1.0.0 tls=Operator/Disabled tlsPorts=client:BothPreferTLS(Operator) defaultQuotaBytes=214748365 podDefaults=3 resilienceDefaults=1 memoryRequestMiB=256
quietly
ports
  = clients http+https, peers http, peer URL http, mounts a-server
  = applications use https://a-client.ns.svc:2379
  = plain clients: 0
# A sidecar mounts the certificates, so the pods keep them.
edit {tls: {client: {mode: Disabled}}, pod: {containers: [{name: agent, image: agent, volumeMounts: [{name: tls-client, mountPath: /tls}]}]}}
quietly
run
  = Available=True(QuorumHealthy) Progressing=False(TLSSwitchBlocked) Degraded=True(TLSSwitchBlocked) Stalled
  = members a-m2*
  = without client TLS the pods have no such volume
  = - To go on, remove the mount tls-client from container agent in spec.pod
