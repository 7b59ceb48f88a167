# Objects as they were stored when crd.yaml beside this was the definition. Never change them: they
# show that clusters of that time survive every later definition.
apiVersion: quoin.dev/v1alpha1
kind: EtcdCluster
metadata: {name: old-small, namespace: default}
spec:
  replicas: 1
  storage: {size: 1Gi}
---
apiVersion: quoin.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: old-full
  namespace: default
  labels: {team: orders}
  annotations: {note: every field that there was}
spec:
  replicas: 3
  version: 0.1.0
  image:
    repository: example.com/quoin
    tag: 0.1.0
    digest: sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
    pullPolicy: Always
    pullSecrets: [registry]
  storage:
    size: 20Gi
    storageClassName: fast
    retentionPolicy: {whenDeleted: Delete, whenScaled: Retain}
  etcdOptions:
    quotaBackendBytes: 8589934592
    autoCompactionMode: periodic
    autoCompactionRetention: 1h
    snapshotCount: 5000
    heartbeatInterval: 200
    electionTimeout: 2000
    maxRequestBytes: 2097152
    maxTxnOps: 256
    logLevel: debug
  extraArgs: [--max-snapshots=3, --pre-vote]
  resources:
    requests: {cpu: 1, memory: 2Gi}
    limits: {memory: 2Gi}
  pod:
    labels: {team: orders}
    annotations: {example.com/scrape: "true"}
    affinity:
      podAntiAffinity:
        preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm: {topologyKey: kubernetes.io/hostname}
    nodeSelector: {disk: ssd}
    tolerations: [{key: dedicated, operator: Equal, value: etcd, effect: NoSchedule}]
    topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
        labelSelector: {matchLabels: {quoin.dev/cluster: old-full}}
    priorityClassName: high
    env: [{name: TZ, value: UTC}]
  paused: true
  bootstrap: {existingVolumes: Adopt}
status:
  observedGeneration: 1
  replicas: 3
  readyReplicas: 3
  selector: quoin.dev/cluster=old-full,quoin.dev/component=member
  leader: old-full-b2c4d
  endpoints:
    - http://old-full-b2c4d-0.old-full-peer.default.svc:2379
    - http://old-full-f6g7h-0.old-full-peer.default.svc:2379
    - http://old-full-j8k9l-0.old-full-peer.default.svc:2379
  clusterID: cdf818194e3a8c32
  clusterToken: bcdfghjklmnpqrstvwxz
  seed: old-full-b2c4d
  bootstrapped: true
  version: 0.1.0
  image: quoin:0.1.0
  conditions:
    - {type: Available, status: "True", reason: QuorumHealthy, message: 3 of 3 members are healthy, observedGeneration: 1, lastTransitionTime: "2026-11-20T10:00:00Z"}
    - {type: Progressing, status: "False", reason: Stable, message: nothing to do, observedGeneration: 1, lastTransitionTime: "2026-11-20T10:00:00Z"}
    - {type: Degraded, status: "False", reason: AsExpected, message: "", observedGeneration: 1, lastTransitionTime: "2026-11-20T10:00:00Z"}
  members:
    - {name: old-full-b2c4d, id: 8e9e05c52164694d, pod: old-full-b2c4d-0, leader: true, learner: false, healthy: true, version: 0.1.0, raftTerm: 2, raftIndex: 1000, dbSizeBytes: 65536}
    - {name: old-full-f6g7h, id: fd422379fda50e48, pod: old-full-f6g7h-0, leader: false, learner: false, healthy: true, version: 0.1.0, raftTerm: 2, raftIndex: 1000, dbSizeBytes: 65536}
    - {name: old-full-j8k9l, id: 91bc3c398fb3c146, pod: old-full-j8k9l-0, leader: false, learner: false, healthy: true, version: 0.1.0, raftTerm: 2, raftIndex: 1000, dbSizeBytes: 65536}
