# Kept by hand beside src/operator/types/etcdcluster.ts; test/operator/crd.test.ts compares the
# field names and the list of refused flags, and applies it to a real API server.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: etcdclusters.quoin.dev
spec:
  group: quoin.dev
  scope: Namespaced
  names:
    kind: EtcdCluster
    listKind: EtcdClusterList
    plural: etcdclusters
    singular: etcdcluster
    shortNames: [etcd]
    categories: [all]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
        scale:
          specReplicasPath: .spec.replicas
          statusReplicasPath: .status.replicas
          labelSelectorPath: .status.selector
      additionalPrinterColumns:
        - {name: Replicas, type: integer, jsonPath: .spec.replicas}
        - {name: Ready, type: integer, jsonPath: .status.readyReplicas}
        - {name: Leader, type: string, jsonPath: .status.leader}
        - {name: Version, type: string, jsonPath: .status.version}
        - {name: Available, type: string, jsonPath: '.status.conditions[?(@.type=="Available")].status'}
        - {name: Reason, type: string, jsonPath: '.status.conditions[?(@.type=="Progressing")].reason'}
        - {name: Degraded, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Degraded")].reason'}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: A Quoin cluster. The operator forms it from one seed and adds every other member as a learner.
          required: [spec]
          x-kubernetes-validations:
            - rule: self.metadata.name.size() <= 40
              message: "shorten metadata.name to at most 40 characters: members are named <name>-<5 characters> and must fit a StatefulSet"
            - rule: self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
              message: "use only a-z, 0-9 and '-' in metadata.name and start with a letter: Services carry it"
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              type: object
              required: [replicas, storage]
              properties:
                replicas:
                  description: Voting members. Odd numbers are best; 3 survives the loss of one member, 5 of two.
                  type: integer
                  format: int32
                  x-kubernetes-validations:
                    - rule: self >= 1
                      message: "set replicas to at least 1; to remove the cluster delete the EtcdCluster (its volumes stay unless storage.retentionPolicy.whenDeleted is Delete)"
                    - rule: self <= 7
                      message: "set replicas to at most 7: more members make every write slower and the cluster no safer"
                version:
                  description: Quoin's own version, used as the image's tag. Latched in status.version when omitted.
                  type: string
                  maxLength: 64
                  pattern: '^[0-9]+\.[0-9]+\.[0-9]+([-+.][A-Za-z0-9.-]+)?$'
                image:
                  type: object
                  properties:
                    repository:
                      description: Without tag or digest. Default - that of the operator's --server-image.
                      type: string
                      minLength: 1
                      maxLength: 255
                    tag:
                      type: string
                      maxLength: 128
                      pattern: '^[A-Za-z0-9_][A-Za-z0-9_.-]*$'
                    digest:
                      type: string
                      maxLength: 128
                      pattern: '^sha256:[0-9a-f]{64}$'
                    pullPolicy:
                      type: string
                      enum: [Always, IfNotPresent, Never]
                    pullSecrets:
                      description: Names of Secrets in the cluster's namespace.
                      type: array
                      maxItems: 8
                      items: {type: string, maxLength: 253}
                storage:
                  type: object
                  required: [size]
                  x-kubernetes-validations:
                    - rule: has(self.storageClassName) == has(oldSelf.storageClassName) && (!has(self.storageClassName) || self.storageClassName == oldSelf.storageClassName)
                      message: "keep storage.storageClassName as it was: it cannot change on existing volumes"
                  properties:
                    size:
                      description: Size of each member's volume; may only grow, and only where the StorageClass allows expansion.
                      type: string
                      maxLength: 32
                      pattern: '^[0-9]+(\.[0-9]+)?([EPTGMk]|[EPTGMK]i)?$'
                      x-kubernetes-validations:
                        - rule: quantity(self).isGreaterThan(quantity('0'))
                          message: "set storage.size above 0, for example 8Gi"
                        - rule: quantity(self).compareTo(quantity(oldSelf)) >= 0
                          message: "keep storage.size or make it larger: volumes cannot shrink"
                    storageClassName: {type: string, maxLength: 253}
                    retentionPolicy:
                      type: object
                      properties:
                        whenDeleted:
                          description: What becomes of the volumes when the EtcdCluster is deleted. Default Retain.
                          type: string
                          enum: [Retain, Delete]
                        whenScaled:
                          description: What becomes of a volume when its member was removed by scaling down. Default Delete.
                          type: string
                          enum: [Retain, Delete]
                etcdOptions:
                  description: Options of the server; each is the etcd flag of that name.
                  type: object
                  x-kubernetes-validations:
                    - rule: "!has(self.electionTimeout) || self.electionTimeout >= 5 * (has(self.heartbeatInterval) ? self.heartbeatInterval : 100)"
                      message: "set electionTimeout to at least 5 times heartbeatInterval (default 100)"
                    - rule: "!has(self.heartbeatInterval) || has(self.electionTimeout) || self.heartbeatInterval <= 200"
                      message: "set electionTimeout too (at least 5 times heartbeatInterval): its default of 1000 is too short"
                    - rule: has(self.autoCompactionMode) == has(self.autoCompactionRetention)
                      message: "set autoCompactionMode and autoCompactionRetention together"
                  properties:
                    quotaBackendBytes: {type: integer, format: int64, minimum: 0, maximum: 1099511627776}
                    autoCompactionMode: {type: string, enum: [periodic, revision]}
                    autoCompactionRetention: {type: string, maxLength: 32, pattern: '^[0-9]+(\.[0-9]+)?(ns|us|ms|s|m|h)?$'}
                    snapshotCount: {type: integer, format: int64, minimum: 1, maximum: 10000000}
                    heartbeatInterval: {type: integer, format: int32, minimum: 10, maximum: 10000}
                    electionTimeout: {type: integer, format: int32, minimum: 50, maximum: 50000}
                    maxRequestBytes: {type: integer, format: int64, minimum: 1024, maximum: 104857600}
                    maxTxnOps: {type: integer, format: int32, minimum: 1, maximum: 65536}
                    logLevel: {type: string, enum: [debug, info, warn, error]}
                extraArgs:
                  description: More flags for the server, for what etcdOptions has no field for.
                  type: array
                  maxItems: 32
                  items:
                    type: string
                    maxLength: 256
                    pattern: '^--[a-z0-9-]+(=.*)?$'
                  x-kubernetes-validations:
                    - rule: "!self.exists(a, a.matches('^--(name|data-dir|wal-dir|listen-client-urls|listen-client-http-urls|listen-peer-urls|listen-metrics-urls|advertise-client-urls|initial-advertise-peer-urls|initial-cluster|initial-cluster-state|initial-cluster-token|force-new-cluster|config-file|discovery|discovery-srv|discovery-srv-name|discovery-token|discovery-endpoints|cert-file|key-file|client-cert-auth|trusted-ca-file|auto-tls|peer-cert-file|peer-key-file|peer-client-cert-auth|peer-trusted-ca-file|peer-auto-tls|unsafe-no-fsync|version|help)(=|$)'))"
                      message: "remove flags the operator sets itself from extraArgs (names, URLs, data folders, initial-*, discovery, TLS)"
                    - rule: "!self.exists(a, a.matches('^--(quota-backend-bytes|auto-compaction-mode|auto-compaction-retention|snapshot-count|heartbeat-interval|election-timeout|max-request-bytes|max-txn-ops|log-level)(=|$)'))"
                      message: "use spec.etcdOptions instead of extraArgs for flags that have a field there"
                resources:
                  type: object
                  properties:
                    limits: &quantities
                      type: object
                      maxProperties: 16
                      additionalProperties:
                        anyOf: [{type: integer}, {type: string}]
                        x-kubernetes-int-or-string: true
                        pattern: '^[0-9]+(\.[0-9]+)?(m|[EPTGMk]|[EPTGMK]i)?$'
                    requests: *quantities
                pod:
                  description: The part of the pod template that is the user's. A change rolls the members one at a time.
                  type: object
                  properties:
                    labels:
                      type: object
                      maxProperties: 32
                      additionalProperties: {type: string, maxLength: 63}
                      x-kubernetes-validations:
                        - rule: "!self.exists(k, k.startsWith('quoin.dev/') || k.startsWith('app.kubernetes.io/'))"
                          message: "choose labels outside quoin.dev/ and app.kubernetes.io/: the operator sets those"
                    annotations:
                      type: object
                      maxProperties: 32
                      additionalProperties: {type: string, maxLength: 4096}
                      x-kubernetes-validations:
                        - rule: "!self.exists(k, k.startsWith('quoin.dev/'))"
                          message: "choose annotations outside quoin.dev/: the operator sets those"
                    affinity:
                      description: As in a pod; checked by the API server when the StatefulSet is made.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    nodeSelector:
                      type: object
                      maxProperties: 32
                      additionalProperties: {type: string, maxLength: 63}
                    tolerations:
                      type: array
                      maxItems: 32
                      items:
                        type: object
                        properties:
                          key: {type: string}
                          operator: {type: string, enum: [Exists, Equal]}
                          value: {type: string}
                          effect: {type: string, enum: [NoSchedule, PreferNoSchedule, NoExecute]}
                          tolerationSeconds: {type: integer, format: int64}
                    topologySpreadConstraints:
                      type: array
                      maxItems: 8
                      items:
                        type: object
                        required: [maxSkew, topologyKey, whenUnsatisfiable]
                        properties:
                          maxSkew: {type: integer, format: int32, minimum: 1}
                          minDomains: {type: integer, format: int32, minimum: 1}
                          topologyKey: {type: string, minLength: 1}
                          whenUnsatisfiable: {type: string, enum: [DoNotSchedule, ScheduleAnyway]}
                          nodeAffinityPolicy: {type: string, enum: [Honor, Ignore]}
                          nodeTaintsPolicy: {type: string, enum: [Honor, Ignore]}
                          matchLabelKeys: {type: array, maxItems: 8, items: {type: string}}
                          labelSelector:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                    priorityClassName: {type: string, maxLength: 253}
                    env:
                      type: array
                      maxItems: 64
                      items:
                        type: object
                        required: [name, value]
                        properties:
                          name: {type: string, maxLength: 128, pattern: '^[A-Za-z_][A-Za-z0-9_]*$'}
                          value: {type: string, maxLength: 4096}
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys: [name]
                      x-kubernetes-validations:
                        - rule: "!self.exists(e, e.name.startsWith('ETCD_'))"
                          message: "use spec.etcdOptions or extraArgs instead of ETCD_* variables: beside a flag of the same name they stop the server"
                paused:
                  description: While true the operator changes nothing and keeps status fresh.
                  type: boolean
                bootstrap:
                  type: object
                  properties:
                    existingVolumes:
                      description: |-
                        What to do when volumes of a cluster of this name are found at creation. Refuse (default) stops with
                        condition Degraded, reason VolumesFound. Adopt runs the cluster they hold. Discard takes them out of
                        this name (they are labelled quoin.dev/detached-from and kept) and forms a new cluster.
                      type: string
                      enum: [Refuse, Adopt, Discard]
            status:
              type: object
              properties:
                observedGeneration: {type: integer, format: int64}
                replicas: {type: integer, format: int32}
                readyReplicas: {type: integer, format: int32}
                selector: {type: string}
                leader: {type: string}
                endpoints: {type: array, items: {type: string}}
                clusterID: {type: string}
                clusterToken: {type: string}
                seed: {type: string}
                bootstrapped: {type: boolean}
                version: {type: string}
                image: {type: string}
                joining: {type: string}
                removing: {type: string}
                conditions:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status, reason, message, lastTransitionTime]
                    properties:
                      type: {type: string, maxLength: 316}
                      status: {type: string, enum: ["True", "False", Unknown]}
                      reason: {type: string, minLength: 1, maxLength: 1024}
                      message: {type: string, maxLength: 32768}
                      observedGeneration: {type: integer, format: int64}
                      lastTransitionTime: {type: string, format: date-time}
                members:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  items:
                    type: object
                    required: [name]
                    properties:
                      name: {type: string}
                      id: {type: string, description: Hexadecimal, as etcdctl prints it.}
                      pod: {type: string}
                      leader: {type: boolean}
                      learner: {type: boolean}
                      healthy: {type: boolean}
                      version: {type: string}
                      raftTerm: {type: integer, format: int64}
                      raftIndex: {type: integer, format: int64}
                      dbSizeBytes: {type: integer, format: int64}
