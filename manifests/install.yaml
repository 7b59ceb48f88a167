# Quoin in one file, for kubectl apply --server-side -f. Made from charts/quoin by manifests/build.sh:
# change the chart, not this. Replace the image quoin:dev by the one you built: it runs the operator and,
# by --server-image, the clusters that name no image.
apiVersion: v1
kind: Namespace
metadata:
  name: quoin-system
  labels:
    pod-security.kubernetes.io/enforce: restricted
---
# Source: quoin/templates/deployment.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quoin-operator
  namespace: quoin-system
  labels:
    app.kubernetes.io/name: quoin-operator
    app.kubernetes.io/instance: quoin
    app.kubernetes.io/version: "0.17.0"
spec:
  maxUnavailable: 1
  # An operator that never becomes ready must not stop a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: quoin-operator
      app.kubernetes.io/instance: quoin

---
# Source: quoin/templates/rbac.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: quoin-operator
  namespace: quoin-system
  labels:
    app.kubernetes.io/name: quoin-operator
    app.kubernetes.io/instance: quoin
    app.kubernetes.io/version: "0.17.0"

---
# Source: quoin/templates/crds.yaml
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


---
# Source: quoin/templates/crds.yaml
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


---
# Source: quoin/templates/crds.yaml
# Edit this definition only in crds/, then run `bash manifests/build.sh` to update its copies and its types.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: etcdclusters.quoin.dev
  annotations:
    # Helm must keep the definition on uninstall. Deleting it would delete every object of this kind.
    helm.sh/resource-policy: keep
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
        - {name: Problem, type: string, jsonPath: '.status.problems[0].reason'}
        - {name: Quota%, type: integer, priority: 1, jsonPath: .status.quota.usedPercent}
        - {name: Role, type: string, jsonPath: .status.role}
        - {name: Backups, type: string, jsonPath: .status.backups}
      schema:
        openAPIV3Schema:
          type: object
          description: A Quoin cluster. The operator starts one member, the seed, and adds every other member as a learner.
          required: [spec]
          x-kubernetes-validations:
            - rule: self.metadata.name.size() <= 40
              message: "shorten metadata.name to at most 40 characters: members are named <name>-<5 characters> and must fit a StatefulSet"
            - rule: self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
              message: "use only a-z, 0-9 and '-' in metadata.name and start with a letter: it is part of the Services' names"
            - rule: >-
                !(oldSelf.?status.?__import__.?phase.orValue('') in ['Following', 'TakingOver', 'Returning']) ||
                !oldSelf.spec.?bootstrap.?__import__.hasValue() ||
                (self.spec.?bootstrap.?__import__.hasValue() && self.spec.bootstrap.__import__.?mode.orValue('Join') == 'Join')
              fieldPath: .spec.bootstrap
              message: "keep bootstrap.import and its mode until the import has completed; to cancel it, delete the EtcdCluster"
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              type: object
              required: [replicas, storage]
              x-kubernetes-validations:
                - rule: "!has(self.storage.maxSize) || !self.?etcdOptions.?quotaBackendBytes.hasValue()"
                  fieldPath: .storage.maxSize
                  message: "remove storage.maxSize or etcdOptions.quotaBackendBytes: a fixed quota cannot grow with the data"
              properties:
                replicas:
                  description: >-
                    Number of voting members. Use an odd number. 3 members survive the loss of one, and 5 survive the loss of
                    two.
                  type: integer
                  format: int32
                  x-kubernetes-validations:
                    - rule: self >= 1
                      message: "set replicas to at least 1; to stop all members set hibernation.enabled; to remove the cluster delete the EtcdCluster (its volumes stay unless storage.retentionPolicy.whenDeleted is Delete)"
                    - rule: self <= 7
                      message: "set replicas to at most 7: more members make every write slower and the cluster no safer"
                version:
                  description: Quoin's version, used as the image tag. If omitted, the cluster keeps the version in status.version.
                  type: string
                  maxLength: 64
                  pattern: '^[0-9]+\.[0-9]+\.[0-9]+([-+.][A-Za-z0-9.-]+)?$'
                image:
                  description: "The image of the members and their Jobs."
                  type: object
                  properties:
                    repository:
                      description: Image name without tag or digest. The default comes from the operator's --server-image.
                      type: string
                      minLength: 1
                      maxLength: 255
                    tag:
                      description: "Takes precedence over spec.version. If they name different versions, the cluster warns with VersionConflict."
                      type: string
                      maxLength: 128
                      pattern: '^[A-Za-z0-9_][A-Za-z0-9_.-]*$'
                    digest:
                      description: "Takes precedence over the tag."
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
                  description: "The members' volumes."
                  type: object
                  required: [size]
                  x-kubernetes-validations:
                    - rule: "!has(self.maxSize) || !quantity(self.maxSize).isLessThan(quantity(self.size))"
                      message: "set storage.maxSize to at least storage.size"
                  properties:
                    size:
                      description: >-
                        Size of each member's volume. A larger size grows the volumes where the StorageClass allows expansion.
                        A smaller one replaces the members one at a time, if the data fits.
                      type: string
                      maxLength: 32
                      pattern: '^[0-9]+(\.[0-9]+)?([EPTGMk]|[EPTGMK]i)?$'
                      x-kubernetes-validations:
                        - rule: quantity(self).isGreaterThan(quantity('0'))
                          message: "set storage.size above 0, for example 8Gi"
                    maxSize:
                      description: >-
                        Lets the volumes and the quota double whenever the data fills half of the quota, up to volumes of this
                        size. The StorageClass must allow expansion. Removing the field keeps what has grown.
                      type: string
                      maxLength: 32
                      pattern: '^[0-9]+(\.[0-9]+)?([EPTGMk]|[EPTGMK]i)?$'
                    storageClassName: {type: string, maxLength: 253, description: "The StorageClass of the volumes. Naming another one replaces the members one at a time. Removing the field keeps the volumes."}
                    retentionPolicy:
                      description: "When volumes are deleted."
                      type: object
                      properties:
                        whenDeleted:
                          description: >-
                            Whether the volumes are kept when the EtcdCluster is deleted. The default is Retain. A change to
                            Retain is applied at once, even while the cluster is paused. status.whenDeleted shows the policy in
                            effect.
                          type: string
                          enum: [Retain, Delete]
                        whenScaled:
                          description: Whether a volume is kept when its member leaves by scaling down, or for another class or size. The default is Delete.
                          type: string
                          enum: [Retain, Delete]
                etcdOptions:
                  description: Server options. Each sets the etcd flag of the same name.
                  type: object
                  x-kubernetes-validations:
                    - rule: "!has(self.electionTimeout) || self.electionTimeout >= 5 * (has(self.heartbeatInterval) ? self.heartbeatInterval : 100)"
                      message: "set electionTimeout to at least 5 times heartbeatInterval (default 100)"
                    - rule: "!has(self.heartbeatInterval) || has(self.electionTimeout) || self.heartbeatInterval <= 200"
                      message: "set electionTimeout too (at least 5 times heartbeatInterval): its default of 1000 is too short"
                    - rule: has(self.autoCompactionMode) == has(self.autoCompactionRetention)
                      message: "set autoCompactionMode and autoCompactionRetention together"
                  properties:
                    quotaBackendBytes: {type: integer, format: int64, minimum: 0, maximum: 1099511627776, description: "The quota of the database. The default is status.defaultQuotaBytes."}
                    autoCompactionMode: {type: string, enum: [periodic, revision], description: "Compacts old revisions by their age or by their number."}
                    autoCompactionRetention: {type: string, maxLength: 32, pattern: '^[0-9]+(\.[0-9]+)?(ns|us|ms|s|m|h)?$', description: "What is kept: hours or a duration if periodic, otherwise a number of revisions. 0 keeps all."}
                    quotaCompaction: {type: boolean, description: "Compacts the oldest revisions when the data fills 75 % of the quota, if that frees space. The default is true if status.podDefaults is 3 or more."}
                    snapshotCount: {type: integer, format: int64, minimum: 1, maximum: 10000000, description: "Applied entries after which old log entries are deleted. The default is 10000."}
                    heartbeatInterval: {type: integer, format: int32, minimum: 10, maximum: 10000, description: "Milliseconds between the leader's heartbeats. The default is 100."}
                    electionTimeout: {type: integer, format: int32, minimum: 50, maximum: 50000, description: "Milliseconds without a leader before an election. The default is 1000."}
                    maxRequestBytes: {type: integer, format: int64, minimum: 1024, maximum: 104857600, description: "The largest request. The default is 1572864."}
                    maxTxnOps: {type: integer, format: int32, minimum: 1, maximum: 65536, description: "Most operations in a transaction. The default is 128."}
                    clientThreads: {type: integer, format: int32, minimum: 0, maximum: 16, description: "Most threads that serve client connections beside the main thread. Default: up to 3, by the cores and the memory limit."}
                    logLevel: {type: string, enum: [debug, info, warn, error], description: "The default is info."}
                    enableV2: {type: boolean, description: "Serves the v2 HTTP API on the client port. It has its own users: v3 authentication does not protect it."}
                extraArgs:
                  description: Additional server flags that have no field in etcdOptions.
                  type: array
                  maxItems: 32
                  items:
                    type: string
                    maxLength: 256
                    pattern: '^--[a-z0-9-]+(=.*)?$'
                  x-kubernetes-validations:
                    - rule: "!self.exists(a, a.matches('^--(name|data-dir|wal-dir|listen-client-urls|listen-client-http-urls|listen-peer-urls|listen-metrics-urls|advertise-client-urls|initial-advertise-peer-urls|initial-cluster|initial-cluster-state|initial-cluster-token|force-new-cluster|quoin-cluster-id|config-file|discovery|discovery-srv|discovery-srv-name|discovery-token|discovery-endpoints|cert-file|key-file|client-cert-file|client-key-file|client-cert-auth|trusted-ca-file|auto-tls|peer-cert-file|peer-key-file|peer-client-cert-file|peer-client-key-file|peer-client-cert-auth|peer-trusted-ca-file|peer-skip-client-san-verification|peer-auto-tls|unsafe-no-fsync|version|help)(=|$)'))"
                      message: "remove flags the operator sets itself from extraArgs (names, URLs, data folders, initial-*, discovery, TLS)"
                    - rule: "!self.exists(a, a.matches('^--(quota-backend-bytes|auto-compaction-mode|auto-compaction-retention|snapshot-count|heartbeat-interval|election-timeout|max-request-bytes|max-txn-ops|log-level)(=|$)'))"
                      message: "use spec.etcdOptions instead of extraArgs for flags that have a field there"
                resources:
                  description: >-
                    Resources of each member. The default requests 100m CPU and 256Mi of memory, which rises with the data, and limits
                    memory to 1Gi plus twice the quota. Any value, even {}, replaces the whole default. Clusters without
                    status.memoryRequestMiB keep their default.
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
                job:
                  description: >-
                    Settings for the pods of this cluster's Jobs, including backups. Members do not get them. A Job that mounts a
                    member's volume keeps the security contexts and the scheduler of spec.pod.
                  type: object
                  # begin job (cluster): generated from tools/generate/job-schema.yaml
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
                      description: For the Jobs that save and delete backups. A Job that mounts a member's volume has spec.resources.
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
                  # end job
                pod:
                  description: Settings for the members' pods. A change restarts the members one at a time.
                  type: object
                  x-kubernetes-validations:
                    - rule: >-
                        !has(self.volumeMounts) || self.volumeMounts.all(m, has(self.volumes) && self.volumes.exists(v, v.name == m.name))
                      fieldPath: .volumeMounts
                      message: "add each volume that volumeMounts names to volumes"
                    - rule: >-
                        !has(self.initContainers) || self.initContainers.all(c, !has(c.volumeMounts) || c.volumeMounts.all(m,
                        m.name in ['data', 'tls-client', 'tls-peer'] || (has(self.volumes) && self.volumes.exists(v, v.name == m.name))))
                      fieldPath: .initContainers
                      message: "add each volume that initContainers mount to volumes, except data, tls-client and tls-peer"
                    - rule: >-
                        !has(self.containers) || self.containers.all(c, !has(c.volumeMounts) || c.volumeMounts.all(m,
                        m.name in ['data', 'tls-client', 'tls-peer'] || (has(self.volumes) && self.volumes.exists(v, v.name == m.name))))
                      fieldPath: .containers
                      message: "add each volume that containers mount to volumes, except data, tls-client and tls-peer"
                    - rule: >-
                        !has(self.containers) || !has(self.initContainers) ||
                        self.containers.all(c, !self.initContainers.exists(i, i.name == c.name))
                      fieldPath: .containers
                      message: "give containers and initContainers different names"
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
                      description: A pod's affinity. The API server validates it when the StatefulSet is written.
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
                    # begin job (pod): generated from tools/generate/job-schema.yaml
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
                    # end job
                    containers:
                      description: Containers that run beside the member. Jobs do not get them.
                      type: array
                      maxItems: 8
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys: [name]
                      items: &memberContainer
                        type: object
                        required: [name, image]
                        x-kubernetes-preserve-unknown-fields: true
                        properties:
                          name: {type: string, maxLength: 63, pattern: '^[a-z0-9][-a-z0-9]*$'}
                          image: {type: string, minLength: 1, maxLength: 512}
                          ports:
                            type: array
                            maxItems: 16
                            items:
                              type: object
                              required: [containerPort]
                              x-kubernetes-preserve-unknown-fields: true
                              properties:
                                name: {type: string, maxLength: 15}
                                containerPort: {type: integer, format: int32, minimum: 1, maximum: 65535}
                              x-kubernetes-validations:
                                - rule: self.containerPort < 2379 || self.containerPort > 2381
                                  message: "choose a containerPort other than 2379, 2380 and 2381: the member listens on those"
                                - rule: "!has(self.name) || !(self.name in ['client', 'peer', 'metrics'])"
                                  message: "choose a port name other than client, peer and metrics: the member's ports have those names"
                          volumeMounts:
                            type: array
                            maxItems: 32
                            items: {type: object, required: [name, mountPath], x-kubernetes-preserve-unknown-fields: true, properties: {name: {type: string, maxLength: 63}, mountPath: {type: string}}}
                        x-kubernetes-validations:
                          - rule: self.name != 'quoin'
                            message: "choose a container name other than quoin: the operator's container has it. To change that container, use env, volumeMounts and containerSecurityContext"
                    initContainers:
                      description: >-
                        Containers that run first, also in Jobs that mount a member's volume. One with restartPolicy Always keeps
                        running beside Quoin's.
                      type: array
                      maxItems: 8
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys: [name]
                      items: *memberContainer
                    probes:
                      description: Timings of the member's probes. Each field replaces its default.
                      type: object
                      properties:
                        startup:
                          description: By default every second, with a timeout of 3 seconds and 1800 failures. It must allow for the longest start.
                          type: object
                          properties: &timings
                            initialDelaySeconds: {type: integer, format: int32, minimum: 0, maximum: 60}
                            periodSeconds: {type: integer, format: int32, minimum: 1, maximum: 60}
                            timeoutSeconds: {type: integer, format: int32, minimum: 1, maximum: 60}
                            failureThreshold: {type: integer, format: int32, minimum: 1}
                        liveness:
                          description: By default every 10 seconds, with a timeout of 5 seconds and 6 failures.
                          type: object
                          properties: *timings
                        readiness:
                          description: By default every second, with a timeout of 3 seconds and 5 failures.
                          type: object
                          properties: *timings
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
                        - rule: "!self.exists(e, e.name.startsWith('ETCD_'))"
                          message: "use spec.etcdOptions or extraArgs instead of ETCD_* variables: the server does not start if a variable and a flag set the same option"
                allowSingleMemberDrain:
                  description: >-
                    Lets a drain evict the member of a one-member cluster. The cluster is unavailable until the pod runs again.
                    With two or more members, the disruption budget always keeps a quorum.
                  type: boolean
                paused:
                  description: While true, the operator does not change the cluster but still updates its status.
                  type: boolean
                hibernation:
                  description: Stops all members and keeps their volumes.
                  type: object
                  properties:
                    enabled:
                      description: While true, the members are stopped and backup schedules pause. Set it to false to start them again.
                      type: boolean
                    backup:
                      description: Takes a last backup. The members stop only after it has succeeded.
                      type: object
                      required: [scheduleRef]
                      properties:
                        scheduleRef:
                          description: The EtcdBackupSchedule of this cluster that takes the backup.
                          type: object
                          required: [name]
                          properties:
                            name:
                              type: string
                              maxLength: 253
                              x-kubernetes-validations:
                                - rule: self.matches('^[a-z0-9]([-a-z0-9]{0,43}[a-z0-9])?$')
                                  message: "set hibernation.backup.scheduleRef.name to the name of an EtcdBackupSchedule in this namespace: at most 45 of a-z, 0-9 and '-'"
                pair:
                  description: >-
                    Makes this cluster one of two that share an archive. One serves, and the other is its standby. Both get the same value.
                    A new cluster takes its role and its data from the storage of its schedule, and from bootstrap only if nothing is stored.
                    Beside this field, handover and the fields of bootstrap.restore.standby start nothing. Use primary and consent.
                  type: object
                  required: [sides, primary]
                  x-kubernetes-validations:
                    - rule: self.primary in self.sides
                      message: "set pair.primary to one of pair.sides"
                    - rule: self.sides.size() != 2 || self.sides[0] != self.sides[1]
                      message: "give the two sides different namespaces or names: the storage tells them apart by those"
                  properties:
                    sides:
                      description: The namespace and name of both clusters, such as shop/orders. Only the first may begin without stored data.
                      type: array
                      minItems: 2
                      maxItems: 2
                      items:
                        type: string
                        maxLength: 104
                        pattern: &clusterPath '^[a-z0-9]([-a-z0-9]*[a-z0-9])?/[a-z]([-a-z0-9]*[a-z0-9])?$'
                    primary:
                      description: The side that should serve. Once both sides name the standby, it takes over without losing a write.
                      type: string
                      maxLength: 104
                    scheduleRef:
                      description: The EtcdBackupSchedule whose storage both sides use. By default it is the cluster's only one with continuous.
                      type: object
                      required: [name]
                      properties:
                        name: {type: string, minLength: 1, maxLength: 253}
                    keepClosed:
                      description: Keeps this side closed after its handover, with its members. It becomes the standby once this is removed.
                      type: boolean
                    consent:
                      description: Allows one step that can lose writes. The cluster's status gives the value. It works once, and only on that side.
                      type: string
                      maxLength: 70
                      x-kubernetes-validations:
                        - rule: self.matches('^(promote|force|reopen|follow)-.')
                          message: "copy the whole value for pair.consent from the cluster's status, such as force-x7k2m9qb"
                handover:
                  description: >-
                    Closes the cluster, so that a standby takes over without losing a write. It waits until that standby has
                    takeOver with the same ID. Removing the field withdraws a handover that has not closed the cluster yet, but never opens a closed one.
                  type: object
                  required: [id, standby]
                  x-kubernetes-validations:
                    - rule: self.id != oldSelf.id || self.standby == oldSelf.standby
                      message: "give the handover a new id: each one names one standby"
                  properties:
                    id:
                      description: Names this handover. Each ID acts once.
                      type: string
                      maxLength: 63
                      pattern: &handoverId '^[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$'
                    standby:
                      description: The standby's namespace and name, such as west/main.
                      type: string
                      maxLength: 104
                      pattern: *clusterPath
                    scheduleRef:
                      description: The EtcdBackupSchedule whose archive the standby follows. By default it is the cluster's only one with continuous.
                      type: object
                      required: [name]
                      properties:
                        name: {type: string, minLength: 1, maxLength: 253}
                    reopen:
                      description: >-
                        Voids the handover and serves again. If the standby has taken over, both clusters then take writes.
                        The revision jumps if the cluster had closed.
                      type: boolean
                restart:
                  description: Restarts members one at a time, the leader last. Each new value is carried out once.
                  type: object
                  required: [requestedAt]
                  properties:
                    requestedAt:
                      description: The time of the request, such as 2030-01-31T12:00:00Z. It identifies the request and does not delay it.
                      type: string
                      format: date-time
                      maxLength: 40
                    member:
                      description: The only member to restart. By default all members restart.
                      type: string
                      minLength: 1
                      maxLength: 63
                leaderChange:
                  description: Moves the leadership. Each new value is carried out once.
                  type: object
                  required: [requestedAt]
                  properties:
                    requestedAt:
                      description: The time of the request, such as 2030-01-31T12:00:00Z. It identifies the request and does not delay it.
                      type: string
                      format: date-time
                      maxLength: 40
                    member:
                      description: The member that is to lead. By default it is the healthy follower with the highest Raft index.
                      type: string
                      minLength: 1
                      maxLength: 63
                preferredLeaderZone:
                  description: >-
                    The leadership returns to a healthy member whose node has this value in the label
                    topology.kubernetes.io/zone.
                  type: string
                  minLength: 1
                  maxLength: 63
                updateStrategy:
                  description: How a change of the members' pods, such as a new version, proceeds.
                  type: object
                  properties:
                    type:
                      description: >-
                        Unsupervised (the default) restarts all members, one at a time. Supervised restarts one member and
                        then waits for approval.
                      type: string
                      enum: [Unsupervised, Supervised]
                    approved:
                      description: Approves one change. Copy the value from status.awaitingApproval.
                      type: string
                      maxLength: 64
                      x-kubernetes-validations:
                        - rule: self.matches('^[0-9a-f]+$')
                          message: "copy updateStrategy.approved from status.awaitingApproval: it names the change that you approve"
                maintenanceWindows:
                  description: >-
                    The times at which healthy members may restart for a changed spec. Without any, they may restart at all
                    times. Repairs, scaling and spec.restart do not wait for a window.
                  type: array
                  maxItems: 14
                  items:
                    type: object
                    required: [start, end]
                    properties:
                      days:
                        description: The days on which the window opens. By default it opens every day.
                        type: array
                        minItems: 1
                        maxItems: 7
                        items: {type: string, enum: [Mon, Tue, Wed, Thu, Fri, Sat, Sun]}
                      start:
                        description: When the window opens, as HH:MM.
                        type: string
                        maxLength: 8
                        x-kubernetes-validations:
                          - rule: self.matches('^([01][0-9]|2[0-3]):[0-5][0-9]$')
                            message: "write start as HH:MM, from 00:00 to 23:59"
                      end:
                        description: When the window closes, as HH:MM. An end that is not after the start is on the next day.
                        type: string
                        maxLength: 8
                        x-kubernetes-validations:
                          - rule: self.matches('^([01][0-9]|2[0-3]):[0-5][0-9]$')
                            message: "write end as HH:MM, from 00:00 to 23:59; for midnight use 00:00"
                      timeZone:
                        description: An IANA time zone, such as Europe/Berlin. The default is UTC.
                        type: string
                        minLength: 1
                        maxLength: 64
                        x-kubernetes-validations:
                          - rule: timestamp('2030-01-01T00:00:00Z').getHours(self) >= 0
                            message: "set timeZone to an IANA name such as Europe/Berlin"
                bootstrap:
                  description: "Where a new cluster gets its first data."
                  type: object
                  x-kubernetes-validations:
                    - rule: "!has(self.__import__) || !has(self.restore)"
                      message: "remove bootstrap.import or bootstrap.restore: a cluster gets its first data from one of them"
                  properties:
                    import:
                      description: >-
                        Takes over a running etcd. Its root password goes into spec.auth.secretRef. The field has no effect on a
                        cluster that has formed, and can be removed once status.import.phase is Completed.
                      type: object
                      required: [endpoints]
                      x-kubernetes-validations:
                        - rule: "self.?mode.orValue('Join') != 'Join' || has(self.backup) != self.?skipBackup.orValue(false)"
                          message: "either name a schedule in backup.scheduleRef, or set skipBackup to true"
                        - rule: "self.?mode.orValue('Join') != 'Join' || !(has(self.tlsSecretRef) || has(self.revisionBump))"
                          message: "remove tlsSecretRef and revisionBump: mode Join uses the certificates of spec.tls, and keeps the revisions"
                        - rule: "self.?mode.orValue('Join') == 'Join' || !(has(self.backup) || has(self.takeOver) || has(self.statefulSet))"
                          message: "remove backup, takeOver and statefulSet: mode Snapshot does not change the old cluster"
                        - rule: "self.endpoints.all(e, e.startsWith('https:')) || self.endpoints.all(e, e.startsWith('http:'))"
                          message: "begin all endpoints with http://, or all with https://"
                      properties:
                        endpoints:
                          description: >-
                            The old members' client URLs, such as http://etcd-0.etcd-headless.shop.svc:2379. Each must be a pod of this
                            namespace, or a host in the operator's untrustedNamespaces.allowedImportHosts. Mode Join needs one for each member.
                          type: array
                          minItems: 1
                          maxItems: 7
                          x-kubernetes-list-type: set
                          items:
                            type: string
                            maxLength: 280
                            x-kubernetes-validations:
                              - rule: self.matches('^https?://[-A-Za-z0-9.:\\[\\]]+:[0-9]+$') && isURL(self)
                                message: "write an endpoint as http://HOST:PORT or https://HOST:PORT"
                        mode:
                          description: >-
                            Join (the default) replaces the old members one by one while clients keep running. Snapshot copies the data once,
                            and does not carry later writes over.
                          type: string
                          enum: [Join, Snapshot]
                        statefulSet:
                          description: >-
                            The StatefulSet in this namespace that runs the old members. status.import.action says when to scale it.
                          type: string
                          maxLength: 63
                          pattern: '^[a-z0-9][-a-z0-9]*$'
                        backup:
                          description: The backup that must succeed before a new member votes.
                          type: object
                          required: [scheduleRef]
                          properties:
                            scheduleRef:
                              description: An EtcdBackupSchedule of this cluster. The backup has its destination and its Job settings.
                              type: object
                              required: [name]
                              properties:
                                name: {type: string, minLength: 1, maxLength: 253}
                        skipBackup: {type: boolean, description: "Takes over without a backup."}
                        takeOver:
                          description: >-
                            Lets new members replace the old ones. Until it is true, one learner follows the old cluster. Setting it
                            back to false holds the take-over where it is.
                          type: boolean
                        tlsSecretRef:
                          description: >-
                            For mode Snapshot: a Secret with the old cluster's ca.crt, and with tls.crt and tls.key if that cluster
                            asks for a client certificate.
                          type: object
                          required: [name]
                          properties:
                            name: {type: string, minLength: 1, maxLength: 253}
                        revisionBump:
                          description: >-
                            For mode Snapshot: added to the snapshot's revision, with earlier revisions marked as compacted. The default is
                            1000000000. 0 keeps the past revisions.
                          type: integer
                          format: int64
                          minimum: 0
                          maximum: 1000000000000
                    existingVolumes:
                      description: >-
                        What to do if a new cluster finds volumes of an earlier cluster with the same name. Refuse (the
                        default) stops with condition Degraded, reason VolumesFound. Adopt runs the cluster on those volumes,
                        and adopts the objects left by kubectl delete --cascade=orphan. Discard forms a new cluster, and keeps
                        the volumes with the label quoin.dev/detached-from.
                      type: string
                      enum: [Refuse, Adopt, Discard]
                    restore:
                      description: >-
                        Starts the cluster from the newest state in the storages of its schedules. With a source, it starts from a backup of
                        any cluster, or from an etcd snapshot file. It can be changed until the first member's volume is filled. Later changes have no effect.
                      type: object
                      x-kubernetes-validations:
                        # With oldSelf, these rules and those of source let a manifest be applied over the fields of a restore or
                        # a switchover. See src/operator/cluster/plan/recovery/DESIGN.md#merged-restores.
                        - rule: >-
                            !has(self.ifNoBackup) || self.ifNoBackup == 'Wait' ||
                            (has(self.source.location) ? !has(self.source.location.key) : !has(self.source.backupRef) && !has(self.source.scheduleRef)) ||
                            ((has(self.standby) || self.source.?location.?key.hasValue()) && (oldSelf.?standby.hasValue() || oldSelf.?source.?location.?key.hasValue()))
                          optionalOldSelf: true
                          message: "remove the source, give a source.location without key, or set ifNoBackup to Wait: only a search of the storage can prove that there is no backup"
                        - rule: >-
                            !has(self.ifNoBackup) || self.ifNoBackup == 'Wait' || !has(self.source.location) || !has(self.source.location.pvc) ||
                            ((has(self.standby) || self.source.?location.?key.hasValue()) && (oldSelf.?standby.hasValue() || oldSelf.?source.?location.?key.hasValue()))
                          optionalOldSelf: true
                          message: "use s3, gcs or azure with ifNoBackup StartEmpty: a volume comes back empty with its namespace, and the cluster would start without its data"
                        - rule: >-
                            !has(self.ifNoBackup) || self.ifNoBackup == 'Wait' || !(has(self.standby) || has(self.source.targetTime) || has(self.source.targetRevision) || has(self.source.history)) ||
                            ((has(self.standby) || self.source.?location.?key.hasValue()) && (oldSelf.?standby.hasValue() || oldSelf.?source.?location.?key.hasValue()))
                          optionalOldSelf: true
                          message: "remove ifNoBackup: a cluster with a target, a history or standby must not start empty"
                        - rule: >-
                            !has(self.standby) || has(self.source.scheduleRef) || (has(self.source.location) && !has(self.source.location.key)) ||
                            (self.source.?location.?key.hasValue() && (oldSelf.?standby.hasValue() || oldSelf.?source.?location.?key.hasValue()))
                          optionalOldSelf: true
                          message: "give a standby a source.location without key, or a scheduleRef: it follows an archive, not one backup"
                        - rule: >-
                            !has(self.standby) || !(has(self.source.targetTime) || has(self.source.targetRevision)) ||
                            (self.source.?location.?key.hasValue() && (oldSelf.?standby.hasValue() || oldSelf.?source.?location.?key.hasValue()))
                          optionalOldSelf: true
                          message: "remove the source's target, or remove standby: a standby always follows the newest state"
                      properties:
                        standby:
                          description: >-
                            Makes the cluster a standby. One pod replays the source's archived log as it grows, and no member runs until
                            promote is set or it takes over. Write standby as {} to follow.
                          type: object
                          x-kubernetes-validations:
                            - rule: "!has(self.promote) || !has(self.takeOver)"
                              message: "remove promote or takeOver: takeOver waits for the source's handover, and promote does without it"
                          properties:
                            takeOver:
                              description: >-
                                The ID of the source's spec.handover. The standby starts its members once it has the closed source's last
                                entry, and its revisions continue without a jump. It needs write access to the storage.
                              type: string
                              maxLength: 63
                              pattern: *handoverId
                            replaces:
                              description: >-
                                Turns this cluster into a standby after another one has taken over from it. Quote its status.clusterID;
                                any other value has no effect. The members stop, and their volumes are detached and kept.
                                After a completed handover, the volumes that the completed handover before it has left are deleted.
                              type: string
                              pattern: '^[0-9a-f]{1,16}$'
                            promote:
                              description: >-
                                Replays the rest of the log and starts the members. IfSourceStopped waits while the archive still grows, and lapses if it still does after five minutes.
                                Force does not wait, so writes to a source that still runs are lost. A new cluster must not have this field yet.
                              type: string
                              enum: [IfSourceStopped, Force]
                        ifNoBackup:
                          description: >-
                            Wait (the default) keeps looking for a backup. StartEmpty starts an empty cluster if every storage was read and
                            holds nothing of the cluster, so that one manifest serves the first day and a disaster.
                          type: string
                          enum: [Wait, StartEmpty]
                        source:
                          description: >-
                            The backup to restore. Without backupRef, scheduleRef and location, the cluster's schedules give the storages,
                            the keys and the job settings.
                          type: object
                          # The previous release's operator reads the source's fields without checking that there is a source.
                          default: {}
                          x-kubernetes-validations:
                            - rule: >-
                                [has(self.backupRef), has(self.scheduleRef), has(self.location)].filter(x, x).size() <= 1 ||
                                (has(self.location) && (oldSelf.?location.?key.hasValue() || oldSelf.?location.?cluster.hasValue()))
                              optionalOldSelf: true
                              message: "name at most one source: backupRef (an EtcdBackup), scheduleRef (the newest verified backup of an EtcdBackupSchedule) or location (a bucket or volume)"
                            - rule: >-
                                !has(self.location) || !has(self.location.key) || !(has(self.location.cluster) || has(self.location.lineage)) ||
                                (has(self.location) && (oldSelf.?location.?key.hasValue() || oldSelf.?location.?cluster.hasValue()))
                              optionalOldSelf: true
                              message: "remove location.key, or location.cluster and location.lineage: those choose a backup only if there is no key"
                            - rule: "!has(self.location) || has(self.location.key) || !has(self.location.checksum)"
                              message: "add location.key, or remove location.checksum: a checksum belongs to one file"
                            - rule: "[has(self.targetTime), has(self.targetRevision), has(self.targetIndex)].filter(x, x).size() <= 1"
                              message: "set only one of targetTime, targetRevision and targetIndex"
                            - rule: >-
                                !has(self.backupRef) || !(has(self.targetTime) || has(self.targetRevision) || has(self.targetIndex) || has(self.history)) ||
                                (has(self.location) && (oldSelf.?location.?key.hasValue() || oldSelf.?location.?cluster.hasValue()))
                              optionalOldSelf: true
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
                              description: Chooses among the archive's histories, which may have the same revisions. kubectl quoin backup list shows them. A standby moves to this history, even if it must drop its data for that.
                              type: string
                              maxLength: 64
                              pattern: '^[-a-zA-Z0-9]+$'
                            location:
                              description: >-
                                A storage. With key, a Quoin backup or an etcd snapshot file in it. Without key, the newest verified backup
                                or archived state that it holds of a cluster.
                              type: object
                              # begin storage (bootstrap): generated from tools/generate/storage-schema.yaml
                              x-kubernetes-validations:
                                - rule: "[has(self.pvc), has(self.s3), has(self.gcs), has(self.azure)].filter(x, x).size() == 1 || ([has(self.pvc), has(self.s3), has(self.gcs), has(self.azure)].filter(x, x).size() == 2 && (oldSelf.?key.hasValue() || oldSelf.?cluster.hasValue()))"
                                  optionalOldSelf: true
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
                                    Path of the file, relative to the prefix or the subPath. It is the end of the URI in a
                                    backup's status.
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
                        revisionBump:
                          description: Added to the restored revision, so that no client sees one revision with two contents. After an earlier restore, a replay of the archive counts from the highest stored revision. Default 1000000000.
                          type: integer
                          format: int64
                          minimum: 0
                          maximum: 1000000000000
                        encryption:
                          description: >-
                            The keys of a backup that is encrypted with age. The default is the encryption of the source's EtcdBackup.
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
                          description: >-
                            Accepts a file that does not end with a SHA-256 hash, such as a db file copied from an etcd data
                            directory.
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
                deletionProtection:
                  description: >-
                    While true, the API server refuses to delete the cluster or its namespace. This needs the admission policies
                    that the operator's chart installs.
                  type: boolean
                finalBackup:
                  description: >-
                    A deletion of the cluster waits until one more backup has succeeded. Remove this field to let the deletion
                    continue without it.
                  type: object
                  required: [scheduleRef]
                  properties:
                    scheduleRef:
                      description: An EtcdBackupSchedule of this cluster. The backup has its destination and its Job settings.
                      type: object
                      required: [name]
                      properties:
                        name:
                          type: string
                          maxLength: 253
                          x-kubernetes-validations:
                            - rule: self.matches('^[a-z0-9]([-a-z0-9]{0,43}[a-z0-9])?$')
                              message: "set finalBackup.scheduleRef.name to the name of an EtcdBackupSchedule in this namespace: at most 45 of a-z, 0-9 and '-'"
                quorumRecovery:
                  description: >-
                    Your consent to recover from a lost quorum. One member's disk is kept with its whole log. Writes that only
                    other members held are lost. The consent works once, and only while it quotes status.incident.id. Read
                    status.incident first, which shows each member's state and what would be lost. The operator never sets this
                    field.
                  type: object
                  required: [incident]
                  properties:
                    incident:
                      description: The current value of status.incident.id.
                      type: string
                      minLength: 1
                      maxLength: 64
                    survivor:
                      description: The member whose disk is kept, even if an archive or a backup has later writes. The default is the member with the longest log on its disk.
                      type: string
                      minLength: 1
                      maxLength: 63
                repair:
                  description: How lost and sick members are replaced while the cluster has a quorum.
                  type: object
                  properties:
                    automatic:
                      description: >-
                        Replaces members whose volume or data is lost, or whose node is dead. The default is true. If false, a
                        lost member stays in the cluster, and condition Degraded reports MemberLost.
                      type: boolean
                    sickMembers:
                      description: >-
                        Also replaces a member that has been sick for the grace period, unless automatic is false. The default
                        is true if status.resilienceDefaults is set.
                      type: boolean
                    gracePeriod:
                      description: >-
                        How long a node may be unreachable or gone, or a member sick, before the member is replaced, in h, m and s. The default is 10m.
                        A member whose data is lost is replaced without this wait.
                      # No days: after a rollback, an operator before 0.4 would read them as 10m and replace the member.
                      type: string
                      maxLength: 16
                      pattern: '^([0-9]+(s|m|h))+$'
                      x-kubernetes-validations:
                        - rule: duration(self) >= duration('10s')
                          message: "set repair.gracePeriod to at least 10s: a node that restarts needs longer"
                quotas:
                  description: >-
                    Limits on the live data under key prefixes. Quotas that were set by hand for other prefixes stay. The first quota
                    ends the live way back to etcd for good.
                  type: array
                  maxItems: 256
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [prefix, eachChild]
                  items:
                    type: object
                    required: [prefix]
                    x-kubernetes-validations:
                      - rule: has(self.bytes) || has(self.keys)
                        message: "give the quota bytes, keys or both"
                      - rule: "!self.eachChild || self.prefix.endsWith('/')"
                        message: "end the prefix with / to use eachChild"
                    properties:
                      prefix:
                        description: "The keys that the limits apply to."
                        type: string
                        minLength: 1
                        maxLength: 256
                        x-kubernetes-validations:
                          - rule: bytes(self).size() <= 256
                            message: "shorten the prefix to 256 bytes"
                      eachChild: {type: boolean, default: false, description: "Every `<prefix><name>/` has the limits to itself."}
                      bytes:
                        description: Of live keys and their values, such as 100Mi.
                        type: string
                        maxLength: 32
                        x-kubernetes-validations:
                          - rule: "self.matches('^[0-9]+([.][0-9]+)?([TGMk]|[TGMK]i)?$') && !quantity(self).isLessThan(quantity('1')) && quantity(self).isLessThan(quantity('1Pi'))"
                            message: "write bytes as a size above 0, such as 100Mi"
                      keys: {type: integer, format: int64, minimum: 1, maximum: 1000000000000, description: "Most live keys."}
                      reportOnly: {type: boolean, description: "Writes over a limit are counted and logged, but not refused."}
                clientSecretTemplate:
                  description: Labels, annotations and further keys for the Secret `<name>-client`, for example to have it copied to other namespaces.
                  type: object
                  properties:
                    extraKeys:
                      description: "Further names for the Secret's keys, such as `etcd-client.crt: tls.crt`. The usual names stay."
                      type: object
                      maxProperties: 16
                      additionalProperties: {type: string, enum: [ca.crt, tls.crt, tls.key, endpoints]}
                      x-kubernetes-validations:
                        - rule: "!self.exists(k, k in ['ca.crt', 'tls.crt', 'tls.key', 'endpoints'])"
                          message: "choose names other than ca.crt, tls.crt, tls.key and endpoints: the operator sets those"
                        - rule: self.all(k, k.matches('^[A-Za-z0-9][-._A-Za-z0-9]{0,252}$'))
                          message: "begin each name with a letter or digit, and use only those and '-', '.' and '_'"
                    labels:
                      type: object
                      maxProperties: 32
                      additionalProperties: {type: string, maxLength: 63, pattern: '^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$'}
                      x-kubernetes-validations:
                        - rule: "!self.exists(k, k.startsWith('quoin.dev/') || k in ['app.kubernetes.io/name', 'app.kubernetes.io/instance', 'app.kubernetes.io/managed-by'])"
                          message: "choose labels outside quoin.dev/, and other than app.kubernetes.io/name, instance and managed-by: the operator sets those"
                        - rule: self.all(k, k.size() <= 317 && !format.qualifiedName().validate(k).hasValue())
                          message: "write each key as Kubernetes requires, such as example.com/name"
                    annotations:
                      type: object
                      maxProperties: 32
                      additionalProperties: {type: string, maxLength: 4096}
                      x-kubernetes-validations:
                        - rule: "!self.exists(k, k.startsWith('quoin.dev/'))"
                          message: "choose annotations outside quoin.dev/: the operator sets those"
                        - rule: self.all(k, k.size() <= 317 && !format.qualifiedName().validate(k).hasValue())
                          message: "write each key as Kubernetes requires, such as example.com/name"
                auth:
                  description: Authentication of clients. EtcdUser and EtcdRole objects define the users and roles.
                  type: object
                  properties:
                    enabled:
                      description: >-
                        With true, a new cluster has authentication from its start. A running cluster gets it once every certificate
                        name of the last 24 hours has a user. False disables it. If omitted, the operator leaves authentication as it is.
                      type: boolean
                    ignoredClients:
                      description: >-
                        Certificate names that may lose their access when authentication is enabled. The empty string stands for
                        certificates without a common name.
                      type: array
                      maxItems: 256
                      x-kubernetes-list-type: set
                      items: {type: string, maxLength: 256}
                    skipClientCheck:
                      description: >-
                        Enables authentication in a running cluster without checking who connects. One without client TLS needs this,
                        because its members cannot tell clients apart.
                      type: boolean
                    secretRef:
                      description: >-
                        A Secret in this namespace with the username and the password that the operator and backup Jobs log in
                        with. The user needs the role root. If enabled is true, the operator creates that user. With client TLS
                        the Secret is optional, because the operator's certificate names a user.
                      type: object
                      required: [name]
                      properties:
                        name: {type: string, minLength: 1, maxLength: 253}
                clientService:
                  description: >-
                    Settings for the Service NAME-client, which leads to all ready members. The members' certificate includes
                    its host, its external-dns host names and its addresses. A change restarts no member.
                  type: object
                  x-kubernetes-validations:
                    - rule: "!(has(self.loadBalancerClass) || has(self.loadBalancerSourceRanges) || has(self.allocateLoadBalancerNodePorts)) || (has(self.type) && self.type == 'LoadBalancer')"
                      message: "set clientService.type to LoadBalancer, or remove loadBalancerClass, loadBalancerSourceRanges and allocateLoadBalancerNodePorts: no other type uses them"
                    - rule: "!(has(self.nodePort) || has(self.externalTrafficPolicy)) || (has(self.type) && self.type != 'ClusterIP')"
                      message: "set clientService.type to NodePort or LoadBalancer, or remove nodePort and externalTrafficPolicy: type ClusterIP does not use them"
                    - rule: "!has(self.ipFamilies) || self.ipFamilies.size() < 2 || (has(self.ipFamilyPolicy) && self.ipFamilyPolicy != 'SingleStack')"
                      message: "set clientService.ipFamilyPolicy to PreferDualStack or RequireDualStack, or name only one of ipFamilies"
                  properties:
                    type: &serviceType {type: string, enum: [ClusterIP, NodePort, LoadBalancer], description: "The default is ClusterIP."}
                    host:
                      description: The DNS name that clients outside Kubernetes use. The operator creates no DNS record.
                      type: string
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: "self.matches('^([a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?[.])*[a-z]([-a-z0-9]{0,61}[a-z0-9])?$')"
                          message: "set clientService.host to a DNS name in lower case, without scheme or port, such as etcd.example.com; put IP addresses into tls.client.extraHosts"
                    nodePort: {type: integer, format: int32, minimum: 1, maximum: 65535, description: "By default Kubernetes chooses one."}
                    labels: &serviceLabels
                      type: object
                      maxProperties: 32
                      additionalProperties: {type: string, maxLength: 63}
                      x-kubernetes-validations:
                        - rule: "!self.exists(k, k.startsWith('quoin.dev/') || k.startsWith('app.kubernetes.io/'))"
                          message: "choose labels outside quoin.dev/ and app.kubernetes.io/: the operator sets those"
                    annotations: &serviceAnnotations
                      type: object
                      maxProperties: 32
                      additionalProperties: {type: string, maxLength: 4096}
                      x-kubernetes-validations:
                        - rule: "!self.exists(k, k.startsWith('quoin.dev/'))"
                          message: "choose annotations outside quoin.dev/: the operator sets those"
                    loadBalancerClass: &serviceClass {type: string, minLength: 1, maxLength: 317, description: "Kubernetes does not change the class of an existing load balancer."}
                    loadBalancerSourceRanges: &serviceRanges
                      description: The networks that may connect, in CIDR notation.
                      type: array
                      maxItems: 64
                      items: {type: string, maxLength: 49, pattern: '^[0-9a-fA-F:.]+/[0-9]{1,3}$'}
                    allocateLoadBalancerNodePorts: {type: boolean}
                    externalTrafficPolicy: {type: string, enum: [Cluster, Local]}
                    ipFamilyPolicy: &servicePolicy {type: string, enum: [SingleStack, PreferDualStack, RequireDualStack], description: "If omitted, an existing Service keeps its policy, and a new one gets status.ipFamilyPolicy."}
                    ipFamilies: &serviceFamilies
                      description: Kubernetes does not change the first family of an existing Service.
                      type: array
                      maxItems: 2
                      items: {type: string, enum: [IPv4, IPv6]}
                serviceAliases:
                  description: >-
                    Your own Services in this namespace that lead to the members, such as that of an imported cluster. Their selector
                    is quoin.dev/serves=NAME, which also holds after a restore. The members' certificate includes their names.
                  type: array
                  maxItems: 8
                  x-kubernetes-list-type: set
                  items: {type: string, maxLength: 63, pattern: '^[a-z0-9][-a-z0-9]*$'}
                memberServices:
                  description: >-
                    If set, even to {}, each voting member gets a Service NAME-member-INDEX, counted from 0. A replaced member's
                    Service moves to the new member and keeps its address. {index} in hostTemplate and in annotation values
                    stands for the index. The members' certificate includes the hosts and addresses. A change restarts no member.
                  type: object
                  x-kubernetes-validations:
                    - rule: "!(has(self.loadBalancerClass) || has(self.loadBalancerSourceRanges) || has(self.allocateLoadBalancerNodePorts)) || (has(self.type) && self.type == 'LoadBalancer')"
                      message: "set memberServices.type to LoadBalancer, or remove loadBalancerClass, loadBalancerSourceRanges and allocateLoadBalancerNodePorts: no other type uses them"
                    - rule: "!(has(self.nodePorts) || has(self.externalTrafficPolicy)) || (has(self.type) && self.type != 'ClusterIP')"
                      message: "set memberServices.type to NodePort or LoadBalancer, or remove nodePorts and externalTrafficPolicy: type ClusterIP does not use them"
                    - rule: "!has(self.ipFamilies) || self.ipFamilies.size() < 2 || (has(self.ipFamilyPolicy) && self.ipFamilyPolicy != 'SingleStack')"
                      message: "set memberServices.ipFamilyPolicy to PreferDualStack or RequireDualStack, or name only one of ipFamilies"
                  properties:
                    type: *serviceType
                    hostTemplate:
                      description: The DNS names that clients outside Kubernetes use, such as etcd-{index}.example.com.
                      type: string
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: "self.contains('{index}') && self.replace('{index}', '0').matches('^([a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?[.])*[a-z]([-a-z0-9]{0,61}[a-z0-9])?$')"
                          message: "set memberServices.hostTemplate to a DNS name in lower case that contains {index}, such as etcd-{index}.example.com"
                    nodePorts:
                      description: The node ports by index. Kubernetes chooses those of further Services.
                      type: array
                      maxItems: 7
                      items: {type: integer, format: int32, minimum: 1, maximum: 65535}
                      x-kubernetes-validations:
                        - rule: "self.all(p, self.exists_one(q, q == p))"
                          message: "give each member another port in memberServices.nodePorts"
                    labels: *serviceLabels
                    annotations: *serviceAnnotations
                    loadBalancerClass: *serviceClass
                    loadBalancerSourceRanges: *serviceRanges
                    allocateLoadBalancerNodePorts: {type: boolean}
                    externalTrafficPolicy: {type: string, enum: [Cluster, Local]}
                    ipFamilyPolicy: *servicePolicy
                    ipFamilies: *serviceFamilies
                tls:
                  description: >-
                    TLS for client and peer connections. In a new cluster both modes default to Operator, unless the
                    operator runs with --default-tls=Disabled. A running cluster switches to a mode that is written here, with up
                    to three rolling restarts. If no mode is written, it keeps the one in status.tls.
                  type: object
                  properties:
                    client:
                      description: TLS between clients and members. Clients must present a certificate.
                      type: object
                      x-kubernetes-validations:
                        - rule: "!has(self.issuerRef) || (has(self.mode) && self.mode == 'CertManager')"
                          message: "set tls.client.mode to CertManager, or remove tls.client.issuerRef: no other mode uses it"
                        - rule: "!(has(self.mode) && self.mode == 'CertManager') || has(self.issuerRef)"
                          message: "name the issuer in tls.client.issuerRef: mode CertManager needs one"
                        - rule: "!(has(self.secretRef) || has(self.clientSecretRef) || has(self.applicationSecretRef)) || (has(self.mode) && self.mode == 'Secret')"
                          message: "set tls.client.mode to Secret, or remove tls.client.secretRef, clientSecretRef and applicationSecretRef: no other mode uses them"
                        - rule: "!(has(self.applicationSecretRef) && has(self.clientSecretRef)) || self.applicationSecretRef.name != self.clientSecretRef.name"
                          message: "name another Secret in tls.client.applicationSecretRef than in tls.client.clientSecretRef: applications would get the operator's identity"
                        - rule: "!(has(self.mode) && self.mode == 'Secret') || (has(self.secretRef) && has(self.clientSecretRef))"
                          message: "name tls.client.secretRef (the members' certificate) and tls.client.clientSecretRef (that of the operator and its Jobs): mode Secret needs both"
                        - rule: "!(has(self.mode) && self.mode == 'Disabled' && has(self.allowPlaintext)) || self.allowPlaintext"
                          message: "remove tls.client.allowPlaintext, or choose another tls.client.mode: with mode Disabled every client uses plain text"
                      properties:
                        mode: &tlsMode
                          description: >-
                            Where certificates come from. Operator: a certificate authority for this cluster, kept in a Secret.
                            CertManager: the issuer in issuerRef. Secret: the Secret in secretRef. Disabled: no TLS.
                          type: string
                          enum: [Operator, CertManager, Secret, Disabled]
                        issuerRef: &issuerRef
                          description: An issuer of cert-manager.
                          type: object
                          required: [name]
                          properties:
                            name: {type: string, minLength: 1, maxLength: 253}
                            kind: {type: string, maxLength: 63, description: Issuer (the default) or ClusterIssuer.}
                            group: {type: string, maxLength: 253, description: Default cert-manager.io.}
                        secretRef: &tlsSecret
                          description: A Secret in this namespace with tls.crt, tls.key and ca.crt.
                          type: object
                          required: [name]
                          properties:
                            name: {type: string, minLength: 1, maxLength: 253}
                        clientSecretRef:
                          description: >-
                            The client certificate of the operator and its Jobs, in a Secret with the same keys as secretRef.
                            With authentication enabled, its common name must be a user with the role root. Applications never
                            get it.
                          type: object
                          required: [name]
                          properties:
                            name: {type: string, minLength: 1, maxLength: 253}
                        applicationSecretRef:
                          description: >-
                            The client certificate for applications, in a Secret with the same keys as secretRef. The operator
                            copies it into Secret <cluster>-client. If omitted, that Secret has only ca.crt and endpoints.
                          type: object
                          required: [name]
                          properties:
                            name: {type: string, minLength: 1, maxLength: 253}
                        allowPlaintext:
                          description: >-
                            Whether clients may also connect without TLS and without a certificate. status.plainClients counts
                            them. A running cluster switches TLS on only with this field. If omitted, a new cluster refuses them, and
                            any other keeps its present setting. A change restarts the members one at a time.
                          type: boolean
                        issuerOverlap:
                          description: >-
                            When the issuer changes, applications get this long to load the new CA, and as long again to load
                            their new certificate. The default is 1h.
                          type: string
                          maxLength: 16
                          minLength: 2
                          pattern: '^([0-9]{1,4}w)?([0-9]{1,5}d)?([0-9]+[hms])*$'
                          x-kubernetes-validations:
                            # duration() knows no days and weeks, so the rule adds up seconds.
                            - rule: >-
                                int('0' + self.find('[0-9]+w').replace('w', '')) * 604800 +
                                int('0' + self.find('[0-9]+d').replace('d', '')) * 86400 +
                                duration('0s' + self.find('([0-9]+[hms])+$')).getSeconds() <= 30 * 86400
                              message: "set tls.client.issuerOverlap to at most 30d: the former issuer stays trusted for twice that time"
                        extraHosts:
                          description: Additional DNS names and IP addresses for the members' certificate, such as a load balancer's.
                          type: array
                          maxItems: 32
                          items: {type: string, minLength: 1, maxLength: 253, pattern: '^[a-z0-9*]([a-z0-9.:-]*[a-z0-9:])?$'}
                    peer:
                      description: TLS between members. Each member must present a certificate from the peer authority.
                      type: object
                      x-kubernetes-validations:
                        - rule: "!has(self.issuerRef) || (has(self.mode) && self.mode == 'CertManager')"
                          message: "set tls.peer.mode to CertManager, or remove tls.peer.issuerRef: no other mode uses it"
                        - rule: "!(has(self.mode) && self.mode == 'CertManager') || has(self.issuerRef)"
                          message: "name the issuer in tls.peer.issuerRef: mode CertManager needs one"
                        - rule: "!has(self.secretRef) || (has(self.mode) && self.mode == 'Secret')"
                          message: "set tls.peer.mode to Secret, or remove tls.peer.secretRef: no other mode uses it"
                        - rule: "!(has(self.mode) && self.mode == 'Secret') || has(self.secretRef)"
                          message: "name tls.peer.secretRef: mode Secret needs it"
                      properties:
                        mode: *tlsMode
                        issuerRef: *issuerRef
                        secretRef: *tlsSecret
                    clusterDomain:
                      description: The DNS domain of Kubernetes, for the full names in certificates. The default is status.clusterDomain. A change restarts no member.
                      type: string
                      maxLength: 253
                      pattern: '^[a-z0-9]+(([.]|-+)[a-z0-9]+)*$'
                    certificateDuration:
                      description: >-
                        How long certificates are valid. The default is 90d. They are renewed after about two
                        thirds of that time.
                      type: string
                      maxLength: 16
                      pattern: '^([0-9]+[hms])+$|^([0-9]{1,5}[wdhms])+$'
                      x-kubernetes-validations:
                        - rule: self.matches('[1-9][0-9]*[dw]') || duration(self) >= duration('10m')
                          message: "set tls.certificateDuration to at least 10m: members see a new certificate only after a minute or two"
                    authorityDuration:
                      description: >-
                        How long the operator's certificate authorities are valid. The default is 3650d. They are
                        replaced after about two thirds of that time.
                      type: string
                      maxLength: 16
                      pattern: '^([0-9]+[hms])+$|^([0-9]{1,5}[wdhms])+$'
                      x-kubernetes-validations:
                        - rule: self.matches('[1-9][0-9]*[dw]') || duration(self) >= duration('24h')
                          message: "set tls.authorityDuration to at least 24h: clients must learn of the next authority before it signs"
            status:
              type: object
              # Without this default, kstatus reports a new object as current before the operator has seen it.
              default: {observedGeneration: -1}
              properties:
                observedGeneration: {type: integer, format: int64}
                replicas: {type: integer, format: int32, description: "Members in the member list, including learners."}
                readyReplicas: {type: integer, format: int32, description: "Members whose pod is ready."}
                selector: {type: string, description: "Label selector of the members' pods."}
                leader: {type: string, description: "The leader's name."}
                endpoints: {type: array, items: {type: string}, description: "Client URLs."}
                services:
                  description: The Services that spec.clientService and spec.memberServices describe.
                  type: array
                  maxItems: 8
                  items:
                    type: object
                    required: [name]
                    properties:
                      name: {type: string}
                      member: {type: string, description: "The member behind a member Service."}
                      url: {type: string, description: "Absent while the Service has neither a host nor an address."}
                externalAddresses:
                  description: Addresses that Kubernetes assigned to those Services. The members' certificate includes them.
                  type: object
                  properties:
                    loadBalancers: {type: array, maxItems: 64, items: {type: string}}
                    nodes: {type: array, maxItems: 64, items: {type: string}, description: "For type NodePort, the nodes on which members run or ran."}
                grants:
                  description: >-
                    The ClusterIssuers, Service types and endpoints of an import that the cluster was allowed to use.
                    It keeps them if the operator's untrustedNamespaces no longer allows them.
                  type: array
                  x-kubernetes-list-type: atomic
                  items:
                    type: object
                    required: [field, value]
                    properties:
                      field:
                        type: string
                        description: The field of the spec.
                        enum: [tls.client.issuerRef, tls.peer.issuerRef, clientService.type, memberServices.type, bootstrap.import.endpoints]
                      value: {type: string, description: "An issuer as Kind.group/name, a type or a URL."}
                clusterID: {type: string, description: "Hexadecimal. A restore or a recovery changes it."}
                clusterToken: {type: string, description: "The initial-cluster-token, which identifies the cluster's volumes."}
                seed: {type: string, description: "The member that formed the cluster."}
                bootstrapped: {type: boolean, description: "True once the cluster has had all its members."}
                startedEmpty: {type: string, description: "Set if ifNoBackup let the cluster start empty. It identifies that spec.bootstrap.restore."}
                emptyStart:
                  description: Set by earlier operators after an empty start. This one converts it to firstStart.
                  type: object
                  properties:
                    time: {type: string}
                    lookedIn: {type: string}
                    searches:
                      type: array
                      x-kubernetes-list-type: atomic
                      items: {type: object, x-kubernetes-preserve-unknown-fields: true}
                firstStart:
                  description: What the cluster first started with. Absent for a standby, an import and adopted volumes.
                  type: object
                  properties:
                    time: {type: string, description: "When it started. Absent if an older operator did not record that, and EarlierDataFound is then only a Warning."}
                    data:
                      description: The restored data. Absent if the cluster started empty.
                      type: object
                      properties:
                        uri: {type: string, description: "The backup, or the base of the replayed log."}
                        revision: {type: integer, format: int64, description: "Its last revision, before the bump. Absent for a file without a manifest."}
                        time: {type: string, description: The time of that state.}
                        site:
                          description: >-
                            Silent or Lost if another Kubernetes wrote it: that site's log had stopped growing, or a user has consented.
                            Unknown if the data does not record its site. Absent for this site's data, and for that of another name.
                          type: string
                        mark: {type: object, x-kubernetes-preserve-unknown-fields: true, description: Whose data it is.}
                    settled:
                      description: The last 32 folders that have no earlier data, or whose data was given up. They are not read again.
                      type: array
                      x-kubernetes-list-type: atomic
                      items: {type: string}
                    restoredSince:
                      description: The last four states of other clusters that restores in place have brought.
                      type: array
                      x-kubernetes-list-type: atomic
                      items: {type: object, x-kubernetes-preserve-unknown-fields: true}
                guard:
                  description: What the search for earlier data of this name has found. Absent once every folder is settled, and a schedule has stored in each that has data.
                  type: object
                  properties:
                    surveys:
                      description: The last result for each folder.
                      type: array
                      x-kubernetes-list-type: atomic
                      items:
                        type: object
                        properties:
                          uri: {type: string, description: The folder.}
                          time: {type: string, description: When its Job ended.}
                          job: {type: string, description: The UID of its Job.}
                          digest: {type: string, description: Identifies the settings of its Job.}
                          problem: {type: string, description: Why the folder could not be read.}
                          heads:
                            description: The stored states that no other has superseded.
                            type: array
                            x-kubernetes-list-type: atomic
                            items: {type: object, x-kubernetes-preserve-unknown-fields: true}
                    emptyBuckets:
                      description: The schedules' folders in which a lookup has found nothing, not even a deleted version.
                      type: array
                      x-kubernetes-list-type: atomic
                      items: {type: string}
                    repeatedJobs:
                      description: The UIDs of the first member's Jobs that were run again, because their reports were lost.
                      type: array
                      x-kubernetes-list-type: atomic
                      items: {type: string}
                    lookedUpFor:
                      description: The later states for which the lookup was last repeated.
                      type: array
                      x-kubernetes-list-type: atomic
                      items: {type: object, x-kubernetes-preserve-unknown-fields: true}
                role: {type: string, description: "Primary, Standby, Closed or Superseded. A cluster that serves outside a pair has none."}
                backups: {type: string, description: "The reason of a schedule's failing condition. Otherwise OK, Idle while there is nothing to back up, or None without a schedule."}
                consent:
                  description: The present spec.pair.consent, and when the operator first saw it. Of two sides that were started by consent, the one with the later consent gets the epoch.
                  type: object
                  required: [value, since]
                  properties:
                    value: {type: string}
                    since: {type: string, format: date-time}
                settledConsents:
                  description: The last values of spec.pair.consent that have matched here, or that may be meant for other members. They cause no warning.
                  type: array
                  x-kubernetes-list-type: atomic
                  items: {type: string}
                version: {type: string, description: "The version that applies while the spec names none."}
                image: {type: string, description: "The image that applies while the spec names none."}
                upgradeImage: {type: string, description: "Unused. Earlier operators have set it."}
                site: {type: string, description: "Identifies this Kubernetes by a hash of its API server's CA. The cluster's backups record it."}
                dataOrigin:
                  description: The restore, promotion or recovery that made the present members. Absent if they began in another way.
                  type: object
                  properties:
                    token: {type: string, description: The clusterToken of those members.}
                    kind: {type: string, description: "Backup, Archive, Promotion or Recovery."}
                    time: {type: string, format: date-time, description: When their first member began to serve.}
                    from: {type: string, description: "The backup's key, the cluster of the archive, or the member whose disk was kept."}
                    stateTime: {type: string, format: date-time, description: "The time of the restored state, if it is known."}
                afterLoss:
                  description: What the same manifests and Secrets would give if the namespace were lost now.
                  type: object
                  properties:
                    outcome:
                      description: >-
                        Newest means that the newest stored state comes back unasked. Waits means that the cluster waits for a person.
                        Empty means that it starts without data, and Older that it starts with an earlier state.
                      type: string
                    reason: {type: string, description: Names the cause of any outcome but Newest.}
                    message: {type: string, description: Says the same in words.}
                    folder: {type: string, description: Where the newest state is. Set only for Newest.}
                    problem:
                      description: What you can mend today, and how. While it is set, BackupReady of the cluster's schedules is False.
                      type: string
                podIds:
                  description: Assigned if pods leave their user and group ids to admission, as on OpenShift. Absent if they run as 65532.
                  type: string
                clusterDomain:
                  description: The DNS domain in certificates while spec.tls names none. Absent in clusters that the operator of 0.1 made, which use cluster.local.
                  type: string
                ipFamilyPolicy:
                  description: >-
                    The IP family policy for new Services. Without it, they have one IP family.
                  type: string
                tls:
                  description: The TLS modes that clients and peers use now. Absent if the cluster never had TLS.
                  type: object
                  properties:
                    client: {type: string}
                    peer: {type: string}
                    awaitsSpec: {type: boolean, description: "Has no effect. An earlier operator may have set it."}
                    peerHostname: {type: string, description: "The name that a certificate must be valid for on the peer port."}
                auth:
                  description: The state of authentication, and the clients that connect.
                  type: object
                  properties:
                    enabled: {type: boolean, description: "Whether the members require authentication, whoever enabled it."}
                    enforced: {type: boolean, description: "The spec has enabled authentication. After a restore it is enabled again without the client check."}
                    reason: {type: string, description: "What keeps authentication from following the spec."}
                    message: {type: string}
                    clients:
                      description: The common names of the certificates that connected in the last 24 hours. At most 256.
                      type: array
                      items:
                        type: object
                        required: [name, lastSeen]
                        properties:
                          name: {type: string}
                          lastSeen: {type: string, format: date-time, description: "Updated at most once an hour."}
                          gateway: {type: boolean, description: "The client used the JSON gateway."}
                          gatewayLastSeen: {type: string, format: date-time, description: "When it last did. Updated at most once an hour."}
                    clientsSince: {type: string, format: date-time, description: "Names from before this time are not known."}
                    clientsWithoutUser: {type: array, items: {type: string}, description: "The names in clients that have no user and are not ignored."}
                    appliedToken: {type: string, description: "Set during a restore, once the restored data has the present users and roles."}
                    usersWithoutResource: {type: array, items: {type: string}, description: "The users that are not the operator's and have no EtcdUser. At most 256."}
                    users: {type: array, items: {type: string}, description: "The users that the operator deletes once their EtcdUser is gone."}
                    roles: {type: array, items: {type: string}, description: "The roles that the operator deletes once their EtcdRole is gone."}
                    deleted:
                      description: The users and roles that the operator has deleted. It deletes them again if a restore brings them back.
                      type: object
                      required: [token]
                      properties:
                        token: {type: string, description: "The token of the cluster that was last found to lack them."}
                        users: {type: array, items: {type: string}, description: "The last 1024, oldest first."}
                        roles: {type: array, items: {type: string}, description: "The last 1024, oldest first."}
                tlsPorts:
                  description: The sources of certificates, and the progress of a switch of TLS. A port that is absent is as status.tls says.
                  type: object
                  properties:
                    client: &tlsPort
                      description: How the members serve this port.
                      type: object
                      properties:
                        stage: {type: string, description: "Plain, BothPreferPlain, BothPreferTLS or TLS. With both, the name says which scheme the members' URLs have."}
                        source: {type: object, x-kubernetes-preserve-unknown-fields: true, description: "The mode and the references of the certificates in use, as in spec.tls."}
                        next: {type: object, x-kubernetes-preserve-unknown-fields: true, description: "A source that is trusted already, and signs next."}
                        former: {type: object, x-kubernetes-preserve-unknown-fields: true, description: "A source that signed before, and is still trusted."}
                        pending: {type: object, x-kubernetes-preserve-unknown-fields: true, description: "A source whose certificates are being issued or checked."}
                        previous: {type: object, x-kubernetes-preserve-unknown-fields: true, description: "The stage and the sources that some members may still have."}
                        since: {type: string, description: "When all members had this stage and these sources."}
                        firstSource: {type: string, description: "The source whose Secrets have the names without a suffix."}
                        refusedPlaintext: {type: boolean, description: "True if the port has refused plain text since it last had no TLS."}
                    peer: *tlsPort
                plainClients:
                  description: The clients that connected without TLS in the last five minutes. Present while the cluster has client TLS and accepts plain text too.
                  type: object
                  properties:
                    count: {type: integer, description: "The number of IP addresses. Each member reports up to 256."}
                    addresses: {type: array, items: {type: string}, description: "The first 16 addresses."}
                defaultQuotaBytes:
                  description: |-
                    The quota while spec.etcdOptions names none: a fifth of the volume, at most 2 GiB without storage.maxSize. It grows with the volumes.
                    Absent in clusters that the operator of 0.1 made: their default is 2 GiB.
                  type: integer
                  format: int64
                quota:
                  description: The fullest member's use of the quota. Refreshed once a minute, and at once after a large change.
                  type: object
                  properties:
                    limitBytes: {type: integer, format: int64}
                    usedBytes: {type: integer, format: int64}
                    usedPercent: {type: integer, format: int32}
                    compactedRevision: {type: integer, format: int64, description: "The revision of the last compaction that the quota caused."}
                grownSizeBytes: {type: integer, format: int64, description: "The volume size that the data has asked for under storage.maxSize. The volumes get the larger of this and storage.size."}
                memoryRequestMiB: {type: integer, format: int32, description: "The memory that a new pod requests without spec.resources."}
                memoryRefusal:
                  description: Why a pod could not start with a larger request. No member restarts for memory until the spec changes.
                  type: object
                  properties:
                    message: {type: string}
                    generation: {type: integer, format: int64}
                managedQuotas:
                  description: The quotas that are or were in spec.quotas. The operator changes no others.
                  type: array
                  items:
                    type: object
                    properties:
                      prefix: {type: string}
                      eachChild: {type: boolean}
                      removedFrom: {type: string, description: "The cluster token under which it was removed. If a restore brings it back, it is removed again."}
                podDefaults:
                  description: >-
                    Version of the pod defaults. Version 2 sets default resources, and spreads members over nodes even if a
                    node affinity is set. Version 3 turns etcdOptions.quotaCompaction on.
                  type: integer
                  format: int32
                resilienceDefaults:
                  description: >-
                    Version 1 spreads the members over zones, and turns repair.sickMembers on.
                  type: integer
                  format: int32
                toleratedStorage:
                  description: >-
                    Only in some upgraded clusters (docs/upgrade.md). If their volumes differed from spec.storage at the
                    upgrade, this has that size and class, and no member is replaced until one of them changes.
                  type: string
                volumeSize: {type: string, maxLength: 64, description: "The actual size of the smallest volume, up to the requested size."}
                whenDeleted:
                  description: >-
                    What deleting the cluster now would do to its volumes. It is Delete if any volume would be deleted. After
                    changing spec.storage.retentionPolicy.whenDeleted to Retain, wait until this field says Retain.
                  type: string
                  enum: [Retain, Delete]
                finalBackup:
                  description: Present while spec.finalBackup is set.
                  type: object
                  properties:
                    ready:
                      description: Whether deleting the cluster now would start a backup.
                      type: boolean
                    message: {type: string}
                    schedule: {type: string}
                    options:
                      description: A copy of the schedule's backup settings. It is used if the schedule is deleted first.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                restores:
                  description: >-
                    In-place restores before the one in transition. A new EtcdRestore with one of these names does not restore
                    this cluster again.
                  type: array
                  items:
                    type: object
                    properties:
                      name: {type: string}
                      time: {type: string, format: date-time}
                      requestedSource: {type: string}
                      location: {type: object, x-kubernetes-preserve-unknown-fields: true}
                joining: {type: string, description: "The member that is being added."}
                removing: {type: string, description: "The member that is being removed."}
                replacing:
                  description: The member that is being replaced. Cleared when the new member is a voter.
                  type: object
                  properties:
                    member: {type: string}
                    cause: {type: string, description: "Why the member is replaced. Unless that is StorageChanged, its volume is kept with this value in the label quoin.dev/lost."}
                    message: {type: string}
                    since: {type: string, format: date-time}
                provenTemplate: {type: string, description: Digest of the pod template with which all voters were last healthy.}
                failedTemplate:
                  description: >-
                    The pod template with which a member failed to start. A cluster of one or two members restarts no other
                    member for it. Cleared when the spec asks for another template or that member starts.
                  type: object
                  properties:
                    digest: {type: string}
                    member: {type: string}
                    message: {type: string}
                awaitingApproval:
                  description: The change that has reached one member and waits for spec.updateStrategy.approved.
                  type: string
                hibernation:
                  description: Present from the start of a hibernation until a quorum answers again.
                  type: object
                  properties:
                    phase: {type: string, enum: [BackingUp, Stopping, Hibernated, Waking]}
                    since: {type: string, format: date-time, description: When the phase began.}
                    backup: {type: string, description: The EtcdBackup that is taken before the members stop.}
                    schedule: {type: string, description: The EtcdBackupSchedule that takes it.}
                pair:
                  description: What the storage has shown about this side of a pair.
                  type: object
                  properties:
                    start: {type: string, enum: [New, Restore, Standby], description: "How the present members begin. New follows spec.bootstrap."}
                    heedsPromote: {type: boolean, description: "This standby was seen without standby.promote, so that field is not left over."}
                    yields: {type: boolean, description: "This side has given up writes, and the storage may not show that yet."}
                    lastTurn: {type: integer, format: int64, description: "The highest epoch that the storage had when the data was chosen."}
                    scope: {type: string, description: "The other side and the storage for which lastTurn counts."}
                turn:
                  description: This side's last claim of an epoch in its pair. Only the side with the latest epoch may serve, which prevents a split brain.
                  type: object
                  properties:
                    claim: {type: string, description: "The claim's ID."}
                    number: {type: integer, format: int64, description: "Absent until the storage shows the claim."}
                    scope: {type: string, description: "The other side and the storage for which the number counts."}
                    confirmedAt: {type: string, format: date-time, description: "When the operator last saw the claim succeed."}
                    forcedAt: {type: string, format: date-time, description: "The time of the consent by which the members serve. They claim once the storage answers."}
                handover:
                  description: The last handover that the operator has taken from the spec, or has found on the members.
                  type: object
                  properties:
                    id: {type: string}
                    standby: {type: string}
                    schedule: {type: string, description: "From spec.handover.scheduleRef."}
                    phase:
                      description: Withdrawn and Failed mean that this handover has not closed the cluster.
                      type: string
                      enum: [Preparing, Closed, HandedOver, Reopening, Reopened, Withdrawn, Failed]
                    since: {type: string, format: date-time, description: When the phase began.}
                    revision: {type: integer, format: int64, description: "The cluster's last revision. After a reopening, the one at which it continued."}
                    stored: {type: boolean, description: "The storage has the last entry, so the standby can take over without this cluster."}
                    ifVoided: {type: boolean, description: "Nobody has consented to this reopening, so the cluster stays closed unless the handover is void."}
                    bumped: {type: boolean, description: "Whether the reopening made the revision jump."}
                    reopenedRevision: {type: integer, format: int64, description: "The revision with which the cluster last reopened, after an earlier handover had closed it."}
                    message: {type: string, description: "What the handover waits for, or why it has failed."}
                usedHandovers:
                  description: The IDs of spec.handover, and those of takeOver as takeOver/ID, that have acted. They do not act again.
                  type: array
                  maxItems: 100
                  items: {type: string}
                demotion:
                  description: Present while standby.replaces turns the cluster into a standby. The revisions, history and backup become status.abandoned.
                  type: object
                  properties:
                    phase: {type: string, enum: [Closing, BackingUp, Stopping]}
                    since: {type: string, format: date-time, description: When the phase began.}
                    schedule: {type: string, description: The EtcdBackupSchedule whose archiver has found the successor.}
                    fromRevision: {type: integer, format: int64}
                    toRevision: {type: integer, format: int64}
                    history: {type: string}
                    backup: {type: string}
                handedOverToken:
                  description: The label quoin.dev/cluster-token of the detached volumes whose data a handover has carried over. They are deleted when the cluster next becomes a standby after a completed handover.
                  type: string
                abandoned:
                  description: Writes that only this cluster had when it last became a standby without a completed handover.
                  type: object
                  properties:
                    fromRevision: {type: integer, format: int64}
                    toRevision: {type: integer, format: int64, description: "Absent if the members could not be closed, so that the last revision is unknown."}
                    history: {type: string, description: "The history of the archive that has them, as far as they were archived."}
                    backup: {type: string, description: "The EtcdBackup that has them. Retention does not delete it."}
                    message: {type: string, description: "Where the writes are, and what is unknown."}
                restart:
                  description: The last spec.restart that the operator has taken, and its outcome.
                  type: object
                  properties:
                    requestedAt: {type: string}
                    member: {type: string}
                    phase: {type: string, enum: [Running, Completed, Failed]}
                    message: {type: string}
                    since: {type: string, format: date-time}
                    podUIDs: {type: array, items: {type: string}, description: The pods that the restart replaces.}
                leaderChange:
                  description: The last spec.leaderChange that the operator has taken, and its outcome.
                  type: object
                  properties:
                    requestedAt: {type: string}
                    member: {type: string}
                    phase: {type: string, enum: [Running, Completed, Failed]}
                    message: {type: string}
                    since: {type: string, format: date-time}
                    target: {type: string, description: The member that is to lead.}
                lineage: {type: string, description: "The cluster's first token. Backups record it, and a restore in place keeps it."}
                ancestors:
                  description: The lineages of other clusters whose backups were restored into this one, the newest first. Their backups count as its own.
                  type: array
                  maxItems: 16
                  items: {type: string}
                standby:
                  description: Present until a standby has been promoted.
                  type: object
                  properties:
                    state:
                      description: Starting means that no pod reports. AwaitingConsent means that promote is IfSourceStopped and the archive still grows. AwaitingHandover means that the standby is ready to take over.
                      type: string
                      enum: [Starting, Loading, Following, AwaitingConsent, AwaitingHandover, Promoting, Failing]
                    problem: {type: string}
                    history: {type: string}
                    revision: {type: integer, format: int64}
                    lacks: {type: string, description: "Newer writes that the storage shows, and that a forced promotion would leave behind."}
                    successor: {type: string, description: "The cluster that has taken over from the source, as NAMESPACE/NAME."}
                    replayedTime: {type: string, format: date-time, description: "The standby has every write that was acknowledged before this time."}
                    lagSeconds: {type: number, description: "How far replayedTime is behind what the source should have archived by now."}
                    source:
                      description: Live while the source's archive grows, and Silent once a segment is overdue. Absent while the standby cannot tell.
                      type: string
                      enum: [Live, Silent]
                    growsUntil: {type: string, format: date-time, description: "Until this time the source counts as alive, even if it archives nothing more."}
                    promotionLapsed: {type: boolean, description: "The source went on archiving after the request for a promotion, which now has no effect. To ask again, remove the request, and set it once this field has gone."}
                    provenTime: {type: string, format: date-time, description: "The time of the newest backup whose revision and HashKV the standby has matched."}
                import:
                  description: The progress of spec.bootstrap.import.
                  type: object
                  properties:
                    phase: {type: string, description: "Checking, Following, TakingOver or Completed. Returning during a deletion, and Copying in mode Snapshot."}
                    since: {type: string, format: date-time, description: "When the phase began."}
                    sourceVersion: {type: string}
                    sourceReplicas: {type: integer, description: "The number of old members when the check passed."}
                    selectors:
                      description: The selectors that the Services of spec.serviceAliases had before, for the way back.
                      type: object
                      additionalProperties: {type: object, additionalProperties: {type: string}}
                    comparedRevision: {type: integer, format: int64, description: "The first new member had the old cluster's data at this revision."}
                    backup: {type: string, description: "The EtcdBackup that succeeded before the take-over."}
                    snapshotRevision: {type: integer, format: int64, description: "The revision that mode Snapshot copied."}
                    movedRevision: {type: integer, format: int64, description: "A later revision that the old cluster was seen at. Those writes were not copied."}
                    oldMembers: {type: array, items: {type: string}, description: "The old members that are still in the member list."}
                    action:
                      description: A change to one of your objects that the import waits for. kubectl quoin import makes it for you.
                      type: object
                      properties:
                        command: {type: string, description: "The change as a kubectl command."}
                        scale:
                          type: object
                          properties:
                            statefulSet: {type: string}
                            replicas: {type: integer}
                        select:
                          type: object
                          properties:
                            service: {type: string}
                            selector: {type: object, additionalProperties: {type: string}}
                transition:
                  description: The running restore or quorum recovery, or the last one that ended.
                  type: object
                  required: [kind, request, phase, token, seed, phases]
                  properties:
                    kind: {type: string, enum: [Restore, Recovery]}
                    request: {type: string, description: '<namespace>/<name>/<uid> of an EtcdRestore, bootstrap/<digest>, or an incident.'}
                    usedRestores:
                      description: Digests of the EtcdRestore names that the restored backup has recorded.
                      type: array
                      maxItems: 100
                      items: {type: string}
                    lineages:
                      description: The lineage of the restored backup, then its ancestors.
                      type: array
                      maxItems: 16
                      items: {type: string}
                    phase: &phase
                      type: string
                      enum: [Pending, PreFlight, SafetyBackup, Restoring, Validating, Switching, Growing, Completed, Failed, Rejected]
                    token: {type: string, description: "The new cluster token."}
                    seed: {type: string, description: "The first new member."}
                    clusterID: {type: string}
                    restore: {type: object, x-kubernetes-preserve-unknown-fields: true}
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
                    mark: {type: object, x-kubernetes-preserve-unknown-fields: true, description: "Whose data is restored, and up to where. Set once the seed has its data."}
                    requestedSource: {type: string, description: "The EtcdRestore's spec.source, as JSON."}
                    site: {type: string, description: "The Kubernetes that wrote the backup, if the lookup of a new cluster has found it."}
                    sizes:
                      description: The sizes of the backup, if they were known before the restore.
                      type: object
                      properties:
                        snapshotBytes: {type: integer, format: int64, description: "The uncompressed snapshot."}
                        liveBytes: {type: integer, format: int64, description: "The least that the data takes of a quota."}
                        quotaBytes: {type: integer, format: int64, description: "The quota of the cluster that was backed up."}
                    expected:
                      description: The cluster ID and minimum revision that the restored member must report.
                      type: object
                      properties:
                        revision: {type: integer, format: int64}
                        clusterID: {type: string}
                    survivor: {type: string, description: "The member whose disk a recovery keeps."}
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
                    message: {type: string}
                inheritedRestores:
                  description: Digests of the EtcdRestore names that the data had used before it was restored into this cluster. Those names do not run here.
                  type: array
                  maxItems: 100
                  items: {type: string}
                failedRestores:
                  description: Restores in place that failed or were rejected. Their names do not run on an EtcdCluster that was created again.
                  type: array
                  maxItems: 100
                  items:
                    type: object
                    required: [name, clusterUID, time]
                    properties:
                      name: {type: string}
                      clusterUID: {type: string}
                      time: {type: string, format: date-time}
                progress:
                  description: How far a restore Job or a joining member is.
                  type: object
                  properties:
                    step: {type: string, description: "Such as upload, verify, download or install."}
                    member: {type: string, description: "The member that copies the data."}
                    doneBytes: {type: integer, format: int64}
                    totalBytes: {type: integer, format: int64}
                    doneEntries: {type: integer, format: int64, description: "A replay of the log counts entries instead of bytes."}
                    totalEntries: {type: integer, format: int64}
                    remainingSeconds: {type: integer, format: int64, description: "An estimate for this step, from its rate so far."}
                waitingSince: {type: string, format: date-time, description: "When the operator's present work last advanced. Absent while it has none."}
                problems:
                  description: All that is wrong with the cluster, the worst first.
                  type: array
                  items:
                    type: object
                    required: [reason, severity, message]
                    properties:
                      reason: {type: string}
                      severity: {type: string, description: "Critical, Error or Warning. Only a Warning leaves the cluster Ready."}
                      message: {type: string}
                incident:
                  description: Describes a lost quorum. Cleared when the cluster has a quorum again.
                  type: object
                  required: [id, since, message, members]
                  properties:
                    id: {type: string, description: "The value to put into spec.quorumRecovery.incident."}
                    since: {type: string, format: date-time}
                    message: {type: string, maxLength: 16384}
                    survivor: {type: string, description: The member that recovery would keep.}
                    members:
                      type: array
                      maxItems: 32
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys: [name]
                      items:
                        type: object
                        required: [name, state]
                        properties:
                          name: {type: string}
                          state:
                            description: >-
                              Healthy or Answering: the member answers. Stopped: its volume exists, but no process runs on it.
                              Unreachable: it may still be running. Destroyed: its volume or its data is gone.
                            type: string
                            enum: [Healthy, Answering, Stopped, Unreachable, Destroyed]
                          lastLogTerm: {type: integer, format: int64}
                          lastLogIndex: {type: integer, format: int64}
                          revision: {type: integer, format: int64}
                          logReadAt: {type: string, format: date-time, description: When the position was read. Absent while the member answers.}
                          message: {type: string, maxLength: 4096}
                recoveredIncidents: {type: array, items: {type: string}, description: "Incidents whose consent was used."}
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
                      id: {type: string, description: "Hexadecimal, as etcdctl prints it."}
                      pod: {type: string}
                      leader: {type: boolean}
                      learner: {type: boolean}
                      healthy: {type: boolean}
                      statefulSetHash: {type: string, description: "Hash of the spec that the operator last wrote to the member's StatefulSet."}
                      unhealthySince: {type: string, format: date-time}
                      behindSince:
                        type: string
                        format: date-time
                        description: Set while the member is not healthy, and behind the leader by more than two seconds of writes or 5,000 revisions.
                      sick:
                        description: Set while the member reports that it is sick, or has not answered since it did.
                        type: object
                        properties:
                          cause: {type: string, description: "DiskHung, DiskSlow or ApplyBehind."}
                          since: {type: string, format: date-time}
                      version: {type: string}
                      raftTerm: {type: integer, format: int64}
                      raftIndex: {type: integer, format: int64}
                      dbSizeBytes: {type: integer, format: int64}
                      diskFreeBytes: {type: integer, format: int64}
                      diskSizeBytes: {type: integer, format: int64}
                      lastLogTerm:
                        description: >-
                          Term of the last durable log entry that the member reported. An incident ranks members by this term
                          and lastLogIndex.
                        type: integer
                        format: int64
                      lastLogIndex: {type: integer, format: int64}
                      revision: {type: integer, format: int64}
                      logReadAt: {type: string, format: date-time, description: When the member reported this position.}


