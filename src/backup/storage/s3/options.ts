/** The settings of a storage in an S3 bucket. */

/** In a resource. The Secrets are in its namespace. */
export interface S3Fields {
  /** URL of an S3-compatible server; absent: AWS. */
  readonly endpoint?: string;
  readonly bucket: string;
  readonly prefix?: string;
  readonly region?: string;
  readonly forcePathStyle?: boolean;
  /** Keys AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and maybe AWS_SESSION_TOKEN; absent: the ServiceAccount's identity. */
  readonly credentialsSecretRef?: { readonly name: string };
  /** Key ca.crt. */
  readonly caSecretRef?: { readonly name: string };
  /** The id, alias or ARN of the KMS key with which the server encrypts every object. */
  readonly kmsKeyID?: string;
  /**
   * The storage class of snapshots. Manifests and other small records keep the bucket's default.
   */
  readonly storageClass?: string;
}

/** In the Job. Credentials come from the environment. */
export interface S3Options {
  readonly kind: "s3";
  readonly bucket: string;
  /** Prepended to every key. It has no leading or trailing slash. */
  readonly prefix?: string;
  /** URL of an S3-compatible server; absent: AWS. */
  readonly endpoint?: string;
  /** Default us-east-1, which servers that have no regions expect. */
  readonly region?: string;
  /** Bucket in the path and not in the host's name. Default: whenever there is an endpoint. */
  readonly forcePathStyle?: boolean;
  /** PEM file of the CAs to trust for the endpoint. */
  readonly caFile?: string;
  /** The id, alias or ARN of the KMS key with which the server encrypts every object. */
  readonly kmsKeyID?: string;
  /**
   * The storage class of snapshots. Manifests and other small records keep the bucket's default.
   */
  readonly storageClass?: string;
}

/** The options, completed from AWS's variables and files. It holds secrets. */
export interface S3Settings extends S3Options {
  /** Where the SDK looks for credentials if there are no keys. Default "default". */
  readonly profile?: string;
  readonly keys?: {
    readonly accessKeyId: string;
    readonly secretAccessKey: string;
    readonly sessionToken?: string;
  };
}
