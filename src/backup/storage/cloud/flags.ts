/** What the flags and fields of Google's and Azure's storages have in common. */

import { option, say } from "../../wording.ts";
import { type FlagValue, invalidFlags, type Mounts, prefixOf } from "../kind.ts";
import { placeOfCredentials } from "../place.ts";

interface CommonFields {
  readonly prefix?: string;
  readonly endpoint?: string;
  readonly credentialsSecretRef?: { readonly name: string };
  readonly caSecretRef?: { readonly name: string };
}

type CommonFlag<Kind extends string> = `${Kind}-${"prefix" | "endpoint" | "ca-file"}`;

export const commonArgs = <Kind extends string>(
  kind: Kind,
  { prefix, endpoint, caSecretRef }: CommonFields,
  mounts: Mounts,
): `--${CommonFlag<Kind>}=${string}`[] => [
  ...(prefix ? [`--${kind}-prefix=${prefix}` as const] : []),
  ...(endpoint ? [`--${kind}-endpoint=${endpoint}` as const] : []),
  ...(caSecretRef ? [`--${kind}-ca-file=${mounts.ca}/ca.crt` as const] : []),
];

export function commonFields<Kind extends string>(
  kind: Kind,
  prefix: string,
  flag: FlagValue<`${NoInfer<Kind>}-${"endpoint" | "credentials" | "ca"}`>,
): CommonFields {
  const endpoint = flag(`${kind}-endpoint`);
  const credentials = flag(`${kind}-credentials`);
  const ca = flag(`${kind}-ca`);
  return {
    ...(prefix && { prefix }),
    ...(endpoint && { endpoint }),
    ...(credentials && { credentialsSecretRef: { name: credentials } }),
    ...(ca && { caSecretRef: { name: ca } }),
  };
}

export function commonOptions<Kind extends string>(
  kind: Kind,
  flag: FlagValue<CommonFlag<NoInfer<Kind>>>,
): { readonly prefix?: string; readonly endpoint?: string; readonly caFile?: string } {
  const prefix = prefixOf(kind, flag(`${kind}-prefix`));
  const endpoint = flag(`${kind}-endpoint`)?.replace(/\/+$/, "");
  // The value is not quoted, because it may hold a password or a signature.
  if (
    endpoint !== undefined &&
    !(/^https?:\/\/[^@?#]+$/.test(endpoint) && URL.canParse(endpoint))
  ) {
    throw invalidFlags(
      say`${option(`${kind}-endpoint`)} must be a URL such as https://storage.example.com, without a user or a query; credentials go into ${placeOfCredentials()}`,
    );
  }
  const caFile = flag(`${kind}-ca-file`);
  return { ...(prefix && { prefix }), ...(endpoint && { endpoint }), ...(caFile && { caFile }) };
}

export function isOn<Name extends string>(flag: FlagValue<Name>, name: NoInfer<Name>): boolean {
  const value = flag(name) ?? "false";
  if (value === "true" || value === "false") return value === "true";
  throw invalidFlags(say`${option(name, value)} is neither true nor false`);
}

/** Both services discard an unfinished upload after a week, and neither can end another's safely. */
export const sweepMs = 7 * 24 * 3_600_000;