---
# Source: quoin/templates/crds.yaml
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


---
# Source: quoin/templates/crds.yaml
# Edit this definition only in crds/, then run `bash manifests/build.sh` to update its copies and its types.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: etcdroles.quoin.dev
  annotations:
    # Helm must keep the definition on uninstall. Deleting it would delete every object of this kind.
    helm.sh/resource-policy: keep
spec:
  group: quoin.dev
  scope: Namespaced
  names:
    kind: EtcdRole
    listKind: EtcdRoleList
    plural: etcdroles
    singular: etcdrole
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.clusterRef.name}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: Reason, type: string, jsonPath: '.status.conditions[0].reason'}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
        - {name: Message, type: string, priority: 1, jsonPath: '.status.conditions[0].message'}
      schema:
        openAPIV3Schema:
          type: object
          description: >-
            A role of an EtcdCluster, with its permissions on keys. If the role exists already, the operator takes it over.
          required: [spec]
          x-kubernetes-validations:
            - rule: "(has(self.spec.name) ? self.spec.name : self.metadata.name) != 'root'"
              message: "choose another name than root: that role is built in"
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              type: object
              required: [clusterRef]
              x-kubernetes-validations:
                - rule: self.clusterRef == oldSelf.clusterRef
                  message: "create a new EtcdRole instead: clusterRef cannot change"
                - rule: has(self.name) == has(oldSelf.name) && (!has(self.name) || self.name == oldSelf.name)
                  message: "create a new EtcdRole instead: etcd cannot rename a role"
              properties:
                clusterRef:
                  description: The EtcdCluster in this namespace.
                  type: object
                  required: [name]
                  properties:
                    name: {type: string, minLength: 1, maxLength: 40, pattern: '^[a-z0-9][-a-z0-9.]*$'}
                name:
                  description: The role's name in the cluster. The default is metadata.name.
                  type: string
                  minLength: 1
                  maxLength: 253
                  pattern: '^[^\x00-\x1f\x7f]+$'
                permissions:
                  description: All permissions of the role. The operator revokes any others.
                  type: array
                  maxItems: 128
                  items:
                    type: object
                    required: [access]
                    x-kubernetes-validations:
                      - rule: "[has(self.key), has(self.prefix), has(self.range)].exists_one(given, given)"
                        message: "give each permission exactly one of key, prefix and range"
                    properties:
                      access: {type: string, enum: [Read, Write, ReadWrite], description: "Read also allows watches. Write also allows deletes."}
                      key: {type: string, minLength: 1, maxLength: 1024, description: "One key."}
                      prefix: {type: string, maxLength: 1024, description: "All keys that start with this text. The empty prefix covers all keys."}
                      range:
                        description: The keys from one key up to another, in the order of their bytes.
                        type: object
                        required: [from]
                        x-kubernetes-validations:
                          - rule: "!has(self.to) || self.from < self.to"
                            message: "set range.to to a key after range.from, or omit it for a range without an end"
                        properties:
                          from: {type: string, minLength: 1, maxLength: 1024, description: "The first key."}
                          to: {type: string, minLength: 1, maxLength: 1024, description: "The first key after the range. If omitted, the range has no end."}
                deletionPolicy:
                  description: Whether deleting this object deletes the role in the cluster. The default is Delete.
                  type: string
                  enum: [Delete, Retain]
            status:
              type: object
              # Without this default, kstatus reports a new object as current before the operator has seen it.
              default: {observedGeneration: -1}
              properties:
                observedGeneration: {type: integer, format: int64}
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


