/** The settings of a storage in a bucket of Google Cloud Storage. */

/** In a resource. The Secrets are in its namespace. */
export interface GcsFields {
  readonly bucket: string;
  readonly prefix?: string;
  /** URL of the JSON API's server; absent: https://storage.googleapis.com. */
  readonly endpoint?: string;
  /** Use the pod's identity, which GKE's metadata server gives. */
  readonly gkeEnvironment?: boolean;
  /** Key GOOGLE_CREDENTIALS. */
  readonly credentialsSecretRef?: { readonly name: string };
  /** Key ca.crt. */
  readonly caSecretRef?: { readonly name: string };
}

/** In the Job. Credentials come from the environment. */
export interface GcsOptions {
  readonly kind: "gcs";
  readonly bucket: string;
  /** Prepended to every key. It has no leading or trailing slash. */
  readonly prefix?: string;
  readonly endpoint?: string;
  readonly gkeEnvironment?: boolean;
  /** PEM file of the CAs to trust for the endpoint. */
  readonly caFile?: string;
}
