/** Storage in a container of Azure Blob Storage. */

import { option, say } from "../../wording.ts";
import { commonArgs, commonFields, commonOptions, isOn, sweepMs } from "../cloud/flags.ts";
import { below, type FlagValue, invalidFlags, type StorageKind } from "../kind.ts";
import type { AzureFields, AzureOptions } from "./options.ts";
import { variables } from "./variables.ts";

const flags = {
  "azure-container": ["CONTAINER"],
  "azure-storage-account": ["ACCOUNT"],
  "azure-prefix": ["FOLDER"],
  "azure-endpoint": ["URL", "the account's URL (default Azure's)"],
  "azure-inherit-from-azure-ad": [
    "true|false",
    "use the pod's workload identity, and not $AZURE_STORAGE_KEY, $AZURE_STORAGE_SAS_TOKEN, or $AZURE_TENANT_ID with $AZURE_CLIENT_ID and $AZURE_CLIENT_SECRET",
  ],
  "azure-ca-file": ["FILE", "the CAs to trust for the endpoint"],
} as const;
type Flag = keyof typeof flags;
type PluginFlag = `azure-${"endpoint" | "inherit-from-azure-ad" | "credentials" | "ca"}`;

export const azure: StorageKind<"azure", AzureFields, AzureOptions, Flag, PluginFlag> = {
  field: "azure",
  scheme: "azure",
  uriForm: "azure://CONTAINER@ACCOUNT/FOLDER",
  describe: (azure, mounts) => ({
    uri: below(`azure://${azure.container}@${azure.storageAccount}`, azure.prefix),
    args: [
      `--azure-storage-account=${azure.storageAccount}`,
      `--azure-container=${azure.container}`,
      ...commonArgs("azure", azure, mounts),
      ...(azure.inheritFromAzureAD ? ["--azure-inherit-from-azure-ad=true" as const] : []),
    ],
    credentialsSecret: azure.credentialsSecretRef?.name,
    caSecret: azure.caSecretRef?.name,
  }),
  fieldsAt(authority, prefix, flag) {
    const [container, storageAccount] = authority.split("@");
    if (!container || !storageAccount) {
      throw invalidFlags(`write azure://CONTAINER@ACCOUNT in place of azure://${authority}`);
    }
    const identity = isOn(flag, "azure-inherit-from-azure-ad") && { inheritFromAzureAD: true };
    return { storageAccount, container, ...commonFields("azure", prefix, flag), ...identity };
  },

  flags,
  parse,
  variables,
  sweepMs,
  open: async (options, signal, env) =>
    (await import("./azure.ts")).openAzure(options, signal, env),
};

function parse(flag: FlagValue<Flag>): AzureOptions | undefined {
  const container = flag("azure-container");
  if (container === undefined) return undefined;
  if (!/^[a-z0-9-]+$/.test(container)) {
    throw invalidFlags(
      say`${option("azure-container", container)} is no container's name; a folder goes into the prefix`,
    );
  }
  const storageAccount = flag("azure-storage-account") ?? "";
  if (!/^[a-z0-9]{3,24}$/.test(storageAccount)) {
    throw invalidFlags(
      say`set ${option("azure-storage-account")} to 3 to 24 small letters and digits; it is "${storageAccount}"`,
    );
  }
  const common = commonOptions("azure", flag);
  const path = common.endpoint === undefined ? "" : new URL(common.endpoint).pathname;
  if (container !== storageAccount && path.split("/").includes(container)) {
    throw invalidFlags(
      say`${option("azure-endpoint", common.endpoint)} names the container; remove that part`,
    );
  }
  const identity = isOn(flag, "azure-inherit-from-azure-ad") && { inheritFromAzureAD: true };
  return { kind: "azure", storageAccount, container, ...common, ...identity };
}