---
# Source: quoin/templates/crds.yaml
# Edit this definition only in crds/, then run `bash manifests/build.sh` to update its copies and its types.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: etcdusers.quoin.dev
  annotations:
    # Helm must keep the definition on uninstall. Deleting it would delete every object of this kind.
    helm.sh/resource-policy: keep
spec:
  group: quoin.dev
  scope: Namespaced
  names:
    kind: EtcdUser
    listKind: EtcdUserList
    plural: etcdusers
    singular: etcduser
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.clusterRef.name}
        - {name: Roles, type: string, jsonPath: .spec.roles}
        - {name: Secret, type: string, jsonPath: .status.secretName}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: Reason, type: string, jsonPath: '.status.conditions[0].reason'}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
        - {name: Message, type: string, priority: 1, jsonPath: '.status.conditions[0].message'}
      schema:
        openAPIV3Schema:
          type: object
          description: >-
            A user of an EtcdCluster, and a Secret with which an application connects as that user. If the user exists
            already, the operator takes it over.
          required: [spec]
          x-kubernetes-validations:
            - rule: "(has(self.spec.name) ? self.spec.name : self.metadata.name) != 'root'"
              message: "choose another name than root: the operator uses that user. To give a user all rights, put root into spec.roles"
            - rule: self.metadata.name.size() <= 64
              message: "shorten metadata.name to at most 64 characters: a certificate's common name cannot be longer"
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              type: object
              required: [clusterRef]
              x-kubernetes-validations:
                - rule: self.clusterRef == oldSelf.clusterRef
                  message: "create a new EtcdUser instead: clusterRef cannot change"
                - rule: has(self.name) == has(oldSelf.name) && (!has(self.name) || self.name == oldSelf.name)
                  message: "create a new EtcdUser instead: etcd cannot rename a user"
                - rule: has(self.secretName) == has(oldSelf.secretName) && (!has(self.secretName) || self.secretName == oldSelf.secretName)
                  message: "create a new EtcdUser instead: secretName cannot change, because the old Secret would stay valid"
                - rule: (self.authentication.type == 'Password') == (oldSelf.authentication.type == 'Password')
                  message: "create a new EtcdUser instead: etcd cannot add a password to a user or remove it"
              properties:
                clusterRef:
                  description: The EtcdCluster in this namespace.
                  type: object
                  required: [name]
                  properties:
                    name: {type: string, minLength: 1, maxLength: 40, pattern: '^[a-z0-9][-a-z0-9.]*$'}
                name:
                  description: The user's name in the cluster, and the common name of its certificate. The default is metadata.name.
                  type: string
                  minLength: 1
                  maxLength: 64
                  pattern: '^[^\x00-\x1f\x7f]+$'
                authentication:
                  description: How the user proves its identity.
                  type: object
                  default: {}
                  x-kubernetes-validations:
                    - rule: "!has(self.passwordSecretRef) || self.type == 'Password'"
                      message: "set authentication.type to Password, or remove passwordSecretRef"
                  properties:
                    type:
                      description: >-
                        With Certificate, the cluster's issuer signs a certificate for the user. With ExternalCertificate, the
                        application has its own certificate with the user's name. With Password, the user logs in with a password.
                      type: string
                      enum: [Certificate, ExternalCertificate, Password]
                      default: Certificate
                    passwordSecretRef:
                      description: A Secret in this namespace with the password, of at most 72 bytes. If omitted, the operator generates a password.
                      type: object
                      required: [name]
                      properties:
                        name: {type: string, minLength: 1, maxLength: 253, pattern: '^[a-z0-9][-a-z0-9.]*$'}
                        key: {type: string, minLength: 1, maxLength: 253, description: "The default is password."}
                roles:
                  description: The names of all its roles in the cluster. The operator revokes any others. The role root is built in.
                  type: array
                  maxItems: 64
                  x-kubernetes-list-type: set
                  items: {type: string, minLength: 1, maxLength: 253}
                secretName:
                  description: The Secret that the operator writes for applications. The default is `<metadata.name>-credentials`.
                  type: string
                  minLength: 1
                  maxLength: 200
                  pattern: '^[a-z0-9][-a-z0-9.]*$'
                secretTemplate:
                  description: Labels and annotations for the user's Secret, for example to have it copied to other namespaces.
                  type: object
                  properties:
                    labels:
                      type: object
                      maxProperties: 32
                      additionalProperties: {type: string, maxLength: 63, pattern: '^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$'}
                      x-kubernetes-validations:
                        - rule: "!self.exists(k, k.startsWith('quoin.dev/') || k in ['app.kubernetes.io/name', 'app.kubernetes.io/instance', 'app.kubernetes.io/managed-by'])"
                          message: "choose labels outside quoin.dev/, and other than app.kubernetes.io/name, instance and managed-by: the operator sets those"
                        - rule: self.all(k, k.size() <= 317 && !format.qualifiedName().validate(k).hasValue())
                          message: "write each key as Kubernetes requires, such as example.com/name"
                    annotations:
                      type: object
                      maxProperties: 32
                      additionalProperties: {type: string, maxLength: 4096}
                      x-kubernetes-validations:
                        - rule: "!self.exists(k, k.startsWith('quoin.dev/'))"
                          message: "choose annotations outside quoin.dev/: the operator sets those"
                        - rule: self.all(k, k.size() <= 317 && !format.qualifiedName().validate(k).hasValue())
                          message: "write each key as Kubernetes requires, such as example.com/name"
                deletionPolicy:
                  description: Whether deleting this object deletes the user in the cluster. The default is Delete.
                  type: string
                  enum: [Delete, Retain]
            status:
              type: object
              # Without this default, kstatus reports a new object as current before the operator has seen it.
              default: {observedGeneration: -1}
              properties:
                observedGeneration: {type: integer, format: int64}
                secretName: {type: string, description: "The Secret to mount. It is set once the Secret exists."}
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


