# Edit this definition only in crds/, then run `bash manifests/build.sh` to update its copies and its types.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: etcdbackups.quoin.dev
  annotations:
    # Helm must keep the definition on uninstall. Deleting it would delete every object of this kind.
    helm.sh/resource-policy: keep
spec:
  group: quoin.dev
  scope: Namespaced
  names:
    kind: EtcdBackup
    listKind: EtcdBackupList
    plural: etcdbackups
    singular: etcdbackup
    shortNames: [etcdbk]
    categories: [all]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.clusterRef.name}
        - {name: Phase, type: string, jsonPath: .status.phase}
        - {name: Reason, type: string, jsonPath: .status.reason}
        - {name: Verified, type: string, jsonPath: .status.verified.kind}
        - {name: Revision, type: integer, jsonPath: .status.artifact.revision}
        - {name: Bytes, type: integer, jsonPath: .status.artifact.sizeBytes}
        - {name: Completed, type: date, jsonPath: .status.completionTime}
        - {name: URI, type: string, priority: 1, jsonPath: .status.artifact.uri}
        - {name: Message, type: string, priority: 1, jsonPath: .status.message}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: One backup of an EtcdCluster, taken once by a Job of the same name.
          required: [spec]
          x-kubernetes-validations:
            - rule: self.metadata.name.size() <= 63
              message: "shorten metadata.name to at most 63 characters: it is also the Job's name"
            - rule: self.metadata.name.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
              message: "use only a-z, 0-9 and '-' in metadata.name: it is also the Job's name"
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              type: object
              required: [clusterRef, destination]
              x-kubernetes-validations:
                - rule: self.clusterRef == oldSelf.clusterRef && self.destination == oldSelf.destination && self.compression == oldSelf.compression && self.verify == oldSelf.verify && self.activeDeadlineSeconds == oldSelf.activeDeadlineSeconds && has(self.job) == has(oldSelf.job) && (!has(self.job) || self.job == oldSelf.job) && has(self.encryption) == has(oldSelf.encryption) && (!has(self.encryption) || self.encryption == oldSelf.encryption) && has(self.lock) == has(oldSelf.lock) && (!has(self.lock) || self.lock == oldSelf.lock)
                  message: "create another EtcdBackup: a backup is taken once, and only deletionPolicy can change"
                - rule: "!has(self.lock) || !has(self.destination.pvc)"
                  fieldPath: .lock
                  message: "remove lock, or store backups in s3, gcs or azure: a volume has no locks"
                # Stored objects may use these names, so they are reserved only beside the fields that need them.
                - rule: "!has(self.encryption) || !has(self.job) || !has(self.job.volumes) || !self.job.volumes.exists(v, v.name in ['backup-identity', 'backup-recipients'])"
                  fieldPath: .job.volumes
                  message: "choose volume names other than backup-identity and backup-recipients: the volumes of encryption have those names"
              properties:
                clusterRef:
                  description: The EtcdCluster to back up, in the same namespace.
                  type: object
                  required: [name]
                  properties:
                    name: {type: string, minLength: 1, maxLength: 40}
                destination:
                  description: Where backup files (artifacts) are stored. Set exactly one of pvc, s3, gcs and azure.
                  type: object
                  # begin storage (backup): generated from tools/generate/storage-schema.yaml
                  x-kubernetes-validations:
                    - rule: "[has(self.pvc), has(self.s3), has(self.gcs), has(self.azure)].filter(x, x).size() == 1"
                      message: set exactly one of destination.pvc, destination.s3, destination.gcs and destination.azure
                  properties:
                    pvc:
                      description: A volume.
                      type: object
                      required:
                        - claimName
                      properties:
                        claimName:
                          description: A PersistentVolumeClaim in this namespace. If this volume is lost, its backups are lost too.
                          type: string
                          minLength: 1
                          maxLength: 253
                        subPath:
                          description: The folder of the backups.
                          type: string
                          maxLength: 512
                          x-kubernetes-validations:
                            - rule: "!self.startsWith('/') && !self.endsWith('/') && !self.contains('//')"
                              message: write a folder without '/' at its ends and without '//', such as backups/production
                            - rule: "!self.split('/').exists(p, p == '.' || p == '..')"
                              message: "name the folder itself: '.' and '..' could lead to another one"
                    s3:
                      description: A bucket of S3 or a compatible server.
                      type: object
                      required:
                        - bucket
                      properties:
                        endpoint:
                          description: URL of an S3-compatible server. The default is AWS.
                          type: string
                          maxLength: 512
                          x-kubernetes-validations:
                            - rule: self.matches('^https?://[^/@?#]+(/[^@?#]*)?$')
                              message: "write the endpoint as a URL such as https://s3.example.com:9000, without user name and password: those go into the Secret that credentialsSecretRef names"
                        bucket:
                          type: string
                          minLength: 3
                          maxLength: 63
                          x-kubernetes-validations:
                            - rule: self.matches('^[A-Za-z0-9][A-Za-z0-9._-]+$')
                              message: write the bucket's name alone; a folder in it goes into prefix
                        prefix:
                          description: The folder of the backups.
                          type: string
                          maxLength: 512
                          x-kubernetes-validations:
                            - rule: "!self.startsWith('/') && !self.endsWith('/') && !self.contains('//')"
                              message: write a folder without '/' at its ends and without '//', such as backups/production
                            - rule: "!self.split('/').exists(p, p == '.' || p == '..')"
                              message: "name the folder itself: '.' and '..' could lead to another one"
                        region:
                          type: string
                          maxLength: 64
                        forcePathStyle:
                          description: Puts the bucket into the URL's path instead of its host name. The default is true if endpoint is set.
                          type: boolean
                        credentialsSecretRef:
                          description: A Secret with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and optionally AWS_SESSION_TOKEN. Without it, the identity of job.serviceAccountName is used.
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
                          description: A Secret whose key ca.crt holds the CAs that verify the endpoint's certificate.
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
                compression:
                  description: "How the snapshot is compressed."
                  type: string
                  enum: [none, gzip, zstd]
                  default: zstd
                verify:
                  description: >-
                    How the stored backup is verified. Checksum reads it back and compares its hash. Restore also starts a
                    temporary member from it and compares revision and HashKV with the cluster's.
                  type: string
                  enum: [None, Checksum, Restore]
                  default: Checksum
                encryption:
                  description: Encrypts backups with age before they leave the Job. Set at least one field.
                  type: object
                  # A rule on the string itself would repeat a pasted private key in its error.
                  x-kubernetes-validations:
                    - rule: has(self.recipients) || has(self.recipientsSecretRef) || has(self.identitySecretRef)
                      message: set at least one of recipients, recipientsSecretRef and identitySecretRef
                    - rule: "!has(self.recipients) || self.recipients.all(r, r.matches('^age1[a-z0-9]+$'))"
                      message: "write one public key (age1...) in each item of recipients: a private key goes into the Secret that identitySecretRef names"
                  properties:
                    recipients:
                      description: Public keys. The private key of any one of them opens a backup.
                      type: array
                      minItems: 1
                      maxItems: 16
                      items: {type: string, maxLength: 2048}
                    recipientsSecretRef:
                      description: A Secret with more public keys, one in each line.
                      type: object
                      required: [name]
                      properties:
                        name: {type: string, minLength: 1, maxLength: 253}
                        key: {type: string, maxLength: 253, pattern: '^[-._a-zA-Z0-9]+$', description: "The default is recipients."}
                    identitySecretRef:
                      description: A Secret with private keys, as age-keygen writes them. Without other recipients, backups are encrypted to these keys.
                      type: object
                      required: [name]
                      properties:
                        name: {type: string, minLength: 1, maxLength: 253}
                        key: {type: string, maxLength: 253, pattern: '^[-._a-zA-Z0-9]+$', description: "The default is identity."}
                lock:
                  description: Forbids deleting each backup for a time. The bucket or container must have object locks turned on.
                  type: object
                  required: [period]
                  properties:
                    period:
                      description: A duration from 1h to 36500d, such as 30d. It begins when the backup is stored.
                      type: string
                      maxLength: 32
                      x-kubernetes-validations:
                        # duration() knows no days and weeks, so the rule adds up seconds.
                        - rule: >-
                            self.matches('^([0-9]{1,4}w)?([0-9]{1,5}d)?([0-9]{1,6}[hms]){0,3}$') &&
                            [int('0' + self.find('[0-9]+w').replace('w', '')) * 604800 +
                            int('0' + self.find('[0-9]+d').replace('d', '')) * 86400 +
                            duration('0s' + self.find('([0-9]+[hms])+$')).getSeconds()].all(seconds, seconds >= 3600 && seconds <= 36500 * 86400)
                          message: "write period in whole w, d, h, m and s, in that order, from 1h to 36500d, such as 30d"
                    mode:
                      description: An administrator of the storage can lift Governance, which is the default. Nobody can lift Compliance.
                      type: string
                      enum: [Governance, Compliance]
                activeDeadlineSeconds:
                  description: Time limit for one backup, including all attempts and the verification. The value 3600 gives an hour for each 2 GiB of the cluster's quota.
                  type: integer
                  format: int64
                  minimum: 1
                  default: 3600
                job:
                  description: Settings for the pods of the Jobs, in addition to the cluster's spec.job.
                  type: object
                  # begin job (backup): generated from tools/generate/job-schema.yaml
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
                      description: Resources of the Job's container. The default requests 50m CPU and 128Mi of memory.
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
                            maxLength: 317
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
                      maxItems: 16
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
                      description: Size limit of the temporary space that verification by Restore uses. The default is twice the cluster's storage.size.
                      type: string
                      maxLength: 32
                      pattern: ^[0-9]+(\.[0-9]+)?([EPTGMk]|[EPTGMK]i)?$
                  # end job
                deletionPolicy:
                  description: Whether the stored backup is kept or deleted when this object is deleted.
                  type: string
                  enum: [Retain, Delete]
                  default: Retain
            status:
              type: object
              # Without this default, kstatus reports a new object as current before the operator has seen it.
              default: {observedGeneration: -1}
              properties:
                observedGeneration: {type: integer, format: int64}
                phase: {type: string, enum: [Pending, Running, Succeeded, Failed, Unknown]}
                job: {type: string}
                startTime: {type: string, format: date-time}
                completionTime: {type: string, format: date-time}
                artifact:
                  description: "The stored backup."
                  type: object
                  properties:
                    uri: {type: string}
                    sizeBytes: {type: integer, format: int64}
                    sizes:
                      description: A restore is sized by these.
                      type: object
                      properties:
                        snapshotBytes: {type: integer, format: int64, description: "The uncompressed snapshot."}
                        liveBytes: {type: integer, format: int64, description: "The least that the data takes of a quota."}
                        quotaBytes: {type: integer, format: int64, description: "The quota of the cluster that was backed up."}
                    checksum: {type: string}
                    revision: {type: integer, format: int64}
                    compactRevision: {type: integer, format: int64}
                    hashKV: {type: integer, format: int64}
                    clusterID: {type: string}
                    recipients:
                      description: The public keys that the backup is encrypted to. A long key is abbreviated.
                      type: array
                      items: {type: string}
                    lock:
                      type: object
                      properties:
                        mode: {type: string}
                        until: {type: string, format: date-time}
                lineage: {type: string, description: "The cluster's status.lineage at the time of the backup."}
                verified:
                  description: "The verification that the backup has passed."
                  type: object
                  properties:
                    kind: {type: string}
                    time: {type: string, format: date-time}
                    decryption:
                      description: >-
                        How an encrypted backup was opened. PrivateKey is a key of identitySecretRef. FileKey is the key of
                        this one file, which only the Job that wrote it knew. With None, only the stored bytes were compared.
                      type: string
                possiblyStale: {type: boolean, description: "The cluster had no quorum, so acknowledged writes may be missing."}
                warning: {type: string, description: "The backup is stored, but a restore may refuse or may not give the wanted data."}
                outlook: {type: string, description: "What a restore would have taken just after this backup. Newest means this backup or a later state. Unverified and Other come with a warning."}
                site: {type: string, description: "Stands for the Kubernetes that the backup was taken in."}
                progress:
                  description: How far the Job's present step is.
                  type: object
                  properties:
                    step: {type: string, description: "Such as upload, verify, download or install."}
                    member: {type: string, description: "The member that copies the data."}
                    doneBytes: {type: integer, format: int64}
                    totalBytes: {type: integer, format: int64}
                    doneEntries: {type: integer, format: int64, description: "A replay of the log counts entries instead of bytes."}
                    totalEntries: {type: integer, format: int64}
                    remainingSeconds: {type: integer, format: int64, description: "An estimate for this step, from its rate so far."}
                waitingSince: {type: string, format: date-time, description: "When progress last advanced."}
                reason: {type: string}
                message: {type: string}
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
