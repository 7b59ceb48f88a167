# Edit this definition only in crds/, then run `bash manifests/build.sh` to update its copies and its types.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: etcdbackupschedules.quoin.dev
  annotations:
    # Helm must keep the definition on uninstall. Deleting it would delete every object of this kind.
    helm.sh/resource-policy: keep
spec:
  group: quoin.dev
  scope: Namespaced
  names:
    kind: EtcdBackupSchedule
    listKind: EtcdBackupScheduleList
    plural: etcdbackupschedules
    singular: etcdbackupschedule
    shortNames: [etcdbks]
    categories: [all]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.clusterRef.name}
        - {name: Schedule, type: string, jsonPath: .spec.schedule}
        - {name: Suspended, type: boolean, jsonPath: .spec.suspend}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="BackupReady")].status'}
        - {name: Reason, type: string, jsonPath: '.status.conditions[?(@.type=="BackupReady")].reason'}
        - {name: Last-Success, type: date, jsonPath: .status.lastSuccessfulTime}
        - {name: Last-Verified, type: date, jsonPath: .status.lastVerifiedTime}
        - {name: Archive, type: string, jsonPath: '.status.conditions[?(@.type=="Archiving")].reason'}
        - {name: Archived, type: date, priority: 1, jsonPath: .status.archive.completeTime}
        - {name: Failures, type: integer, priority: 1, jsonPath: .status.consecutiveFailures}
        - {name: Message, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="BackupReady")].message'}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: Scheduled backups of an EtcdCluster. The operator creates a CronJob, and an EtcdBackup for each of its Jobs.
          required: [spec]
          x-kubernetes-validations:
            - rule: self.metadata.name.size() <= 45
              message: "shorten metadata.name to at most 45 characters: the CronJob is called <name>-backup and must fit 52"
            - rule: self.metadata.name.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
              message: "use only a-z, 0-9 and '-' in metadata.name: it is part of the CronJob's name"
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              type: object
              required: [clusterRef, destination, schedule]
              x-kubernetes-validations:
                - rule: self.clusterRef == oldSelf.clusterRef
                  message: "create another EtcdBackupSchedule for another cluster: the status and retention of a schedule belong to one cluster"
                - rule: "!has(self.reverify) || !has(self.reverify.verify) || self.reverify.verify != 'Restore' || !has(self.encryption) || has(self.encryption.identitySecretRef)"
                  fieldPath: .reverify.verify
                  message: "set reverify.verify to Checksum, or set encryption.identitySecretRef: only a private key opens an old backup"
                - rule: "!has(self.lock) || !has(self.destination.pvc)"
                  fieldPath: .lock
                  message: "remove lock, or store backups in s3, gcs or azure: a volume has no locks"
                - rule: "!has(self.rpoSeconds) || has(self.continuous) || self.rpoSeconds >= 60"
                  fieldPath: .rpoSeconds
                  message: "set rpoSeconds to at least 60 and to more than the time between two backups, or set continuous"
                - rule: "!has(self.rpoSeconds) || !has(self.continuous) || self.rpoSeconds >= 30 && self.rpoSeconds >= self.continuous.intervalSeconds + 20"
                  fieldPath: .rpoSeconds
                  message: "set rpoSeconds to at least 30, and to at least 20 more than continuous.intervalSeconds: the operator needs that time to see a new segment"
                # Stored objects may use these names, so they are reserved only beside the fields that need them.
                - rule: "!has(self.encryption) || !has(self.job) || !has(self.job.volumes) || !self.job.volumes.exists(v, v.name in ['backup-identity', 'backup-recipients'])"
                  fieldPath: .job.volumes
                  message: "choose volume names other than backup-identity and backup-recipients: the volumes of encryption have those names"
                - rule: "!has(self.copy) || !has(self.job) || !has(self.job.volumes) || !self.job.volumes.exists(v, v.name in ['backup-to', 'backup-to-ca'])"
                  fieldPath: .job.volumes
                  message: "choose volume names other than backup-to and backup-to-ca: the volumes of copy have those names"
                - rule: >-
                    !has(self.copy) || !(
                    has(self.destination.pvc) && has(self.copy.destination.pvc) &&
                    self.destination.pvc.claimName == self.copy.destination.pvc.claimName &&
                    (has(self.destination.pvc.subPath) ? self.destination.pvc.subPath : '') == (has(self.copy.destination.pvc.subPath) ? self.copy.destination.pvc.subPath : '') ||
                    has(self.destination.s3) && has(self.copy.destination.s3) &&
                    self.destination.s3.bucket == self.copy.destination.s3.bucket &&
                    (has(self.destination.s3.prefix) ? self.destination.s3.prefix : '') == (has(self.copy.destination.s3.prefix) ? self.copy.destination.s3.prefix : '') &&
                    (has(self.destination.s3.endpoint) ? self.destination.s3.endpoint : '') == (has(self.copy.destination.s3.endpoint) ? self.copy.destination.s3.endpoint : '') ||
                    has(self.destination.gcs) && has(self.copy.destination.gcs) &&
                    self.destination.gcs.bucket == self.copy.destination.gcs.bucket &&
                    (has(self.destination.gcs.prefix) ? self.destination.gcs.prefix : '') == (has(self.copy.destination.gcs.prefix) ? self.copy.destination.gcs.prefix : '') ||
                    has(self.destination.azure) && has(self.copy.destination.azure) &&
                    self.destination.azure.storageAccount == self.copy.destination.azure.storageAccount &&
                    self.destination.azure.container == self.copy.destination.azure.container &&
                    (has(self.destination.azure.prefix) ? self.destination.azure.prefix : '') == (has(self.copy.destination.azure.prefix) ? self.copy.destination.azure.prefix : ''))
                  fieldPath: .copy.destination
                  message: "name another storage in copy.destination: this one is the same as destination"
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
                lock: &lock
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
                        - rule: &hourToCentury >-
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
                schedule: &cron
                  description: |-
                    As in a CronJob: five cron fields (minute, hour, day of month, month, day of week), a macro such as @daily,
                    or @every with a duration.
                  type: string
                  minLength: 1
                  maxLength: 256
                  # test/kube/backup/schedule-spec.test.ts compares these rules with a CronJob's. Rules with optionalOldSelf
                  # pass a value that is already stored, so that its object can still be changed and get a status.
                  x-kubernetes-validations:
                    # duration() fails on a bad duration. The last five lines check one cron field each.
                    - rule: >-
                        oldSelf.hasValue() && oldSelf.value() == self ||
                        self.matches('^@(yearly|annually|monthly|weekly|daily|midnight|hourly)$') ||
                        self.startsWith('@every ') && [duration(self.substring(7))].size() == 1 ||
                        self.matches(r'^\s*(\S+\s+){4}\S+\s*$') && !self.contains('TZ') &&
                        self.matches(r'(?i)^\s*(\S+\s+){0},*(([*?](-[^/,\s]*)?|\+?0*[1-5]?\d(-\+?0*[1-5]?\d)?)(/\+?0*[1-9]\d{0,17})?,+)*(([*?](-[^/,\s]*)?|\+?0*[1-5]?\d(-\+?0*[1-5]?\d)?)(/\+?0*[1-9]\d{0,17})?,*|,)(\s|$)') &&
                        self.matches(r'(?i)^\s*(\S+\s+){1},*(([*?](-[^/,\s]*)?|\+?0*(1?\d|2[0-3])(-\+?0*(1?\d|2[0-3]))?)(/\+?0*[1-9]\d{0,17})?,+)*(([*?](-[^/,\s]*)?|\+?0*(1?\d|2[0-3])(-\+?0*(1?\d|2[0-3]))?)(/\+?0*[1-9]\d{0,17})?,*|,)(\s|$)') &&
                        self.matches(r'(?i)^\s*(\S+\s+){2},*(([*?](-[^/,\s]*)?|\+?0*([1-9]|[12]\d|3[01])(-\+?0*([1-9]|[12]\d|3[01]))?)(/\+?0*[1-9]\d{0,17})?,+)*(([*?](-[^/,\s]*)?|\+?0*([1-9]|[12]\d|3[01])(-\+?0*([1-9]|[12]\d|3[01]))?)(/\+?0*[1-9]\d{0,17})?,*|,)(\s|$)') &&
                        self.matches(r'(?i)^\s*(\S+\s+){3},*(([*?](-[^/,\s]*)?|(\+?0*([1-9]|1[0-2])|jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)(-(\+?0*([1-9]|1[0-2])|jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec))?)(/\+?0*[1-9]\d{0,17})?,+)*(([*?](-[^/,\s]*)?|(\+?0*([1-9]|1[0-2])|jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)(-(\+?0*([1-9]|1[0-2])|jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec))?)(/\+?0*[1-9]\d{0,17})?,*|,)(\s|$)') &&
                        self.matches(r'(?i)^\s*(\S+\s+){4},*(([*?](-[^/,\s]*)?|(\+?0*[0-6]|sun|mon|tue|wed|thu|fri|sat)(-(\+?0*[0-6]|sun|mon|tue|wed|thu|fri|sat))?)(/\+?0*[1-9]\d{0,17})?,+)*(([*?](-[^/,\s]*)?|(\+?0*[0-6]|sun|mon|tue|wed|thu|fri|sat)(-(\+?0*[0-6]|sun|mon|tue|wed|thu|fri|sat))?)(/\+?0*[1-9]\d{0,17})?,*|,)(\s|$)')
                      optionalOldSelf: true
                      message: "write schedule as five cron fields, such as '0 3 * * *' (minute 0-59, hour 0-23, day 1-31, month 1-12, weekday 0-6 with 0 for Sunday), or as @hourly, @daily, @weekly, @monthly, @yearly or '@every 6h'; a time zone goes into timeZone"
                    - rule: >-
                        oldSelf.hasValue() && oldSelf.value() == self ||
                        [{'jan': 1, 'feb': 2, 'mar': 3, 'apr': 4, 'may': 5, 'jun': 6, 'jul': 7, 'aug': 8, 'sep': 9, 'oct': 10, 'nov': 11, 'dec': 12,
                        'sun': 0, 'mon': 1, 'tue': 2, 'wed': 3, 'thu': 4, 'fri': 5, 'sat': 6}].all(names,
                        self.lowerAscii().findAll(r'\w+-\+?\w+').all(span, [span.split('-', 2)].all(ends,
                        (ends[0] in names ? names[ends[0]] : int(ends[0])) <= (ends[1] in names ? names[ends[1]] : int(ends[1])))))
                      optionalOldSelf: true
                      message: "write each range in schedule from low to high, such as 22-23,0-2 instead of 22-2; Sunday is 0"
                timeZone:
                  description: Time zone of the schedule. The default is that of the kube-controller-manager, usually UTC.
                  type: string
                  minLength: 1
                  maxLength: 64
                  x-kubernetes-validations:
                    # getHours() fails unless the API server knows the zone, which is how it checks a CronJob's.
                    - rule: >-
                        oldSelf.hasValue() && oldSelf.value() == self ||
                        self.matches(r'^[A-Za-z][\w+-]{0,13}(/[\w+][\w+-]{0,13})*$') && self.lowerAscii() != 'local' &&
                        timestamp('2000-01-01T00:00:00Z').getHours(self) >= 0
                      optionalOldSelf: true
                      message: "write timeZone as a name of the tz database, such as Europe/Berlin or Etc/UTC"
                suspend:
                  description: While true, no new backup and no new check of reverify starts. A running Job continues.
                  type: boolean
                immediate:
                  description: Takes one backup as soon as the schedule is created, unless it is created suspended. A restored cluster and a new destination are backed up at once without it.
                  type: boolean
                startingDeadlineSeconds:
                  description: How late a backup may start after its scheduled time. A later one is skipped.
                  type: integer
                  format: int64
                  default: 3600
                  x-kubernetes-validations:
                    - rule: self >= 10
                      message: "set startingDeadlineSeconds to at least 10: the CronJob controller looks every ten seconds, so less could skip every backup"
                retention:
                  description: >-
                    Which of this cluster's backups are kept in the destination. A backup is kept if any rule selects it. The
                    newest verified backup is always kept. Without a rule, all backups are kept.
                  type: object
                  properties: &retention
                    keepLast: {type: integer, format: int32, minimum: 1, maximum: 100000, description: "Keeps this many of the newest backups."}
                    maxAge:
                      description: Keeps every backup younger than this duration, such as 30d, 4w or 36h. With 1m to 24m, which may mean months, no backup is deleted.
                      type: string
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: self.matches('^([0-9]+([.][0-9]+)?[wdhms])+$')
                          message: "write maxAge in w, d, h, m and s, such as 30d"
                        - rule: "!self.matches('^(0+([.]0+)?[wdhms])+$')"
                          message: "set maxAge above 0"
                    keepDaily: {type: integer, format: int32, minimum: 1, maximum: 100000, description: "Keeps the first verified backup of each of this many days that have one, and the two newest backups. Days are in UTC."}
                    keepWeekly: {type: integer, format: int32, minimum: 1, maximum: 100000, description: "Like keepDaily, for weeks from Monday."}
                    keepMonthly: {type: integer, format: int32, minimum: 1, maximum: 100000, description: "Like keepDaily, for months."}
                reverify:
                  description: Reads all stored backups of this schedule again, to find damage. Condition BackupsIntact has the result.
                  type: object
                  required: [schedule]
                  properties:
                    schedule: *cron
                    verify:
                      description: The default is Checksum. Restore of encrypted backups needs encryption.identitySecretRef.
                      type: string
                      enum: [Checksum, Restore]
                copy:
                  description: Copies each backup to a second storage, with a Job of its own. Condition Copied has the result.
                  type: object
                  required: [destination]
                  x-kubernetes-validations:
                    - rule: "!has(self.lock) || !has(self.destination.pvc)"
                      fieldPath: .lock
                      message: "remove copy.lock, or copy backups to s3, gcs or azure: a volume has no locks"
                  properties:
                    destination:
                      description: The second storage. Set exactly one of pvc, s3, gcs and azure.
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
                    lock: *lock
                    retention:
                      description: Which backups are kept in the second storage. Without a rule, all are kept.
                      type: object
                      properties: *retention
                continuous:
                  description: >-
                    Archives the cluster's log between the backups, so that any second of the window can be restored. The
                    operator runs the Deployment NAME-archiver. Condition Archiving and status.archive have the result.
                  type: object
                  properties:
                    intervalSeconds:
                      description: How often new writes are stored. A disaster loses the writes of about this time.
                      type: integer
                      format: int32
                      minimum: 1
                      maximum: 300
                      default: 10
                    window:
                      description: How far back every second stays restorable, such as 7d or 36h. Retention keeps the backups that the window needs.
                      type: string
                      maxLength: 32
                      default: 168h
                      x-kubernetes-validations:
                        - rule: *hourToCentury
                          message: "write window in whole w, d, h, m and s, in that order, from 1h to 36500d, such as 7d"
                    resources:
                      description: Resources of the archiver's container, which also takes backups. The default is job.resources.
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
                successfulBackupsHistoryLimit:
                  description: >-
                    How many successful EtcdBackup objects are kept. It does not affect stored backups. The newest verified
                    EtcdBackup is always kept.
                  type: integer
                  format: int32
                  minimum: 0
                  maximum: 1000
                  default: 3
                failedBackupsHistoryLimit: {type: integer, format: int32, minimum: 0, maximum: 1000, default: 3, description: "How many failed EtcdBackup objects are kept."}
                rpoSeconds:
                  description: >-
                    The maximum age of the newest verified backup (recovery point objective). BackupReady is False when the
                    backup is older. With continuous, status.archive.completeTime counts if it is newer. The minimum is 60,
                    or 30 with continuous. Without this field, BackupReady is False after two missed runs.
                  type: integer
                  format: int64
            status:
              type: object
              # Without this default, kstatus reports a new object as current before the operator has seen it.
              default: {observedGeneration: -1}
              properties:
                observedGeneration: {type: integer, format: int64}
                cronJob: {type: string}
                lastScheduleTime: {type: string, format: date-time, description: "When the CronJob last started a backup."}
                lastSuccessfulTime: {type: string, format: date-time, description: "When the newest successful backup ended."}
                lastVerifiedTime: {type: string, format: date-time, description: "When the newest verified backup began. rpoSeconds counts from here."}
                lastVerifiedBackup: {type: string, description: "The newest verified EtcdBackup."}
                lastArtifact:
                  description: "What the newest successful backup stored."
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
                consecutiveFailures: {type: integer, format: int32}
                stored:
                  description: The newest state that this schedule has stored. The cluster's status.afterLoss is predicted from it.
                  type: object
                  properties:
                    folder: {type: string, description: "After an edit of the destination, it is the old one until the new one has a state."}
                    time: {type: string, format: date-time, description: "Absent while the archive grows. archive.completeTime then has the time."}
                    key: {type: string, description: "Set for a backup."}
                    revision: {type: integer, format: int64, description: "Set for a backup."}
                    history: {type: string, description: "Set for the archive."}
                    lineage: {type: string}
                    site: {type: string, description: "Stands for the Kubernetes that has stored it."}
                    encrypted: {type: boolean}
                    recipients: {type: array, items: {type: string}, description: "A backup's public keys. A long key is abbreviated."}
                    problem: {type: string, description: "Why a restore would not take it unasked: Unverified or Ambiguous."}
                reverify:
                  description: The last check of spec.reverify that went through all backups.
                  type: object
                  properties:
                    startTime: {type: string, format: date-time}
                    passed: {type: integer, format: int32, description: "Number of intact backups."}
                    damaged: {type: integer, format: int32, description: "Number of damaged backups."}
                    damagedKeys: {type: array, items: {type: string}, description: "The newest five."}
                suspectBackups:
                  description: The EtcdBackups that are damaged or may be. They do not count as verified.
                  type: array
                  items: {type: string}
                copy:
                  description: The last Job of spec.copy that has ended.
                  type: object
                  properties:
                    jobUID: {type: string}
                    digest: {type: string, description: "Stands for the newest backup and the settings that the Job had."}
                    endTime: {type: string, format: date-time}
                    message: {type: string}
                    restoreProblem: {type: string, description: "Set if a plain restore from the second storage would refuse, or lack the newest backup."}
                    consecutiveFailures: {type: integer, format: int32}
                    lastSuccessfulTime: {type: string, format: date-time}
                extra:
                  description: The cluster and the destination as they were last seen. A change can make the schedule take a backup out of turn.
                  type: object
                  properties:
                    clusterID: {type: string}
                    storage: {type: string, description: "A digest of the destination's address."}
                    hibernated: {type: boolean}
                    due:
                      description: The backup that the schedule owes. Absent once it or a later one has succeeded.
                      type: object
                      properties:
                        cause: {type: string, description: "Immediate, Restored, Moved or Woken."}
                        since: {type: string, format: date-time}
                        backup: {type: string, description: "The EtcdBackup of the present or next try."}
                        failures: {type: integer, format: int32, description: "The tries end after 30 failures."}
                        retryTime: {type: string, format: date-time}
                archive:
                  description: The last report of the archiver of spec.continuous. It stays when the archiver or the cluster is gone.
                  type: object
                  properties:
                    history: {type: string, description: "The ID of the history that is being archived. A restore or a gap begins a new one."}
                    firstRestorableTime: {type: string, format: date-time}
                    lastRestorableTime: {type: string, format: date-time, description: "The newest time that a restore accepts as its target."}
                    completeTime:
                      description: Every write that was acknowledged before this time can be restored. On an idle cluster it runs ahead of lastRestorableTime.
                      type: string
                      format: date-time
                    lagSeconds: {type: integer, format: int64, description: "The age of completeTime. It is absent while the cluster is hibernated, has handed over or is a standby."}
                    lastRevision: {type: integer, format: int64}
                    verifiedBaseTime: {type: string, format: date-time, description: "The time of this history's newest verified base."}
                    gaps:
                      description: The newest five times that cannot be restored, newest first.
                      type: array
                      items:
                        type: object
                        properties:
                          from: {type: string, format: date-time}
                          to: {type: string, format: date-time}
                          cause:
                            description: >-
                              FellBehind: the members no longer had the log. Replaced: a restore or a recovery replaced the
                              cluster's data. EncryptionChanged: encryption was switched on or off. Missing: a segment or a base
                              is not in the storage.
                            type: string
                    proven:
                      description: In this time, replays from one backup to the next have given that backup's revision and HashKV.
                      type: object
                      properties:
                        from: {type: string, format: date-time}
                        to: {type: string, format: date-time}
                        restoreSeconds: {type: number, description: "How long the newest of those replays took, with the loading of its base."}
                    proofProblem: {type: string, description: "Set while the newest proof has failed."}
                    unproven: {type: string, description: "Why no proof runs. NoDrill: spec.verify is not Restore. NoPrivateKey: encryption.identitySecretRef is not set."}
                    upkeepProblem: {type: string, description: "Set while a new base, merging or expiry keeps failing, while clocks disagree, and while another cluster's history makes a restore ambiguous. The log is still archived."}
                    hasRestoreProblem: {type: boolean, description: "A restore would refuse, or lack this cluster's newest state. upkeepProblem says why."}
                    successor:
                      description: A standby that was promoted from the cluster while that is open, and that stores in this storage.
                      type: object
                      properties:
                        cluster: {type: string, description: "Its namespace/name."}
                        history: {type: string}
                        revision: {type: integer, format: int64, description: "The last revision of this cluster that it has."}
                    turn:
                      description: The latest epoch of the cluster's pair. Without a report of the archiver, it stays only if the cluster has been superseded.
                      type: object
                      properties:
                        number: {type: integer, format: int64, description: "0 if the storage has no epoch."}
                        side: {type: string, description: "The namespace/name of the side that has it. Absent if its claim is damaged."}
                        claimed: {type: boolean, description: "It has an intact claim. Otherwise only the outcome of a takeover or a promotion shows it."}
                        handover: {type: string, description: "The handover by which the other side has taken over."}
                        sharedRevision: {type: integer, format: int64, description: "The last revision of this cluster that the other side is known to have."}
                        storing: {type: boolean, description: "The other side has stored log of this epoch within the last half minute. If this side has the epoch, the other side has stored new writes within the last minute."}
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