---
# Source: quoin/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: quoin-operator
  labels:
    app.kubernetes.io/name: quoin-operator
    app.kubernetes.io/instance: quoin
    app.kubernetes.io/version: "0.17.0"
rules:
  # The operator's permissions. templates/rbac.yaml puts them into a ClusterRole, or into a Role in each
  # watched namespace. Run `bash manifests/build.sh` after a change. Secrets are read by
  # name and never listed or deleted. No rule gives access to pods/exec. Only the ClusterRole also lists nodes
  # and gets PersistentVolumes.
  - apiGroups: [quoin.dev]
    resources: [etcdclusters] # a restore of mode NewCluster makes one; patch sets the finalizers of a final backup and an import
    verbs: [get, list, watch, create, patch]
  - apiGroups: [quoin.dev]
    resources: [etcdbackups] # created for schedules and in-place restores; old ones are deleted
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [quoin.dev]
    resources: [etcdbackupschedules]
    verbs: [get, list, watch]
  - apiGroups: [quoin.dev]
    resources: [etcdrestores] # an annotation keeps the outcome, so that a copy does not run again
    verbs: [get, list, watch, patch]
  - apiGroups: [quoin.dev]
    resources: [etcdclusters/status, etcdbackups/status, etcdbackupschedules/status, etcdrestores/status]
    verbs: [update]
  - apiGroups: [quoin.dev]
    resources: [etcdusers, etcdroles]
    verbs: [get, list, watch]
  - apiGroups: [quoin.dev]
    resources: [etcdusers/status, etcdusers/finalizers, etcdroles/status]
    verbs: [update]
  # Owner references with blockOwnerDeletion need it.
  - apiGroups: [quoin.dev]
    resources: [etcdclusters/finalizers, etcdbackups/finalizers, etcdbackupschedules/finalizers, etcdrestores/finalizers]
    verbs: [update]
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [apps]
    resources: [deployments] # the archivers of spec.continuous; nothing else needs this right
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [batch]
    resources: [cronjobs] # that of spec.reverify is deleted with the field
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [""]
    resources: [services] # those of spec.memberServices are deleted when the cluster shrinks
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [""]
    resources: [secrets] # the clusters' certificates, and Secrets that a spec names
    verbs: [get, create, update]
  - apiGroups: [cert-manager.io]
    resources: [certificates] # where spec.tls names an issuer
    verbs: [get, create, patch]
  - apiGroups: [""]
    resources: [pods] # an annotation on its pod promotes a standby, and a label serves spec.serviceAliases
    verbs: [get, list, watch, patch, delete]
  - apiGroups: [""]
    resources: [pods/log] # a Job's log has its progress, a standby's state, and the whole of a report that Kubernetes has cut
    verbs: [get]
  - apiGroups: [""]
    resources: [pods/resize] # without this right, members restart for a larger memory request
    verbs: [patch]
  - apiGroups: [""]
    resources: [resourcequotas, limitranges] # without this right, the operator cannot tell beforehand whether more memory fits
    verbs: [list]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies] # an import begins only if its members are protected as the old ones are
    verbs: [list]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, list, watch, create, patch]
  - apiGroups: [events.k8s.io]
    resources: [events] # listed to find out why a pod does not start
    verbs: [create, list]
  # One Lease in each served namespace keeps a second operator out. Kubernetes cannot limit create to a name.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [quoin-namespace-claim]
    verbs: [get, update]
  # These two are optional, and a Role cannot grant them. Nodes show the members' zones.
  # Both together show that the node of a local volume was deleted.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [list]
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get]

