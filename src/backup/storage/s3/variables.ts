/** AWS's variables in a copy. */

import { type CopySide, invalidFlags, type KindVariables, type Variables } from "../kind.ts";
import type { S3Options, S3Settings } from "./options.ts";

const keys = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"];
const profiles = ["AWS_PROFILE", "AWS_DEFAULT_PROFILE"];
const endpoints = ["AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3"];
const regions = ["AWS_REGION", "AWS_DEFAULT_REGION"];
const names = [...keys, ...profiles, ...endpoints, ...regions, "AWS_CA_BUNDLE"];

const has = (own: Variables, group: readonly string[]): boolean => group.some((name) => own[name]);

export const variables: KindVariables<S3Options> = {
  names,
  replaced(own, { endpoint }) {
    // A variable wins over a profile, so any shared one would undo a part of it.
    if (has(own, profiles)) return names;
    const needsNoProfile = has(own, keys) && (endpoint !== undefined || has(own, endpoints));
    const groups = [keys, endpoints, regions].filter((group) => has(own, group));
    return [...groups.flat(), ...(needsNoProfile ? profiles : [])];
  },
  async check(side, other) {
    // Both come first, because the settings' own messages do not know the prefixes.
    for (const it of [side, other]) if (it !== undefined) checkOwn(it);
    const { settingsOf } = await import("./settings.ts");
    const settings = await settingsOf(side.options, side.env);
    if (has(side.own, endpoints) && settings.endpoint === undefined) {
      throw invalidFlags(
        `${side.prefix}AWS_ENDPOINT_URL has no effect, because AWS's settings say to ignore configured endpoints; use ${endpointFlag(side)}`,
      );
    }
    if (other === undefined) return;
    const both = [settings, await settingsOf(other.options, other.env)] as const;
    checkSharedServer(side, other, settings);
    checkSharedToken(side, other, both);
  },
};

type Side = CopySide<S3Options>;

const endpointFlag = ({ prefix }: Side): string =>
  prefix === "TO_" ? "--to-s3-endpoint" : "--s3-endpoint";
const hasIdentity = ({ own }: Side): boolean => has(own, [...keys, ...profiles]);
const hasServer = ({ own, options }: Side): boolean =>
  options.endpoint !== undefined || has(own, [...endpoints, ...profiles]);

function checkOwn({ prefix, own }: Side): void {
  // An unset variable in a script would otherwise send the copy to the other storage's server.
  const empty = [...profiles, ...endpoints].find((name) => own[name]?.trim() === "");
  if (empty !== undefined)
    throw invalidFlags(`${prefix}${empty} is empty; give it a value, or unset it`);
  const missing = has(own, keys) && keys.slice(0, 2).find((name) => !own[name]);
  if (missing) {
    throw invalidFlags(
      `${prefix}${missing} is missing. A storage with a part of its own keys gets none of the shared ones; set it too`,
    );
  }
}

/** A storage with keys of its own is usually on another server, which the shared endpoint would hide. */
function checkSharedServer(side: Side, other: Side, { endpoint }: S3Settings): void {
  if (endpoint === undefined || hasServer(side) || hasServer(other)) return;
  if (!hasIdentity(side) || hasIdentity(other)) return;
  throw invalidFlags(
    `${side.prefix}AWS_ACCESS_KEY_ID is for one storage, but the endpoint ${endpoint} would apply to both. ` +
      `Nothing was sent; name that storage's server by ${endpointFlag(side)}, also if it is the same. AWS's is https://s3.REGION.amazonaws.com`,
  );
}

/** All of AWS's servers take the same tokens. */
function issuerOf({ endpoint = "https://s3.amazonaws.com" }: S3Settings): string {
  const { host } = new URL(endpoint);
  return /\.(amazonaws\.com(\.cn)?|api\.aws)$/.test(host) ? "AWS" : host;
}

/** Two servers can be given the same keys. A token is valid only where it was issued. */
function checkSharedToken(side: Side, other: Side, both: readonly [S3Settings, S3Settings]): void {
  const [{ keys: shared }] = both;
  const [one, another] = both.map(issuerOf);
  if (hasIdentity(side) || hasIdentity(other) || one === another) return;
  if (shared !== undefined && shared.sessionToken === undefined) return;
  throw invalidFlags(
    `The storages are at ${one} and ${another}, and both would be sent the same session token. ` +
      "Nothing was sent; give one its own credentials, such as TO_AWS_ACCESS_KEY_ID and TO_AWS_SECRET_ACCESS_KEY, or TO_AWS_PROFILE",
  );
}
