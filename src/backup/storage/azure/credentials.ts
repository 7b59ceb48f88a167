/**
 * Chooses Azure's credentials. The library's own search is not used, because it probes for a
 * metadata server.
 */

import type { Agent } from "node:http";
import type { TokenCredential } from "@azure/identity";
import { StorageSharedKeyCredential } from "@azure/storage-blob";
import { slipIn } from "../../../lib/text/typing-slips.ts";
import { invalidFlags, type Variables } from "../kind.ts";
import { byPlace } from "../place.ts";
import type { AzureOptions } from "./options.ts";

export interface AzureAccess {
  readonly key?: StorageSharedKeyCredential;
  /** A shared access signature, with its question mark. */
  readonly query?: string;
  readonly tokens?: TokenCredential;
}

/**
 * The libraries hand `agent` on to their pipelines, although their types do not list it. The agent
 * overrides `proxyOptions`. Without those they would parse HTTPS_PROXY, and fail if it has no scheme.
 */
export const agentOptions = (agent: Agent) => ({
  agent,
  proxyOptions: { host: "http://127.0.0.1", port: 0 },
});

/** Throws BackupError InvalidConfig. No message quotes the credentials. */
export async function azureAccess(
  options: AzureOptions,
  env: Variables,
  agentFor: (url: URL) => Agent,
): Promise<AzureAccess> {
  // A Secret that was made from a file usually ends in a newline.
  const variable = (name: string): string | undefined => env[`AZURE_${name}`]?.trim() || undefined;
  const key = variable("STORAGE_KEY");
  const signature = variable("STORAGE_SAS_TOKEN");
  const usesWorkloadIdentity = options.inheritFromAzureAD === true;
  if (!usesWorkloadIdentity && key) {
    // The decoder of base64 skips quotes, so a value works if it has a key at all.
    const slip = /[A-Za-z\d+/]{20}/.test(key) ? undefined : slipIn(key);
    if (slip) throw invalidFlags(`AZURE_STORAGE_KEY ${slip}`);
    return { key: new StorageSharedKeyCredential(options.storageAccount, key) };
  }
  if (!usesWorkloadIdentity && signature) {
    const slip = signature.includes("&amp;") ? "has &amp; in place of &" : slipIn(signature);
    if (slip) throw invalidFlags(`AZURE_STORAGE_SAS_TOKEN ${slip}`);
    return { query: signature.replace(/^\??/, "?") };
  }

  const tenantId = variable("TENANT_ID");
  const clientId = variable("CLIENT_ID");
  const secretOrTokenFile = variable(
    usesWorkloadIdentity ? "FEDERATED_TOKEN_FILE" : "CLIENT_SECRET",
  );
  if (!tenantId || !clientId || !secretOrTokenFile)
    throw invalidFlags(byPlace(usesWorkloadIdentity ? noIdentity : noSecret, env));
  if (options.endpoint?.startsWith("http:")) {
    throw invalidFlags(`A token cannot be sent to ${options.endpoint}; use https`);
  }
  const authorityHost = variable("AUTHORITY_HOST") ?? "https://login.microsoftonline.com";
  if (URL.parse(authorityHost)?.protocol !== "https:") {
    throw invalidFlags(
      "AZURE_AUTHORITY_HOST must be a URL such as https://login.microsoftonline.us",
    );
  }
  if (!/^[\da-z.-]+$/i.test(tenantId)) {
    throw invalidFlags("AZURE_TENANT_ID may have only letters, digits, dots and hyphens");
  }
  const common = {
    authorityHost,
    ...agentOptions(agentFor(new URL(authorityHost))),
    // Discovery would ask the public cloud about an authority of another one.
    disableInstanceDiscovery: true,
    retryOptions: { maxRetries: 0 },
  };
  const { ClientSecretCredential, WorkloadIdentityCredential } = await import("@azure/identity");
  const create = (): TokenCredential =>
    usesWorkloadIdentity
      ? new WorkloadIdentityCredential({
          ...common,
          tenantId,
          clientId,
          tokenFilePath: secretOrTokenFile,
        })
      : new ClientSecretCredential(tenantId, clientId, secretOrTokenFile, common);
  let credential = create();
  const getToken: TokenCredential["getToken"] = (scopes, options) =>
    credential.getToken(scopes, options).catch((error: unknown) => {
      // After a busy answer, a credential repeats that error for a minute without asking again.
      credential = create();
      throw error;
    });
  return { tokens: { getToken } };
}

const noIdentity = {
  pod:
    'The pod has no workload identity of Azure; put azure.workload.identity/use: "true" into job.labels, ' +
    "and give job.serviceAccountName the annotation azure.workload.identity/client-id",
  host:
    "There is no workload identity of Azure; set AZURE_TENANT_ID, AZURE_CLIENT_ID and " +
    "AZURE_FEDERATED_TOKEN_FILE, or leave out --azure-inherit-from-azure-ad",
};
const secretVariables =
  "AZURE_STORAGE_KEY, or AZURE_STORAGE_SAS_TOKEN, or AZURE_TENANT_ID, AZURE_CLIENT_ID and AZURE_CLIENT_SECRET";
const noSecret = {
  pod:
    "There are no credentials for Azure; set azure.inheritFromAzureAD, or give the Secret that " +
    `credentialsSecretRef names ${secretVariables}`,
  host: `There are no credentials for Azure; set ${secretVariables}`,
};