---
# Source: quoin/templates/rbac.yaml
# What users may do with Quoin's resources, added to the built-in roles.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: quoin-operator-edit
  labels:
    app.kubernetes.io/name: quoin-operator
    app.kubernetes.io/instance: quoin
    app.kubernetes.io/version: "0.17.0"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
rules:
  - apiGroups: [quoin.dev]
    resources: [etcdclusters, etcdclusters/scale, etcdbackups, etcdbackupschedules, etcdrestores, etcdusers, etcdroles]
    verbs: [get, list, watch, create, update, patch, delete]

---
# Source: quoin/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: quoin-operator-view
  labels:
    app.kubernetes.io/name: quoin-operator
    app.kubernetes.io/instance: quoin
    app.kubernetes.io/version: "0.17.0"
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [quoin.dev]
    resources: [etcdclusters, etcdbackups, etcdbackupschedules, etcdrestores, etcdusers, etcdroles]
    verbs: [get, list, watch]

---
# Source: quoin/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: quoin-operator
  labels:
    app.kubernetes.io/name: quoin-operator
    app.kubernetes.io/instance: quoin
    app.kubernetes.io/version: "0.17.0"
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: quoin-operator}
subjects:
  - {kind: ServiceAccount, name: quoin-operator, namespace: quoin-system}

