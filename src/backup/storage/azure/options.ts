/** The settings of a storage in a container of Azure Blob Storage. */

/** In a resource. The Secrets are in its namespace. */
export interface AzureFields {
  readonly storageAccount: string;
  readonly container: string;
  readonly prefix?: string;
  /** URL of the account; absent: https://ACCOUNT.blob.core.windows.net. */
  readonly endpoint?: string;
  /** Use the pod's workload identity. */
  readonly inheritFromAzureAD?: boolean;
  /** Key AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN, or the keys of a service principal. */
  readonly credentialsSecretRef?: { readonly name: string };
  /** Key ca.crt. */
  readonly caSecretRef?: { readonly name: string };
}

/** In the Job. Credentials come from the environment. */
export interface AzureOptions {
  readonly kind: "azure";
  readonly storageAccount: string;
  readonly container: string;
  /** Prepended to every key. It has no leading or trailing slash. */
  readonly prefix?: string;
  readonly endpoint?: string;
  readonly inheritFromAzureAD?: boolean;
  /** PEM file of the CAs to trust for the endpoint. */
  readonly caFile?: string;
}
