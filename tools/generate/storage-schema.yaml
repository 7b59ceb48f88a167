# The schema of each kind of storage. `npm run generate` writes it into the definitions in crds/.
kinds:
  pvc:
    description: "A volume."
    type: object
    required: [claimName]
    properties:
      claimName:
        description: A PersistentVolumeClaim in this namespace. If this volume is lost, its backups are lost too.
        type: string
        minLength: 1
        maxLength: 253
      subPath: &path
        description: "The folder of the backups."
        type: string
        maxLength: 512
        x-kubernetes-validations:
          - rule: "!self.startsWith('/') && !self.endsWith('/') && !self.contains('//')"
            message: "write a folder without '/' at its ends and without '//', such as backups/production"
          - rule: "!self.split('/').exists(p, p == '.' || p == '..')"
            message: "name the folder itself: '.' and '..' could lead to another one"
  s3:
    description: "A bucket of S3 or a compatible server."
    type: object
    required: [bucket]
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
            message: "write the bucket's name alone; a folder in it goes into prefix"
      prefix: *path
      region: {type: string, maxLength: 64}
      forcePathStyle:
        description: Puts the bucket into the URL's path instead of its host name. The default is true if endpoint is set.
        type: boolean
      credentialsSecretRef:
        description: >-
          A Secret with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and optionally AWS_SESSION_TOKEN. Without
          it, the identity of job.serviceAccountName is used.
        type: object
        required: [name]
        properties:
          name: {type: string, minLength: 1, maxLength: 253}
      kmsKeyID: &kms
        description: The id, alias or ARN of the KMS key with which the server encrypts every object.
        type: string
        maxLength: 2048
      storageClass: &class
        description: The storage class of snapshots, such as STANDARD_IA. Manifests and claims keep the bucket's default.
        type: string
        maxLength: 64
      caSecretRef: &ca
        description: A Secret whose key ca.crt holds the CAs that verify the endpoint's certificate.
        type: object
        required: [name]
        properties:
          name: {type: string, minLength: 1, maxLength: 253}
  gcs:
    description: A bucket of Google Cloud Storage.
    type: object
    required: [bucket]
    properties:
      bucket: {type: string, minLength: 3, maxLength: 222, pattern: '^[a-z0-9][a-z0-9._-]+$'}
      prefix: *path
      endpoint:
        description: URL of a private or regional endpoint. The default is https://storage.googleapis.com.
        type: string
        maxLength: 512
        pattern: '^https?://[^/@?#]+/?$'
      gkeEnvironment:
        description: >-
          Uses the identity of job.serviceAccountName, from GKE's metadata server. Grant that ServiceAccount
          access to the bucket, or give it the annotation iam.gke.io/gcp-service-account.
        type: boolean
      credentialsSecretRef:
        description: A Secret whose key GOOGLE_CREDENTIALS holds a service account's JSON key. It is not used with gkeEnvironment.
        type: object
        required: [name]
        properties:
          name: {type: string, minLength: 1, maxLength: 253}
      caSecretRef: *ca
  azure:
    description: A container of Azure Blob Storage.
    type: object
    required: [storageAccount, container]
    properties:
      storageAccount: {type: string, maxLength: 24, pattern: '^[a-z0-9]{3,}$'}
      container: {type: string, minLength: 3, maxLength: 63, pattern: '^[a-z0-9]+(-[a-z0-9]+)*$'}
      prefix: *path
      endpoint:
        description: URL of the account, without the container. The default is https://ACCOUNT.blob.core.windows.net.
        type: string
        maxLength: 512
        pattern: '^https?://[^/@?#]+(/[^@?#]*)?$'
      inheritFromAzureAD:
        description: >-
          Uses the workload identity of job.serviceAccountName. That ServiceAccount needs the annotation
          azure.workload.identity/client-id, and job.labels needs azure.workload.identity/use with the value "true".
        type: boolean
      credentialsSecretRef:
        description: >-
          A Secret with AZURE_STORAGE_KEY, or with AZURE_STORAGE_SAS_TOKEN, or with a service principal's
          AZURE_TENANT_ID, AZURE_CLIENT_ID and AZURE_CLIENT_SECRET.
        type: object
        required: [name]
        properties:
          name: {type: string, minLength: 1, maxLength: 253}
      caSecretRef: *ca

# Restores were released with these looser schemas, and their stored objects must stay valid.
# A kind that is not listed here has the same schema everywhere.
inRestores:
  pvc:
    description: "A volume."
    type: object
    required: [claimName]
    properties:
      claimName: {type: string, minLength: 1, maxLength: 253}
      subPath: {type: string, maxLength: 1024, pattern: '^[^/].*$', description: "The folder of the backups."}
  s3:
    description: "A bucket of S3 or a compatible server."
    type: object
    required: [bucket]
    properties:
      endpoint: {type: string, maxLength: 512, pattern: '^https?://[^/@]+', description: "URL of an S3-compatible server. The default is AWS."}
      bucket: {type: string, minLength: 1, maxLength: 255}
      prefix: {type: string, maxLength: 512, description: "The folder of the backups."}
      region: {type: string, maxLength: 64}
      forcePathStyle: {type: boolean, description: "Puts the bucket into the URL's path instead of its host name."}
      credentialsSecretRef: &ref
        type: object
        required: [name]
        properties:
          name: {type: string, minLength: 1, maxLength: 253}
      kmsKeyID: *kms
      storageClass: *class
      caSecretRef: *ref