---
# Source: quoin/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: quoin-operator-leader
  namespace: quoin-system
  labels:
    app.kubernetes.io/name: quoin-operator
    app.kubernetes.io/instance: quoin
    app.kubernetes.io/version: "0.17.0"
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [quoin-operator]
    verbs: [get, update]

---
# Source: quoin/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: quoin-operator-leader
  namespace: quoin-system
  labels:
    app.kubernetes.io/name: quoin-operator
    app.kubernetes.io/instance: quoin
    app.kubernetes.io/version: "0.17.0"
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: quoin-operator-leader}
subjects:
  - {kind: ServiceAccount, name: quoin-operator, namespace: quoin-system}

---
# Source: quoin/templates/monitoring.yaml
apiVersion: v1
kind: Service
metadata:
  name: quoin-operator-metrics
  namespace: quoin-system
  labels:
    app.kubernetes.io/name: quoin-operator
    app.kubernetes.io/instance: quoin
    app.kubernetes.io/version: "0.17.0"
spec:
  selector:
    app.kubernetes.io/name: quoin-operator
    app.kubernetes.io/instance: quoin
  ports:
    - {name: metrics, port: 8080, targetPort: metrics}

---
# Source: quoin/templates/deployment.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: quoin-operator
  namespace: quoin-system
  labels:
    app.kubernetes.io/name: quoin-operator
    app.kubernetes.io/instance: quoin
    app.kubernetes.io/version: "0.17.0"
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: quoin-operator
      app.kubernetes.io/instance: quoin
  template:
    metadata:
      labels:
        app.kubernetes.io/name: quoin-operator
        app.kubernetes.io/instance: quoin
    spec:
      serviceAccountName: quoin-operator
      terminationGracePeriodSeconds: 15
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: quoin-operator
              app.kubernetes.io/instance: quoin
      containers:
        - name: operator
          image: quoin:dev
          imagePullPolicy: IfNotPresent
          args:
            - operator
            - --leader-elect
            - --leader-election-name=quoin-operator
            - --metrics-bind-address=:8080
            - --health-probe-bind-address=:8081
            - --server-image=quoin:dev
            - --default-tls=Operator
            - --untrusted-namespaces=true
            - --workers=4
            - --log-level=info
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.namespace}}
          ports:
            - {name: metrics, containerPort: 8080}
            - {name: health, containerPort: 8081}
          livenessProbe:
            httpGet: {path: /healthz, port: health}
            periodSeconds: 20
            timeoutSeconds: 5
            failureThreshold: 3
          readinessProbe:
            httpGet: {path: /readyz, port: health}
            periodSeconds: 2
            timeoutSeconds: 3
          resources:
            limits:
              memory: 384Mi
            requests:
              cpu: 200m
              memory: 96Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}

