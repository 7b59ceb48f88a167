/** The fields of a kubeconfig, and the flags of kubectl that override them. */

/** The kubeconfig cannot be used. The message is one line, and has no credential. */
export class KubeconfigError extends Error {
  override readonly name = "KubeconfigError";
}

export interface ClusterEntry {
  readonly server?: string | undefined;
  readonly "certificate-authority"?: string | undefined;
  readonly "certificate-authority-data"?: string | undefined;
  readonly "insecure-skip-tls-verify"?: boolean | undefined;
  readonly "tls-server-name"?: string | undefined;
  readonly "proxy-url"?: string | undefined;
  readonly extensions?: readonly { readonly name: string; readonly extension: unknown }[];
}

/** The field `exec` of a user. */
export interface LoginProgram {
  readonly apiVersion: string;
  readonly command: string;
  readonly args?: readonly string[] | null;
  readonly env?: readonly { readonly name: string; readonly value: string }[] | null;
  readonly interactiveMode?: "Never" | "IfAvailable" | "Always";
  readonly provideClusterInfo?: boolean;
  readonly installHint?: string;
}

export interface UserEntry {
  readonly token?: string | undefined;
  readonly tokenFile?: string | undefined;
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  readonly "client-certificate"?: string | undefined;
  readonly "client-certificate-data"?: string | undefined;
  readonly "client-key"?: string | undefined;
  readonly "client-key-data"?: string | undefined;
  readonly exec?: LoginProgram | null;
  readonly "auth-provider"?: { readonly config?: { readonly "id-token"?: string } } | undefined;
  readonly as?: string | undefined;
  readonly "as-uid"?: string | undefined;
  readonly "as-groups"?: readonly string[] | undefined;
  readonly "as-user-extra"?: Readonly<Record<string, readonly string[]>> | undefined;
}

interface ContextEntry {
  readonly cluster?: string;
  readonly user?: string;
  readonly namespace?: string;
}

export interface KubeconfigContent {
  readonly "current-context"?: string;
  readonly contexts?: readonly { readonly name: string; readonly context?: ContextEntry }[] | null;
  readonly clusters?: readonly { readonly name: string; readonly cluster?: ClusterEntry }[] | null;
  readonly users?: readonly { readonly name: string; readonly user?: UserEntry }[] | null;
}

/** As in kubectl, an empty value counts as absent. */
export interface KubeFlags {
  readonly context?: string | undefined;
  readonly cluster?: string;
  readonly user?: string;
  readonly server?: string;
  readonly "certificate-authority"?: string;
  readonly "insecure-skip-tls-verify"?: boolean;
  readonly "tls-server-name"?: string;
  readonly "proxy-url"?: string;
  readonly token?: string;
  readonly "client-certificate"?: string;
  readonly "client-key"?: string;
  readonly as?: string;
  readonly "as-uid"?: string;
  readonly "as-group"?: readonly string[];
}
