# The schema of every `job`, which spec.pod shares in part. `npm run generate` writes it into the definitions in crds/.
# A new property reaches every use that does not omit it.
rules:
  - rule: >-
      !has(self.volumeMounts) || self.volumeMounts.all(m, has(self.volumes) && self.volumes.exists(v, v.name == m.name))
    fieldPath: .volumeMounts
    message: "add each volume that volumeMounts names to volumes"
  - rule: >-
      !has(self.initContainers) || self.initContainers.all(c, !has(c.volumeMounts) || c.volumeMounts.all(m,
      (has(self.volumes) && self.volumes.exists(v, v.name == m.name))))
    fieldPath: .initContainers
    message: "add each volume that initContainers mount to volumes"

properties:
  labels:
    description: Labels for the pods of the Jobs, for example to turn off sidecar injection.
    type: object
    maxProperties: 32
    additionalProperties: {type: string, maxLength: 63}
    x-kubernetes-validations:
      - rule: "!self.exists(k, k.startsWith('quoin.dev/') || k.startsWith('app.kubernetes.io/') || k.startsWith('batch.kubernetes.io/'))"
        message: "choose labels outside quoin.dev/, app.kubernetes.io/ and batch.kubernetes.io/: the operator and Kubernetes set those"
  annotations:
    type: object
    maxProperties: 32
    additionalProperties: {type: string, maxLength: 4096}
    x-kubernetes-validations:
      - rule: "!self.exists(k, k.startsWith('quoin.dev/'))"
        message: "choose annotations outside quoin.dev/: the operator sets those"
  resources:
    description: Resources of the Job's container. The default requests 50m CPU and 128Mi of memory.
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
  tolerations:
    type: array
    maxItems: 32
    items:
      type: object
      properties:
        key: {type: string, maxLength: 317}
        operator: {type: string, enum: [Exists, Equal]}
        value: {type: string, maxLength: 63}
        effect: {type: string, enum: [NoSchedule, PreferNoSchedule, NoExecute]}
        tolerationSeconds: {type: integer, format: int64}
  nodeSelector:
    type: object
    maxProperties: 32
    additionalProperties: {type: string, maxLength: 63}
  imagePullSecrets:
    type: array
    maxItems: 16
    items:
      type: object
      required: [name]
      properties:
        name: {type: string, minLength: 1, maxLength: 253}
  securityContext:
    description: The pod's security context. Each field replaces its default.
    type: object
    x-kubernetes-preserve-unknown-fields: true
    properties:
      runAsUser: {type: integer, format: int64, minimum: 0}
      runAsNonRoot: {type: boolean}
    x-kubernetes-validations:
      - rule: "!has(self.runAsUser) || self.runAsUser != 0 || (has(self.runAsNonRoot) && !self.runAsNonRoot)"
        message: "choose a runAsUser other than 0, or also set runAsNonRoot to false: the pod would not start"
  containerSecurityContext:
    description: The security context of Quoin's container. Each field replaces its default.
    type: object
    x-kubernetes-preserve-unknown-fields: true
    properties:
      runAsUser: {type: integer, format: int64, minimum: 0}
      runAsNonRoot: {type: boolean}
    x-kubernetes-validations:
      - rule: "!has(self.runAsUser) || self.runAsUser != 0 || (has(self.runAsNonRoot) && !self.runAsNonRoot)"
        message: "choose a runAsUser other than 0, or also set runAsNonRoot to false: the pod would not start"
  serviceAccountName: {type: string, maxLength: 253, description: "The pod's ServiceAccount, for example one with an IAM role. It must exist."}
  automountServiceAccountToken: {type: boolean, description: "The default is false. Quoin needs no API token."}
  schedulerName: {type: string, maxLength: 253}
  runtimeClassName: {type: string, maxLength: 253}
  priorityClassName: {type: string, maxLength: 253}
  terminationGracePeriodSeconds: {type: integer, format: int64, minimum: 1, maximum: 3600, description: "The default is 30."}
  initContainers:
    description: Containers that run first. One with restartPolicy Always keeps running beside Quoin's.
    type: array
    maxItems: 8
    x-kubernetes-list-type: map
    x-kubernetes-list-map-keys: [name]
    items:
      type: object
      required: [name, image]
      x-kubernetes-preserve-unknown-fields: true
      properties:
        name: {type: string, maxLength: 63, pattern: '^[a-z0-9][-a-z0-9]*$'}
        image: {type: string, minLength: 1, maxLength: 512}
        volumeMounts:
          type: array
          maxItems: 32
          items: {type: object, required: [name, mountPath], x-kubernetes-preserve-unknown-fields: true, properties: {name: {type: string, maxLength: 63}, mountPath: {type: string}}}
      x-kubernetes-validations:
        - rule: self.name != 'quoin'
          message: "choose a container name other than quoin: the operator's container has it. To change that container, use env, volumeMounts and containerSecurityContext"
  volumes:
    description: Additional volumes, as in a pod.
    type: array
    maxItems: 16
    x-kubernetes-list-type: map
    x-kubernetes-list-map-keys: [name]
    items:
      type: object
      required: [name]
      x-kubernetes-preserve-unknown-fields: true
      properties:
        name: {type: string, maxLength: 63, pattern: '^[a-z0-9][-a-z0-9]*$'}
      x-kubernetes-validations:
        - rule: "!(self.name in ['data', 'scratch', 'backup', 'backup-ca']) && !self.name.startsWith('tls-')"
          message: "choose a volume name other than data, scratch, backup, backup-ca and tls-*: the operator's volumes have those names"
  volumeMounts:
    description: Additional mounts of Quoin's container.
    type: array
    maxItems: 16
    x-kubernetes-list-type: map
    x-kubernetes-list-map-keys: [mountPath]
    items:
      type: object
      required: [name, mountPath]
      x-kubernetes-preserve-unknown-fields: true
      properties:
        name: {type: string, maxLength: 63}
        mountPath: {type: string, maxLength: 256, pattern: '^(/\.?[^/.][^/]*)+/?$'}
      x-kubernetes-validations:
        - rule: "!self.mountPath.matches('^/(var/lib/quoin|etc/quoin|quoin|backup|scratch)(/|$)')"
          message: "choose a mountPath outside /var/lib/quoin, /etc/quoin, /quoin, /backup and /scratch: Quoin's own files are there"
        - rule: "!(self.name in ['data', 'scratch', 'backup', 'backup-ca']) && !self.name.startsWith('tls-')"
          message: "mount one of your own volumes: Quoin's container already has the operator's"
  env:
    description: Variables of Quoin's container.
    type: array
    maxItems: 64
    items:
      type: object
      required: [name]
      properties:
        name: {type: string, maxLength: 128, pattern: '^[A-Za-z_][A-Za-z0-9_]*$'}
        value: {type: string, maxLength: 4096}
        valueFrom: {type: object, x-kubernetes-preserve-unknown-fields: true, description: "As in a container, for example secretKeyRef."}
      x-kubernetes-validations:
        - rule: has(self.value) != has(self.valueFrom)
          message: "set exactly one of value and valueFrom"
    x-kubernetes-list-type: map
    x-kubernetes-list-map-keys: [name]
    x-kubernetes-validations:
      - rule: "!self.exists(e, e.name.startsWith('ETCD_') || e.name in ['BACKUP_NAME', 'BACKUP_USER', 'BACKUP_PASSWORD'])"
        message: "remove ETCD_*, BACKUP_NAME, BACKUP_USER and BACKUP_PASSWORD from env: the operator configures its Jobs with those"
  envFrom:
    description: Secrets and ConfigMaps whose keys become variables of Quoin's container. No key may start with ETCD_.
    type: array
    maxItems: 16
    items:
      type: object
      properties:
        prefix: {type: string, maxLength: 128}
        secretRef: {type: object, required: [name], properties: {name: {type: string, maxLength: 253}, optional: {type: boolean}}}
        configMapRef: {type: object, required: [name], properties: {name: {type: string, maxLength: 253}, optional: {type: boolean}}}
      x-kubernetes-validations:
        - rule: has(self.secretRef) != has(self.configMapRef)
          message: "set exactly one of secretRef and configMapRef"
        - rule: "!has(self.prefix) || !self.prefix.startsWith('ETCD_')"
          message: "choose a prefix that does not start with ETCD_: server options belong in spec.etcdOptions or extraArgs"
  scratchSize:
    description: >-
      Size limit of the temporary space that verification by Restore uses. The default is twice the cluster's
      storage.size.
    type: string
    maxLength: 32
    pattern: '^[0-9]+(\.[0-9]+)?([EPTGMk]|[EPTGMK]i)?$'