---
# Source: quoin/templates/policies.yaml
# Admission policies for spec.deletionProtection, spec.finalBackup and the import of an EtcdCluster.
# The chart installs them with the definitions. Like those, they stay after `helm uninstall`.
# matchConstraints repeats the API server's defaults. Without them, a server-side apply by a second tool conflicts.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: cluster-deletion.quoin.dev
  annotations: {helm.sh/resource-policy: keep}
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - {apiGroups: [quoin.dev], apiVersions: ["*"], operations: [DELETE], resources: [etcdclusters], scope: "*"}
  variables:
    # A namespace that is being deleted loses its volumes anyway. A refusal would only block it.
    - name: isTooLate
      expression: has(oldObject.metadata.deletionTimestamp) || namespaceObject.status.phase == 'Terminating'
  validations:
    - expression: variables.isTooLate || !oldObject.spec.?deletionProtection.orValue(false)
      reason: Forbidden
      messageExpression: >-
        'set spec.deletionProtection to false first: EtcdCluster ' + oldObject.metadata.name + ' is protected from deletion'
    - expression: >-
        variables.isTooLate || !has(oldObject.spec.finalBackup) ||
        dyn(request.options).?propagationPolicy.orValue('') != 'Foreground'
      reason: Forbidden
      messageExpression: >-
        'delete EtcdCluster ' + oldObject.metadata.name + ' in the background (--cascade=background), or remove ' +
        'spec.finalBackup: a foreground deletion stops the members before the final backup'
    - expression: >-
        variables.isTooLate || !('quoin.dev/import' in oldObject.metadata.?finalizers.orValue([])) ||
        dyn(request.options).?propagationPolicy.orValue('') != 'Foreground'
      reason: Forbidden
      messageExpression: >-
        'delete EtcdCluster ' + oldObject.metadata.name + ' in the background (--cascade=background): ' +
        'a foreground deletion stops its members before they have left the old cluster'

