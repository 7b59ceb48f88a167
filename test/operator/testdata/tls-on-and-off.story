# TLS is switched on. Certificates come first, then both ports accept both, then the URLs change.
create {replicas: 3}
quietly
edit {tls: {client: {mode: Operator}, peer: {mode: Operator}}}
run
  latch tls=Disabled/Disabled tlsPorts=peer:Plain(Disabled,pending=Operator)
  secret a-peer-ca authority
  secret a-peer leaf
  = Available=True(QuorumHealthy) Progressing=False(TLSSwitchBlocked) Degraded=True(TLSSwitchBlocked) Stalled
  = members a-m2* a-m36 a-m54
  = the spec turns client TLS on, and does not say whether clients without a certificate keep their access
  = - To go on, set spec.tls.client.allowPlaintext to true until the applications have their certificates
  = - Or set it to false, which refuses them at the end of the switch

# It begins once the spec says what becomes of clients without a certificate.
edit {tls: {client: {mode: Operator, allowPlaintext: true}, peer: {mode: Operator}}}
run
  latch tls=Disabled/Disabled tlsPorts=peer:Plain(Disabled,pending=Operator)/client:Plain(Disabled,pending=Operator)
  secret a-ca authority
  secret a-server leaf
  secret a-operator leaf
  latch tls=Disabled/Disabled tlsPorts=client:BothPreferPlain(Operator).../peer:BothPreferPlain(Operator)...
  apply StatefulSet a-m36
  delete Pod a-m36-0
  apply StatefulSet a-m54
  delete Pod a-m54-0
  apply StatefulSet a-m2
  moveLeader a-m2 -> a-m36
  delete Pod a-m2-0
  latch tls=Disabled/Disabled tlsPorts=client:BothPreferPlain(Operator)/peer:BothPreferPlain(Operator)
  latch tls=Operator/Operator tlsPorts=client:BothPreferTLS(Operator).../peer:BothPreferTLS(Operator)...
  secret a-client leaf
  latch tls=Operator/Operator/member.a-peer.ns.svc
  apply StatefulSet a-m2
  delete Pod a-m2-0
  apply StatefulSet a-m54
  delete Pod a-m54-0
  apply StatefulSet a-m36
  moveLeader a-m36 -> a-m2
  delete Pod a-m36-0
  volume data-a-m2 peerScheme both
  volume data-a-m36 peerScheme both
  volume data-a-m54 peerScheme both
  memberUpdate a-m2
  memberUpdate a-m36
  memberUpdate a-m54
  volume data-a-m2 peerScheme https
  volume data-a-m36 peerScheme https
  volume data-a-m54 peerScheme https
  latch tls=Operator/Operator/member.a-peer.ns.svc tlsPorts=client:BothPreferTLS(Operator)/peer:BothPreferTLS(Operator)
  latch tls=Operator/Operator/member.a-peer.ns.svc tlsPorts=client:BothPreferTLS(Operator)/peer:TLS(Operator)...
  apply StatefulSet a-m36
  delete Pod a-m36-0
  apply StatefulSet a-m54
  delete Pod a-m54-0
  apply StatefulSet a-m2
  moveLeader a-m2 -> a-m36
  delete Pod a-m2-0
  latch tls=Operator/Operator/member.a-peer.ns.svc tlsPorts=client:BothPreferTLS(Operator)/peer:TLS(Operator)
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m2 a-m36* a-m54
# Clients without TLS are still served, and counted.
members-report {plainClients: [10.0.0.7, 10.0.0.8]}
run
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m2 a-m36* a-m54
ports
  = clients http+https, peers https, peer URL https, mounts a-server a-peer
  = applications use https://a-client.ns.svc:2379
  = plain clients: 2 10.0.0.7 10.0.0.8
edit {tls: {client: {mode: Operator, allowPlaintext: false}, peer: {mode: Operator}}}
quietly
ports
  = clients https, peers https, peer URL https, mounts a-server a-peer
  = applications use https://a-client.ns.svc:2379
# Without a mode in the spec nothing changes, and plain text stays refused.
edit {tls: null}
run
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m2* a-m36 a-m54
# With authentication the operator needs a password before it gives up its certificate.
members-report {authEnabled: true}
edit {tls: {client: {mode: Disabled}, peer: {mode: Disabled}}}
run
  = Available=True(QuorumHealthy) Progressing=False(TLSSwitchBlocked) Degraded=True(TLSSwitchBlocked) Stalled
  = members a-m2* a-m36 a-m54
  = authentication is enabled, so without client TLS the operator and its backups would be locked out
  = Client TLS stays on until then.
  = - To go on, name a Secret with the username and the password of a user who has the role root in spec.auth.secretRef.name
edit {auth: {secretRef: {name: root}}}
run
  latch tls=Operator/Operator/member.a-peer.ns.svc tlsPorts=client:BothPreferTLS(Operator).../peer:BothPreferTLS(Operator)...
  apply StatefulSet a-m36
  delete Pod a-m36-0
  apply StatefulSet a-m54
  delete Pod a-m54-0
  apply StatefulSet a-m2
  moveLeader a-m2 -> a-m36
  delete Pod a-m2-0
  latch tls=Operator/Operator/member.a-peer.ns.svc tlsPorts=client:BothPreferTLS(Operator)/peer:BothPreferTLS(Operator)
  latch tls=Disabled/Disabled/member.a-peer.ns.svc tlsPorts=client:BothPreferPlain(Operator).../peer:BothPreferPlain(Operator)...
  secret a-client endpoints
  apply StatefulSet a-m2
  delete Pod a-m2-0
  apply StatefulSet a-m54
  delete Pod a-m54-0
  apply StatefulSet a-m36
  moveLeader a-m36 -> a-m2
  delete Pod a-m36-0
  volume data-a-m2 peerScheme both
  volume data-a-m36 peerScheme both
  volume data-a-m54 peerScheme both
  memberUpdate a-m2
  memberUpdate a-m36
  memberUpdate a-m54
  volume data-a-m2 peerScheme http
  volume data-a-m36 peerScheme http
  volume data-a-m54 peerScheme http
  latch tls=Disabled/Disabled/member.a-peer.ns.svc tlsPorts=client:BothPreferPlain(Operator)/peer:BothPreferPlain(Operator)
  latch tls=Disabled/Disabled/member.a-peer.ns.svc tlsPorts=client:Plain(Disabled).../peer:Plain(Disabled)...
  apply StatefulSet a-m36
  delete Pod a-m36-0
  apply StatefulSet a-m54
  delete Pod a-m54-0
  apply StatefulSet a-m2
  moveLeader a-m2 -> a-m36
  delete Pod a-m2-0
  latch tls=Disabled/Disabled/member.a-peer.ns.svc tlsPorts=client:Plain(Disabled)/peer:Plain(Disabled)
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m2 a-m36* a-m54
ports
  = clients http, peers http, peer URL http, mounts nothing
  = applications use http://a-client.ns.svc:2379
# The --initial-clusters are older than the switch, so an adoption goes by the recorded scheme.
edit {tls: {peer: {mode: Operator}}}
quietly
recreate {tls: {client: {mode: Disabled}}, bootstrap: {existingVolumes: Adopt}}
steps 1
  latch clusterToken=token1 tls=Disabled/Operator