# How each use differs from the schema above.
uses:
  backup: {}
  # Restores were released with these limits, and their stored objects must stay valid.
  restore:
    replaces:
      resources:
        type: object
        properties: {limits: *quantities, requests: *quantities}
      tolerations:
        type: array
        maxItems: 32
        items:
          type: object
          properties:
            key: {type: string, maxLength: 316}
            operator: {type: string, enum: [Exists, Equal]}
            value: {type: string, maxLength: 63}
            effect: {type: string, enum: [NoSchedule, PreferNoSchedule, NoExecute]}
            tolerationSeconds: {type: integer, format: int64}
      imagePullSecrets:
        type: array
        maxItems: 8
        items:
          type: object
          required: [name]
          properties:
            name: {type: string, minLength: 1, maxLength: 253}
      scratchSize: {type: string, maxLength: 32}
  cluster:
    omits: [tolerations, nodeSelector, imagePullSecrets, scratchSize]
    replaces:
      resources:
        description: For the Jobs that save and delete backups. A Job that mounts a member's volume has spec.resources.
        type: object
        properties: {limits: *quantities, requests: *quantities}
  # The members' pods have their own rules, and their own schemas for most of these.
  pod:
    omits: [labels, annotations, resources, tolerations, nodeSelector, imagePullSecrets, initContainers, env, scratchSize]
