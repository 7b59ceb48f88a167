# The schema of each kind of storage. `npm run generate` writes it into the definitions in crds/.
kinds:
  pvc:
    type: object
    required: [claimName]
    properties:
      claimName:
        description: A PersistentVolumeClaim in this namespace. If this volume is lost, its backups are lost too.
        type: string
        minLength: 1
        maxLength: 253
      subPath: &path
        type: string
        maxLength: 512
        x-kubernetes-validations:
          - rule: "!self.startsWith('/') && !self.endsWith('/') && !self.contains('//')"
            message: "write a folder without '/' at its ends and without '//', such as backups/production"
          - rule: "!self.split('/').exists(p, p == '.' || p == '..')"
            message: "name the folder itself: '.' and '..' could lead to another one"
  s3:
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
      caSecretRef:
        description: A Secret whose key ca.crt holds the CAs that verify the endpoint's certificate.
        type: object
        required: [name]
        properties:
          name: {type: string, minLength: 1, maxLength: 253}

# Restores were released with these looser schemas, and their stored objects must stay valid.
# A kind that is not listed here has the same schema everywhere.
inRestores:
  pvc:
    type: object
    required: [claimName]
    properties:
      claimName: {type: string, minLength: 1, maxLength: 253}
      subPath: {type: string, maxLength: 1024, pattern: '^[^/].*$'}
  s3:
    type: object
    required: [bucket]
    properties:
      endpoint: {type: string, maxLength: 512, pattern: '^https?://[^/@]+', description: "URL of an S3-compatible server. The default is AWS."}
      bucket: {type: string, minLength: 1, maxLength: 255}
      prefix: {type: string, maxLength: 512}
      region: {type: string, maxLength: 64}
      forcePathStyle: {type: boolean}
      credentialsSecretRef: &ref
        type: object
        required: [name]
        properties:
          name: {type: string, minLength: 1, maxLength: 253}
      caSecretRef: *ref
