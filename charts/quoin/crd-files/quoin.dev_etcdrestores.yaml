# Edit this definition only in crds/, then run `bash manifests/build.sh` to update its copies and its types.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: etcdrestores.quoin.dev
  annotations:
    # Helm must keep the definition on uninstall. Deleting it would delete every object of this kind.
    helm.sh/resource-policy: keep
spec:
  group: quoin.dev
  scope: Namespaced
  names:
    kind: EtcdRestore
    listKind: EtcdRestoreList
    plural: etcdrestores
    singular: etcdrestore
    categories: [all]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Mode, type: string, jsonPath: .spec.mode}
        - {name: Cluster, type: string, jsonPath: .spec.clusterRef.name}
        - {name: Phase, type: string, jsonPath: .status.phase}
        - {name: Since, type: date, jsonPath: '.status.phases[-1:].startTime'}
        - {name: Source, type: string, jsonPath: .status.source.uri}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
        - {name: Message, type: string, jsonPath: .status.message}
      schema:
        openAPIV3Schema:
          type: object
          description: >-
            Restores a backup into a new or an existing EtcdCluster. Once status.newClusterToken is set, deleting this object
            does not stop the restore. spec.cancel does.
          required: [spec]
          x-kubernetes-validations:
            - rule: self.metadata.name.size() <= 45
              message: "shorten metadata.name to at most 45 characters: the safety backup is named <name>-safety-<five characters>"
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              type: object
              required: [mode, clusterRef, source]
              x-kubernetes-validations:
                - rule: >-
                    self.mode == oldSelf.mode && self.clusterRef == oldSelf.clusterRef && self.source == oldSelf.source &&
                    (has(self.clusterSpec) ? has(oldSelf.clusterSpec) && self.clusterSpec == oldSelf.clusterSpec : !has(oldSelf.clusterSpec)) &&
                    (has(self.sourceCluster) ? has(oldSelf.sourceCluster) && self.sourceCluster == oldSelf.sourceCluster : !has(oldSelf.sourceCluster)) &&
                    (has(self.revisionBump) ? has(oldSelf.revisionBump) && self.revisionBump == oldSelf.revisionBump : !has(oldSelf.revisionBump)) &&
                    (has(self.skipHashCheck) ? has(oldSelf.skipHashCheck) && self.skipHashCheck == oldSelf.skipHashCheck : !has(oldSelf.skipHashCheck)) &&
                    (has(self.encryption) ? has(oldSelf.encryption) && self.encryption == oldSelf.encryption : !has(oldSelf.encryption)) &&
                    (has(self.job) ? has(oldSelf.job) && self.job == oldSelf.job : !has(oldSelf.job)) &&
                    (has(self.safetyBackup) ? has(oldSelf.safetyBackup) && self.safetyBackup == oldSelf.safetyBackup : !has(oldSelf.safetyBackup))
                  message: "create a new EtcdRestore instead: the spec cannot change, because the restore may be running. Only cancel can"
                - rule: "!has(oldSelf.cancel) || !oldSelf.cancel || (has(self.cancel) && self.cancel)"
                  message: "create a new EtcdRestore instead: a cancellation cannot be taken back"
                - rule: "!has(self.cancel) || !self.cancel || self.mode == 'InPlace'"
                  message: "to stop the restore of a new cluster, delete this EtcdRestore and that EtcdCluster: cancel is for mode InPlace"
                - rule: (self.mode == 'NewCluster') == has(self.clusterSpec)
                  message: "give clusterSpec (an EtcdCluster's spec) with mode NewCluster, and only there"
                - rule: "!has(self.safetyBackup) || self.mode == 'InPlace'"
                  message: "remove safetyBackup: a new cluster has no data to back up"
                - rule: "!has(self.sourceCluster) || self.mode == 'InPlace'"
                  message: "remove sourceCluster: a new cluster takes a backup of any cluster"
              properties:
                mode:
                  description: >-
                    NewCluster creates the EtcdCluster named in clusterRef, which outlives this object. InPlace replaces the
                    data of that EtcdCluster. It restores to a new volume, validates the result and then switches over. The old
                    volumes are kept.
                  type: string
                  enum: [NewCluster, InPlace]
                clusterRef: {type: object, required: [name], properties: {name: {type: string, minLength: 1, maxLength: 40}}, description: "The EtcdCluster to create or to restore, in this namespace."}
                cancel:
                  description: >-
                    For mode InPlace. True fails the restore and leaves the cluster as it was, unless the restore has reached the
                    phase Switching. Keep this object until it shows the outcome.
                  type: boolean
                clusterSpec:
                  description: >-
                    For mode NewCluster, the spec of the EtcdCluster to create, without bootstrap.restore. It is validated when
                    the cluster is created.
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                source:
                  description: The backup to restore.
                  type: object
                  x-kubernetes-validations:
                    - rule: "[has(self.backupRef), has(self.scheduleRef), has(self.location)].filter(x, x).size() == 1"
                      message: "name exactly one source: backupRef (an EtcdBackup), scheduleRef (the newest verified backup of an EtcdBackupSchedule) or location (a bucket or volume)"
                    - rule: "!has(self.location) || !has(self.location.key) || !(has(self.location.cluster) || has(self.location.lineage))"
                      message: "remove location.key, or location.cluster and location.lineage: those choose a backup only if there is no key"
                    - rule: "!has(self.location) || has(self.location.key) || !has(self.location.checksum)"
                      message: "add location.key, or remove location.checksum: a checksum belongs to one file"
                    - rule: "[has(self.targetTime), has(self.targetRevision), has(self.targetIndex)].filter(x, x).size() <= 1"
                      message: "set only one of targetTime, targetRevision and targetIndex"
                    - rule: "!has(self.backupRef) || !(has(self.targetTime) || has(self.targetRevision) || has(self.targetIndex) || has(self.history))"
                      message: "use scheduleRef or a location without key for a target or a history: an EtcdBackup has only one state"
                    - rule: "!has(self.location) || !has(self.location.key) || has(self.history) == (has(self.targetTime) || has(self.targetRevision) || has(self.targetIndex))"
                      message: "remove location.key, so that the backup is chosen for the target: with a key, give both history and a target"
                    - rule: "!has(self.targetIndex) || (has(self.location) && has(self.location.key))"
                      message: "use targetTime or targetRevision: targetIndex repeats an earlier restore, and needs its location.key and history"
                  properties:
                    backupRef: &ref
                      type: object
                      required: [name]
                      properties:
                        name: {type: string, minLength: 1, maxLength: 253}
                    scheduleRef: *ref
                    targetTime:
                      description: >-
                        Restores the state at this time, such as 2026-12-26T13:05:00Z, from the archive of a schedule with continuous.
                        Without a target, the newest archived state is restored.
                      type: string
                      format: date-time
                      maxLength: 64
                    targetRevision: {type: integer, format: int64, minimum: 1, maximum: 9007199254740991, description: "Restores the state at this revision from the archive."}
                    targetIndex: {type: integer, format: int64, minimum: 0, maximum: 9007199254740991, description: "The last log entry to replay. An EtcdRestore gives it to its new cluster, to fix the newest archived state."}
                    history:
                      description: Chooses among the archive's histories, which may have the same revisions. kubectl quoin backup list shows them.
                      type: string
                      maxLength: 64
                      pattern: '^[-a-zA-Z0-9]+$'
                    location:
                      description: >-
                        A storage. With key, a Quoin backup or an etcd snapshot file in it. Without key, the newest verified backup
                        or archived state that it holds of a cluster.
                      type: object
                      # begin storage (restore): generated from tools/generate/storage-schema.yaml
                      x-kubernetes-validations:
                        - rule: "[has(self.pvc), has(self.s3), has(self.gcs), has(self.azure)].filter(x, x).size() == 1"
                          message: "name exactly one storage: pvc, s3, gcs or azure"
                      properties:
                        pvc:
                          description: A volume.
                          type: object
                          required:
                            - claimName
                          properties:
                            claimName:
                              type: string
                              minLength: 1
                              maxLength: 253
                            subPath:
                              type: string
                              maxLength: 1024
                              pattern: ^[^/].*$
                              description: The folder of the backups.
                        s3:
                          description: A bucket of S3 or a compatible server.
                          type: object
                          required:
                            - bucket
                          properties:
                            endpoint:
                              type: string
                              maxLength: 512
                              pattern: ^https?://[^/@]+
                              description: URL of an S3-compatible server. The default is AWS.
                            bucket:
                              type: string
                              minLength: 1
                              maxLength: 255
                            prefix:
                              type: string
                              maxLength: 512
                              description: The folder of the backups.
                            region:
                              type: string
                              maxLength: 64
                            forcePathStyle:
                              type: boolean
                              description: Puts the bucket into the URL's path instead of its host name.
                            credentialsSecretRef:
                              type: object
                              required:
                                - name
                              properties:
                                name:
                                  type: string
                                  minLength: 1
                                  maxLength: 253
                            kmsKeyID:
                              description: The id, alias or ARN of the KMS key with which the server encrypts every object.
                              type: string
                              maxLength: 2048
                            storageClass:
                              description: The storage class of snapshots, such as STANDARD_IA. Manifests and claims keep the bucket's default.
                              type: string
                              maxLength: 64
                            caSecretRef:
                              type: object
                              required:
                                - name
                              properties:
                                name:
                                  type: string
                                  minLength: 1
                                  maxLength: 253
                        gcs:
                          description: A bucket of Google Cloud Storage.
                          type: object
                          required:
                            - bucket
                          properties:
                            bucket:
                              type: string
                              minLength: 3
                              maxLength: 222
                              pattern: ^[a-z0-9][a-z0-9._-]+$
                            prefix:
                              description: The folder of the backups.
                              type: string
                              maxLength: 512
                              x-kubernetes-validations:
                                - rule: "!self.startsWith('/') && !self.endsWith('/') && !self.contains('//')"
                                  message: write a folder without '/' at its ends and without '//', such as backups/production
                                - rule: "!self.split('/').exists(p, p == '.' || p == '..')"
                                  message: "name the folder itself: '.' and '..' could lead to another one"
                            endpoint:
                              description: URL of a private or regional endpoint. The default is https://storage.googleapis.com.
                              type: string
                              maxLength: 512
                              pattern: ^https?://[^/@?#]+/?$
                            gkeEnvironment:
                              description: Uses the identity of job.serviceAccountName, from GKE's metadata server. Grant that ServiceAccount access to the bucket, or give it the annotation iam.gke.io/gcp-service-account.
                              type: boolean
                            credentialsSecretRef:
                              description: A Secret whose key GOOGLE_CREDENTIALS holds a service account's JSON key. It is not used with gkeEnvironment.
                              type: object
                              required:
                                - name
                              properties:
                                name:
                                  type: string
                                  minLength: 1
                                  maxLength: 253
                            caSecretRef:
                              description: A Secret whose key ca.crt holds the CAs that verify the endpoint's certificate.
                              type: object
                              required:
                                - name
                              properties:
                                name:
                                  type: string
                                  minLength: 1
                                  maxLength: 253
                        azure:
                          description: A container of Azure Blob Storage.
                          type: object
                          required:
                            - storageAccount
                            - container
                          properties:
                            storageAccount:
                              type: string
                              maxLength: 24
                              pattern: ^[a-z0-9]{3,}$
                            container:
                              type: string
                              minLength: 3
                              maxLength: 63
                              pattern: ^[a-z0-9]+(-[a-z0-9]+)*$
                            prefix:
                              description: The folder of the backups.
                              type: string
                              maxLength: 512
                              x-kubernetes-validations:
                                - rule: "!self.startsWith('/') && !self.endsWith('/') && !self.contains('//')"
                                  message: write a folder without '/' at its ends and without '//', such as backups/production
                                - rule: "!self.split('/').exists(p, p == '.' || p == '..')"
                                  message: "name the folder itself: '.' and '..' could lead to another one"
                            endpoint:
                              description: URL of the account, without the container. The default is https://ACCOUNT.blob.core.windows.net.
                              type: string
                              maxLength: 512
                              pattern: ^https?://[^/@?#]+(/[^@?#]*)?$
                            inheritFromAzureAD:
                              description: Uses the workload identity of job.serviceAccountName. That ServiceAccount needs the annotation azure.workload.identity/client-id, and job.labels needs azure.workload.identity/use with the value "true".
                              type: boolean
                            credentialsSecretRef:
                              description: A Secret with AZURE_STORAGE_KEY, or with AZURE_STORAGE_SAS_TOKEN, or with a service principal's AZURE_TENANT_ID, AZURE_CLIENT_ID and AZURE_CLIENT_SECRET.
                              type: object
                              required:
                                - name
                              properties:
                                name:
                                  type: string
                                  minLength: 1
                                  maxLength: 253
                            caSecretRef:
                              description: A Secret whose key ca.crt holds the CAs that verify the endpoint's certificate.
                              type: object
                              required:
                                - name
                              properties:
                                name:
                                  type: string
                                  minLength: 1
                                  maxLength: 253
                      # end storage
                        key:
                          description: >-
                            Path of the file, relative to the prefix or the subPath. It is the end of the URI in a backup's
                            status.
                          type: string
                          minLength: 1
                          maxLength: 1024
                          pattern: '^[^/]'
                        checksum: {type: string, pattern: '^sha256:[0-9a-f]{64}$', maxLength: 71, description: "Checksum of the stored file. The default comes from the manifest."}
                        cluster:
                          description: >-
                            Without key, the cluster that was backed up, as NAMESPACE/NAME. The default is this namespace and the name of
                            the cluster that is restored.
                          type: string
                          maxLength: 127
                          pattern: '^[-a-z0-9]+/[-a-z0-9]+$'
                        lineage:
                          description: Without key, chooses among unrelated clusters that had the same name. kubectl quoin backup list shows the lineages.
                          type: string
                          maxLength: 63
                          pattern: '^[-._a-zA-Z0-9]+$'
                sourceCluster:
                  description: >-
                    For mode InPlace. Allows a backup of this other cluster, as NAMESPACE/NAME. By default only the backups of the
                    cluster itself and of its pair are allowed. It does not choose the backup.
                  type: string
                  maxLength: 127
                  pattern: '^[-a-z0-9]+/[-a-z0-9]+$'
                revisionBump:
                  description: Added to the restored revision, so that no client sees one revision with two contents. After an earlier restore, a replay of the archive counts from the highest stored revision. Default 1000000000.
                  type: integer
                  format: int64
                  minimum: 0
                  maximum: 1000000000000
                encryption:
                  description: >-
                    The keys of a backup that is encrypted with age. The default is the encryption of the source's EtcdBackup.
                    The safety backup gets them too, unless a schedule of the cluster uses its storage.
                  type: object
                  # A rule on the string itself would repeat a pasted private key in its error.
                  x-kubernetes-validations:
                    - rule: has(self.recipients) || has(self.recipientsSecretRef) || has(self.identitySecretRef)
                      message: set at least one of recipients, recipientsSecretRef and identitySecretRef
                    - rule: "!has(self.recipients) || self.recipients.all(r, r.matches('^age1[a-z0-9]+$'))"
                      message: "write one public key (age1...) in each item of recipients: a private key goes into the Secret that identitySecretRef names"
                  properties:
                    recipients:
                      description: Public keys. Only a safety backup uses them.
                      type: array
                      minItems: 1
                      maxItems: 16
                      items: {type: string, maxLength: 2048}
                    recipientsSecretRef:
                      description: A Secret with more public keys, one in each line.
                      type: object
                      required: [name]
                      properties:
                        name: {type: string, minLength: 1, maxLength: 253, description: "The name of the Secret."}
                        key: {type: string, maxLength: 253, pattern: '^[-._a-zA-Z0-9]+$', description: "The key in the Secret. The default is recipients."}
                    identitySecretRef:
                      description: A Secret with the private keys that open the backup, as age-keygen writes them.
                      type: object
                      required: [name]
                      properties:
                        name: {type: string, minLength: 1, maxLength: 253, description: "The name of the Secret."}
                        key: {type: string, maxLength: 253, pattern: '^[-._a-zA-Z0-9]+$', description: "The key in the Secret. The default is identity."}
                skipHashCheck:
                  description: Accepts a file that does not end with a SHA-256 hash, such as a db file copied from an etcd data directory.
                  type: boolean
                job:
                  description: Settings for the pod of the restore Job, in addition to the cluster's spec.pod and spec.job.
                  type: object
                  # begin job (restore): generated from tools/generate/job-schema.yaml
                  x-kubernetes-validations:
                    - rule: "!has(self.volumeMounts) || self.volumeMounts.all(m, has(self.volumes) && self.volumes.exists(v, v.name == m.name))"
                      fieldPath: .volumeMounts
                      message: add each volume that volumeMounts names to volumes
                    - rule: "!has(self.initContainers) || self.initContainers.all(c, !has(c.volumeMounts) || c.volumeMounts.all(m, (has(self.volumes) && self.volumes.exists(v, v.name == m.name))))"
                      fieldPath: .initContainers
                      message: add each volume that initContainers mount to volumes
                  properties:
                    labels:
                      description: Labels for the pods of the Jobs, for example to turn off sidecar injection.
                      type: object
                      maxProperties: 32
                      additionalProperties:
                        type: string
                        maxLength: 63
                      x-kubernetes-validations:
                        - rule: "!self.exists(k, k.startsWith('quoin.dev/') || k.startsWith('app.kubernetes.io/') || k.startsWith('batch.kubernetes.io/'))"
                          message: "choose labels outside quoin.dev/, app.kubernetes.io/ and batch.kubernetes.io/: the operator and Kubernetes set those"
                    annotations:
                      type: object
                      maxProperties: 32
                      additionalProperties:
                        type: string
                        maxLength: 4096
                      x-kubernetes-validations:
                        - rule: "!self.exists(k, k.startsWith('quoin.dev/'))"
                          message: "choose annotations outside quoin.dev/: the operator sets those"
                    resources:
                      type: object
                      properties:
                        limits:
                          type: object
                          maxProperties: 16
                          additionalProperties:
                            anyOf:
                              - type: integer
                              - type: string
                            x-kubernetes-int-or-string: true
                            pattern: ^[0-9]+(\.[0-9]+)?(m|[EPTGMk]|[EPTGMK]i)?$
                        requests:
                          type: object
                          maxProperties: 16
                          additionalProperties:
                            anyOf:
                              - type: integer
                              - type: string
                            x-kubernetes-int-or-string: true
                            pattern: ^[0-9]+(\.[0-9]+)?(m|[EPTGMk]|[EPTGMK]i)?$
                    tolerations:
                      type: array
                      maxItems: 32
                      items:
                        type: object
                        properties:
                          key:
                            type: string
                            maxLength: 316
                          operator:
                            type: string
                            enum:
                              - Exists
                              - Equal
                          value:
                            type: string
                            maxLength: 63
                          effect:
                            type: string
                            enum:
                              - NoSchedule
                              - PreferNoSchedule
                              - NoExecute
                          tolerationSeconds:
                            type: integer
                            format: int64
                    nodeSelector:
                      type: object
                      maxProperties: 32
                      additionalProperties:
                        type: string
                        maxLength: 63
                    imagePullSecrets:
                      type: array
                      maxItems: 8
                      items:
                        type: object
                        required:
                          - name
                        properties:
                          name:
                            type: string
                            minLength: 1
                            maxLength: 253
                    securityContext:
                      description: The pod's security context. Each field replaces its default.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        runAsUser:
                          type: integer
                          format: int64
                          minimum: 0
                        runAsNonRoot:
                          type: boolean
                      x-kubernetes-validations:
                        - rule: "!has(self.runAsUser) || self.runAsUser != 0 || (has(self.runAsNonRoot) && !self.runAsNonRoot)"
                          message: "choose a runAsUser other than 0, or also set runAsNonRoot to false: the pod would not start"
                    containerSecurityContext:
                      description: The security context of Quoin's container. Each field replaces its default.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        runAsUser:
                          type: integer
                          format: int64
                          minimum: 0
                        runAsNonRoot:
                          type: boolean
                      x-kubernetes-validations:
                        - rule: "!has(self.runAsUser) || self.runAsUser != 0 || (has(self.runAsNonRoot) && !self.runAsNonRoot)"
                          message: "choose a runAsUser other than 0, or also set runAsNonRoot to false: the pod would not start"
                    serviceAccountName:
                      type: string
                      maxLength: 253
                      description: The pod's ServiceAccount, for example one with an IAM role. It must exist.
                    automountServiceAccountToken:
                      type: boolean
                      description: The default is false. Quoin needs no API token.
                    schedulerName:
                      type: string
                      maxLength: 253
                    runtimeClassName:
                      type: string
                      maxLength: 253
                    priorityClassName:
                      type: string
                      maxLength: 253
                    terminationGracePeriodSeconds:
                      type: integer
                      format: int64
                      minimum: 1
                      maximum: 3600
                      description: The default is 30.
                    initContainers:
                      description: Containers that run first. One with restartPolicy Always keeps running beside Quoin's.
                      type: array
                      maxItems: 8
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys:
                        - name
                      items:
                        type: object
                        required:
                          - name
                          - image
                        x-kubernetes-preserve-unknown-fields: true
                        properties:
                          name:
                            type: string
                            maxLength: 63
                            pattern: ^[a-z0-9][-a-z0-9]*$
                          image:
                            type: string
                            minLength: 1
                            maxLength: 512
                          volumeMounts:
                            type: array
                            maxItems: 32
                            items:
                              type: object
                              required:
                                - name
                                - mountPath
                              x-kubernetes-preserve-unknown-fields: true
                              properties:
                                name:
                                  type: string
                                  maxLength: 63
                                mountPath:
                                  type: string
                        x-kubernetes-validations:
                          - rule: self.name != 'quoin'
                            message: "choose a container name other than quoin: the operator's container has it. To change that container, use env, volumeMounts and containerSecurityContext"
                    volumes:
                      description: Additional volumes, as in a pod.
                      type: array
                      maxItems: 16
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys:
                        - name
                      items:
                        type: object
                        required:
                          - name
                        x-kubernetes-preserve-unknown-fields: true
                        properties:
                          name:
                            type: string
                            maxLength: 63
                            pattern: ^[a-z0-9][-a-z0-9]*$
                        x-kubernetes-validations:
                          - rule: "!(self.name in ['data', 'scratch', 'backup', 'backup-ca']) && !self.name.startsWith('tls-')"
                            message: "choose a volume name other than data, scratch, backup, backup-ca and tls-*: the operator's volumes have those names"
                    volumeMounts:
                      description: Additional mounts of Quoin's container.
                      type: array
                      maxItems: 16
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys:
                        - mountPath
                      items:
                        type: object
                        required:
                          - name
                          - mountPath
                        x-kubernetes-preserve-unknown-fields: true
                        properties:
                          name:
                            type: string
                            maxLength: 63
                          mountPath:
                            type: string
                            maxLength: 256
                            pattern: ^(/\.?[^/.][^/]*)+/?$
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
                        required:
                          - name
                        properties:
                          name:
                            type: string
                            maxLength: 128
                            pattern: ^[A-Za-z_][A-Za-z0-9_]*$
                          value:
                            type: string
                            maxLength: 4096
                          valueFrom:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                            description: As in a container, for example secretKeyRef.
                        x-kubernetes-validations:
                          - rule: has(self.value) != has(self.valueFrom)
                            message: set exactly one of value and valueFrom
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys:
                        - name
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
                          prefix:
                            type: string
                            maxLength: 128
                          secretRef:
                            type: object
                            required:
                              - name
                            properties:
                              name:
                                type: string
                                maxLength: 253
                              optional:
                                type: boolean
                          configMapRef:
                            type: object
                            required:
                              - name
                            properties:
                              name:
                                type: string
                                maxLength: 253
                              optional:
                                type: boolean
                        x-kubernetes-validations:
                          - rule: has(self.secretRef) != has(self.configMapRef)
                            message: set exactly one of secretRef and configMapRef
                          - rule: "!has(self.prefix) || !self.prefix.startsWith('ETCD_')"
                            message: "choose a prefix that does not start with ETCD_: server options belong in spec.etcdOptions or extraArgs"
                    scratchSize:
                      type: string
                      maxLength: 32
                  # end job
                safetyBackup:
                  description: For mode InPlace, a backup of the current data. It is taken before the restore if the cluster has a quorum.
                  type: object
                  properties:
                    skip: {type: boolean, description: "Restores without that backup."}
                    destination:
                      description: Where the safety backup is stored. The default is the source's storage if that is the cluster's own, and otherwise the destination of the cluster's schedule.
                      type: object
                      # begin storage (restore): generated from tools/generate/storage-schema.yaml
                      x-kubernetes-validations:
                        - rule: "[has(self.pvc), has(self.s3), has(self.gcs), has(self.azure)].filter(x, x).size() == 1"
                          message: "name exactly one storage: pvc, s3, gcs or azure"
                      properties:
                        pvc:
                          description: A volume.
                          type: object
                          required:
                            - claimName
                          properties:
                            claimName:
                              type: string
                              minLength: 1
                              maxLength: 253
                            subPath:
                              type: string
                              maxLength: 1024
                              pattern: ^[^/].*$
                              description: The folder of the backups.
                        s3:
                          description: A bucket of S3 or a compatible server.
                          type: object
                          required:
                            - bucket
                          properties:
                            endpoint:
                              type: string
                              maxLength: 512
                              pattern: ^https?://[^/@]+
                              description: URL of an S3-compatible server. The default is AWS.
                            bucket:
                              type: string
                              minLength: 1
                              maxLength: 255
                            prefix:
                              type: string
                              maxLength: 512
                              description: The folder of the backups.
                            region:
                              type: string
                              maxLength: 64
                            forcePathStyle:
                              type: boolean
                              description: Puts the bucket into the URL's path instead of its host name.
                            credentialsSecretRef:
                              type: object
                              required:
                                - name
                              properties:
                                name:
                                  type: string
                                  minLength: 1
                                  maxLength: 253
                            kmsKeyID:
                              description: The id, alias or ARN of the KMS key with which the server encrypts every object.
                              type: string
                              maxLength: 2048
                            storageClass:
                              description: The storage class of snapshots, such as STANDARD_IA. Manifests and claims keep the bucket's default.
                              type: string
                              maxLength: 64
                            caSecretRef:
                              type: object
                              required:
                                - name
                              properties:
                                name:
                                  type: string
                                  minLength: 1
                                  maxLength: 253
                        gcs:
                          description: A bucket of Google Cloud Storage.
                          type: object
                          required:
                            - bucket
                          properties:
                            bucket:
                              type: string
                              minLength: 3
                              maxLength: 222
                              pattern: ^[a-z0-9][a-z0-9._-]+$
                            prefix:
                              description: The folder of the backups.
                              type: string
                              maxLength: 512
                              x-kubernetes-validations:
                                - rule: "!self.startsWith('/') && !self.endsWith('/') && !self.contains('//')"
                                  message: write a folder without '/' at its ends and without '//', such as backups/production
                                - rule: "!self.split('/').exists(p, p == '.' || p == '..')"
                                  message: "name the folder itself: '.' and '..' could lead to another one"
                            endpoint:
                              description: URL of a private or regional endpoint. The default is https://storage.googleapis.com.
                              type: string
                              maxLength: 512
                              pattern: ^https?://[^/@?#]+/?$
                            gkeEnvironment:
                              description: Uses the identity of job.serviceAccountName, from GKE's metadata server. Grant that ServiceAccount access to the bucket, or give it the annotation iam.gke.io/gcp-service-account.
                              type: boolean
                            credentialsSecretRef:
                              description: A Secret whose key GOOGLE_CREDENTIALS holds a service account's JSON key. It is not used with gkeEnvironment.
                              type: object
                              required:
                                - name
                              properties:
                                name:
                                  type: string
                                  minLength: 1
                                  maxLength: 253
                            caSecretRef:
                              description: A Secret whose key ca.crt holds the CAs that verify the endpoint's certificate.
                              type: object
                              required:
                                - name
                              properties:
                                name:
                                  type: string
                                  minLength: 1
                                  maxLength: 253
                        azure:
                          description: A container of Azure Blob Storage.
                          type: object
                          required:
                            - storageAccount
                            - container
                          properties:
                            storageAccount:
                              type: string
                              maxLength: 24
                              pattern: ^[a-z0-9]{3,}$
                            container:
                              type: string
                              minLength: 3
                              maxLength: 63
                              pattern: ^[a-z0-9]+(-[a-z0-9]+)*$
                            prefix:
                              description: The folder of the backups.
                              type: string
                              maxLength: 512
                              x-kubernetes-validations:
                                - rule: "!self.startsWith('/') && !self.endsWith('/') && !self.contains('//')"
                                  message: write a folder without '/' at its ends and without '//', such as backups/production
                                - rule: "!self.split('/').exists(p, p == '.' || p == '..')"
                                  message: "name the folder itself: '.' and '..' could lead to another one"
                            endpoint:
                              description: URL of the account, without the container. The default is https://ACCOUNT.blob.core.windows.net.
                              type: string
                              maxLength: 512
                              pattern: ^https?://[^/@?#]+(/[^@?#]*)?$
                            inheritFromAzureAD:
                              description: Uses the workload identity of job.serviceAccountName. That ServiceAccount needs the annotation azure.workload.identity/client-id, and job.labels needs azure.workload.identity/use with the value "true".
                              type: boolean
                            credentialsSecretRef:
                              description: A Secret with AZURE_STORAGE_KEY, or with AZURE_STORAGE_SAS_TOKEN, or with a service principal's AZURE_TENANT_ID, AZURE_CLIENT_ID and AZURE_CLIENT_SECRET.
                              type: object
                              required:
                                - name
                              properties:
                                name:
                                  type: string
                                  minLength: 1
                                  maxLength: 253
                            caSecretRef:
                              description: A Secret whose key ca.crt holds the CAs that verify the endpoint's certificate.
                              type: object
                              required:
                                - name
                              properties:
                                name:
                                  type: string
                                  minLength: 1
                                  maxLength: 253
                      # end storage
            status:
              type: object
              # Without this default, kstatus reports a new object as current before the operator has seen it.
              default: {observedGeneration: -1}
              properties:
                observedGeneration: {type: integer, format: int64}
                phase: &phase
                  type: string
                  enum: [Pending, PreFlight, SafetyBackup, Restoring, Validating, Switching, Growing, Completed, Failed, Rejected]
                message: {type: string, description: "The current state of the restore, and what to do if it has failed."}
                startTime: {type: string, format: date-time}
                completionTime: {type: string, format: date-time}
                phases:
                  type: array
                  items:
                    type: object
                    required: [phase, startTime]
                    properties:
                      phase: *phase
                      startTime: {type: string, format: date-time}
                      completionTime: {type: string, format: date-time}
                      message: {type: string}
                targetUID: {type: string, description: "UID of the target cluster. A later cluster with the same name is never changed."}
                source:
                  description: The backup that spec.source resolved to. It changes only if the new cluster's spec.bootstrap.restore is edited.
                  type: object
                  properties:
                    location: {type: object, x-kubernetes-preserve-unknown-fields: true}
                    encryption: {type: object, x-kubernetes-preserve-unknown-fields: true, description: "The keys of the EtcdBackup that stored it."}
                    uri: {type: string}
                    revision: {type: integer, format: int64, description: "Revision of the backup, before revisionBump is added. With point, the least revision that the replay reaches."}
                    sizes:
                      description: The sizes of the backup, if they were known before the restore.
                      type: object
                      properties:
                        snapshotBytes: {type: integer, format: int64, description: "The uncompressed snapshot."}
                        liveBytes: {type: integer, format: int64, description: "The least that the data takes of a quota."}
                        quotaBytes: {type: integer, format: int64, description: "The quota of the cluster that was backed up."}
                    lineages:
                      description: If the backup was looked up in its storage, its lineage and then the related ones.
                      type: array
                      maxItems: 16
                      items: {type: string}
                    point:
                      description: Set if the archived log is replayed on the backup. It names one state, however the archive grows.
                      type: object
                      properties:
                        history: {type: string}
                        targetTime: {type: string, format: date-time}
                        targetRevision: {type: integer, format: int64}
                        targetIndex: {type: integer, format: int64}
                        time: {type: string, format: date-time, description: "The time of that state, if it is known before the replay."}
                reached:
                  description: The state at which the replay of the archived log ended.
                  type: object
                  properties:
                    history: {type: string}
                    index: {type: integer, format: int64}
                    revision: {type: integer, format: int64, description: "Before revisionBump is added."}
                    time: {type: string, format: date-time}
                    uncertain:
                      description: Set if the target lies among writes without exact times. The replay ended before them.
                      type: object
                      properties:
                        from: {type: string, format: date-time}
                        to: {type: string, format: date-time}
                safetyBackup: {type: string, description: "Name of the EtcdBackup that was taken before the restore."}
                newClusterToken: {type: string, description: "The new initial-cluster-token. Members with another token cannot join."}
                progress:
                  description: How far the safety backup, the restore Job or a joining member is.
                  type: object
                  properties:
                    step: {type: string, description: "Such as upload, verify, download or install."}
                    member: {type: string, description: "The member that copies the data."}
                    doneBytes: {type: integer, format: int64}
                    totalBytes: {type: integer, format: int64}
                    doneEntries: {type: integer, format: int64, description: "A replay of the log counts entries instead of bytes."}
                    totalEntries: {type: integer, format: int64}
                    remainingSeconds: {type: integer, format: int64, description: "An estimate for this step, from its rate so far."}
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