---
# Source: quoin/templates/policies.yaml
# The next two policies run once for each EtcdCluster in the namespace that is to be deleted.
# They ignore failures, so that namespaces can be deleted while the definition is not installed.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: namespace-deletion.quoin.dev
  annotations: {helm.sh/resource-policy: keep}
spec:
  failurePolicy: Ignore
  paramKind: {apiVersion: quoin.dev/v1alpha1, kind: EtcdCluster}
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [DELETE], resources: [namespaces], scope: "*"}
  validations:
    - expression: >-
        has(oldObject.metadata.deletionTimestamp) || has(params.metadata.deletionTimestamp) ||
        !params.spec.?deletionProtection.orValue(false)
      reason: Forbidden
      messageExpression: >-
        'set spec.deletionProtection to false first: EtcdCluster ' + params.metadata.name + ' in this namespace is protected from deletion'

---
# Source: quoin/templates/policies.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: namespace-final-backup.quoin.dev
  annotations: {helm.sh/resource-policy: keep}
spec:
  failurePolicy: Ignore
  paramKind: {apiVersion: quoin.dev/v1alpha1, kind: EtcdCluster}
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [DELETE], resources: [namespaces], scope: "*"}
  validations:
    - expression: has(oldObject.metadata.deletionTimestamp) || !has(params.spec.finalBackup)
      messageExpression: >-
        'EtcdCluster ' + params.metadata.name + ' gets no final backup: no Job can start in a namespace that is being deleted'

---
# Source: quoin/templates/policies.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: cluster-deletion.quoin.dev
  annotations: {helm.sh/resource-policy: keep}
spec:
  policyName: cluster-deletion.quoin.dev
  validationActions: [Deny]

---
# Source: quoin/templates/policies.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: namespace-deletion.quoin.dev
  annotations: {helm.sh/resource-policy: keep}
spec:
  policyName: namespace-deletion.quoin.dev
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  validationActions: [Deny]

---
# Source: quoin/templates/policies.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: namespace-final-backup.quoin.dev
  annotations: {helm.sh/resource-policy: keep}
spec:
  policyName: namespace-final-backup.quoin.dev
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  validationActions: [Warn]
