/** Divides the variables between the two storages of a copy (src/backup/storage/DESIGN.md#the-variables-of-a-copy). */

import { type DestinationOptions, storageKinds } from "./destination.ts";
import { type CopySide, invalidFlags, type Variables } from "./kind.ts";

type Side = CopySide<DestinationOptions>;

const proxies = ["HTTPS_PROXY", "HTTP_PROXY", "NO_PROXY"].map((it) => [it, it.toLowerCase()]);

/** Names that are meant for a storage. A script may have others of its own, such as TO_ADDRESS. */
const forStorage = /^(AWS_|AZURE_|GOOGLE_|GCE_|SSL_CERT_|NODE_EXTRA_CA_|(HTTPS?|NO|ALL)_PROXY$)/i;
/** These would choose an identity, a server or a CA, but libraries read them only from the process. */
const ofProcess =
  /^(AWS_(ROLE_|WEB_IDENTITY_|CONTAINER_|CONFIG_FILE|SHARED_CREDENTIALS_FILE|ENDPOINT_URL_|USE_)|SSL_CERT_|NODE_EXTRA_CA_)/;

/**
 * `isOperators` is for a Job of the operator. It prefixes every key of a storage's Secret, and its
 * resource says for each storage where it is and whose identity it gets. Rejects with BackupError InvalidConfig.
 */
export async function variablesOfCopy(
  env: Variables,
  storages: { readonly destination: DestinationOptions; readonly to: DestinationOptions },
  isOperators: boolean,
): Promise<{ from: Variables; to: Variables }> {
  const from = sideOf("FROM_", storages.destination, env, isOperators);
  const to = sideOf("TO_", storages.to, env, isOperators);
  if (!isOperators) {
    const isSameKind = from.options.kind === to.options.kind;
    await storageKinds[from.options.kind].variables?.check?.(from, isSameKind ? to : undefined);
    await storageKinds[to.options.kind].variables?.check?.(to, isSameKind ? from : undefined);
  }
  return { from: from.env, to: to.env };
}

function sideOf(
  prefix: Side["prefix"],
  options: DestinationOptions,
  env: Variables,
  isOperators: boolean,
): Side {
  const { variables } = storageKinds[options.kind];
  const names = variables === undefined ? [] : [...variables.names, ...proxies.flat()];
  const given = Object.keys(env).filter((it) => it.startsWith(prefix) && env[it] !== undefined);
  const own: Record<string, string | undefined> = {};
  for (const name of given.map((it) => it.slice(prefix.length))) {
    if (names.includes(name)) own[name] = env[prefix + name];
    else if ((isOperators ? ofProcess : forStorage).test(name))
      throw refusal(prefix, name, variables?.names);
  }
  const replaced = new Set([
    ...(variables?.replaced(own, options) ?? []),
    ...proxies.filter((spellings) => spellings.some((it) => it in own)).flat(),
  ]);
  const shared = Object.entries(env).filter(([it]) => !replaced.has(it) && !/^(FROM|TO)_/.test(it));
  return { prefix, options, own, env: { ...Object.fromEntries(shared), ...own } };
}

function refusal(prefix: string, name: string, names: readonly string[] | undefined): Error {
  const storage = prefix === "TO_" ? "second storage" : "first storage";
  const takes =
    names === undefined
      ? `the ${storage} is a folder, and takes no variables`
      : `the ${storage} takes ${prefix} only before ${names.join(", ")} and the variables of proxies`;
  return invalidFlags(
    `${prefix}${name} would have no effect: ${takes}. Nothing was done; unset it`,
  );
}
