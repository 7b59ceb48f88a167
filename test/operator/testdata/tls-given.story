# Given Secrets: the cluster waits for them and says which one is missing. Applications get no certificate that is not named.
create {replicas: 1, tls: {client: {mode: Secret, secretRef: {name: web}, clientSecretRef: {name: admin}}, peer: {mode: Secret, secretRef: {name: peers}}}}
run
  latch clusterToken=token1 seed=a-m2 version=1.0.0 image=quoin:1.0.0 tls=Secret/Secret defaultQuotaBytes=214748365 podDefaults=3 resilienceDefaults=1 memoryRequestMiB=256
  apply Service a-peer
  apply Service a-client
  apply PodDisruptionBudget a minAvailable=1
  = Available=False(Bootstrapping) Progressing=False(CertificateUnusable) Degraded=True(CertificateUnusable) Reconciling
  = members none
  = Secret web does not exist
  = The operator continues once this is corrected.
give web *.a-peer.ns.svc
give admin
run
  secret a-client copy
  = Available=False(Bootstrapping) Progressing=False(CertificateUnusable) Degraded=True(CertificateUnusable) Reconciling
  = members none
  = Secret peers does not exist
  = The operator continues once this is corrected.
# A peer certificate without the members' names is reported, and the peer port does not require the name.
give peers
run
  create PersistentVolumeClaim data-a-m2
  create Job a-m2-init
  volume data-a-m2 initialCluster a-m2=https://a-m2-0.a-peer.ns.svc:2380
  apply StatefulSet a-m2
  latch clusterID=c1
  delete Job a-m2-init
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=True(CertificateUnusable) Ready
  = members a-m2*
  = Secret peers: its certificate needs the name *.a-peer.ns.svc, or members refuse each other
give peers *.a-peer.ns.svc
run
  latch tls=Secret/Secret/member.a-peer.ns.svc
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m2*
certificates
  = a-client - 0d, trusts 1
  = admin admin 90d, trusts 1
  = peers peers 90d, trusts 1
  = web web 90d, trusts 1
# The one for applications is waited for, then copied.
edit {tls: {client: {mode: Secret, secretRef: {name: web}, clientSecretRef: {name: admin}, applicationSecretRef: {name: apps}}, peer: {mode: Secret, secretRef: {name: peers}}}}
run
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=True(CertificateUnusable) Ready
  = members a-m2*
  = Secret apps does not exist
give apps
run
  secret a-client copy
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m2*
certificates
  = a-client apps 90d, trusts 1
  = admin admin 90d, trusts 1
  = apps apps 90d, trusts 1
  = peers peers 90d, trusts 1
  = web web 90d, trusts 1
# A renewed certificate is copied. One that expires soon is reported.
give apps
run
  secret a-client copy
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m2*
days 85
run
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=True(CertificateExpires) Ready
  = members a-m2*
  = the certificate in Secret web expires at 2026-04-01T00:00:00.000Z
  = - Before then, renew Secret web
give web
give admin
give peers *.a-peer.ns.svc
run
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=True(CertificateExpires) Ready
  = members a-m2*
  = the certificate in Secret apps expires at 2026-04-01T00:00:00.000Z
  = - Before then, renew Secret apps
give apps
# Removing applicationSecretRef removes the copied certificate.
edit {tls: {client: {mode: Secret, secretRef: {name: web}, clientSecretRef: {name: admin}}, peer: {mode: Secret, secretRef: {name: peers}}}}
run
  secret a-client copy
  = Available=True(QuorumHealthy) Progressing=False(Stable) Degraded=False(AsExpected) Ready
  = members a-m2*
certificates
  = a-client - 0d, trusts 1
  = admin admin 90d, trusts 1
  = apps apps 90d, trusts 1
  = peers peers 90d, trusts 1
  = web web 90d, trusts 1
drop-secret admin
run
  = Available=True(QuorumHealthy) Progressing=False(CertificateUnusable) Degraded=True(CertificateUnusable) Reconciling
  = members a-m2*
  = Secret admin does not exist
  = The operator continues once this is corrected.
