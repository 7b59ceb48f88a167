/** Azure's variables in a copy. */

import { type CopySide, invalidFlags, type KindVariables } from "../kind.ts";
import type { AzureOptions } from "./options.ts";

/** These belong to one account, and win over an identity. */
const ofAccount = ["AZURE_STORAGE_KEY", "AZURE_STORAGE_SAS_TOKEN"];
const secrets = [...ofAccount, "AZURE_CLIENT_SECRET"];
const identity = ["AZURE_TENANT_ID", "AZURE_FEDERATED_TOKEN_FILE", "AZURE_AUTHORITY_HOST"];

export const variables: KindVariables<AzureOptions> = {
  names: [...secrets, "AZURE_CLIENT_ID", ...identity],
  replaced(own) {
    if ([...secrets, "AZURE_CLIENT_ID"].some((name) => own[name])) return secrets;
    // An application has the same secret in all its tenants.
    return own["AZURE_TENANT_ID"] ? ofAccount : [];
  },
  async check(side, other) {
    if (other === undefined || other.options.storageAccount === side.options.storageAccount) return;
    const name = sharedSecret(side);
    if (name === undefined || name !== sharedSecret(other)) return;
    throw invalidFlags(
      `${name} is for one account, but would be used for ${side.options.storageAccount} and ${other.options.storageAccount}. ` +
        `Nothing was sent; put the second account's into TO_${name}`,
    );
  },
};

function sharedSecret({ options, env, own }: CopySide<AzureOptions>): string | undefined {
  const name = options.inheritFromAzureAD ? undefined : ofAccount.find((it) => env[it]);
  return name !== undefined && own[name] === undefined ? name : undefined;
}
