/** The kinds of storage. Every choice between them is made here (src/backup/storage/DESIGN.md#kinds-of-storage). */

import { isIPv4 } from "node:net";
import { quoted } from "../../lib/text/quoted.ts";
import { slipInUrl } from "../../lib/text/typing-slips.ts";
import type { Logger } from "../../ports/index.ts";
import type { Destination } from "../types.ts";
import { option, say } from "../wording.ts";
import { azure } from "./azure/kind.ts";
import { directory } from "./directory/kind.ts";
import { gcs } from "./gcs/kind.ts";
import {
  type FlagValue,
  firstMounts,
  invalidFlags,
  type NamedStorage,
  type StorageKind,
  trimSlashes,
  type Variables,
} from "./kind.ts";
import { s3 } from "./s3/kind.ts";

/** One row for each kind, under the `kind` of its options. */
const kinds = { directory, s3, gcs, azure };
type Kinds = typeof kinds;

/** A storage in the Job. */
export type DestinationOptions = NonNullable<ReturnType<Kinds[keyof Kinds]["parse"]>>;

/** A storage in a resource. The CRDs admit exactly one of the fields. */
export type BackupDestination = {
  readonly [Name in keyof Kinds as Kinds[Name]["field"]]?: ReturnType<Kinds[Name]["fieldsAt"]>;
};

/** The flags that kubectl quoin must have for these kinds. */
type PluginFlag = Parameters<Parameters<Kinds[keyof Kinds]["fieldsAt"]>[2]>[0];

type AnyKind = StorageKind<keyof BackupDestination, object, DestinationOptions, string, PluginFlag>;
export const storageKinds: Readonly<Record<DestinationOptions["kind"], AnyKind>> = kinds;
const all = Object.values(storageKinds);

export const urlForms =
  "s3://BUCKET/FOLDER, gs://BUCKET/FOLDER, azure://CONTAINER@ACCOUNT/FOLDER or a path";

/** Reads the Job's flags, by name without dashes. Throws BackupError InvalidConfig. */
export function destinationFrom(flags: ReadonlyMap<string, string>): DestinationOptions {
  const flag: FlagValue<string> = (name) => flags.get(name) || undefined;
  // A URI is only a label for reports, and so names no destination.
  const names = (name: string): boolean => !name.endsWith("-uri") && flag(name) !== undefined;
  const given = all.flatMap((kind) => Object.keys(kind.flags).find(names) ?? []);
  if (given.length > 1) {
    throw invalidFlags(
      say`${option(given[0] ?? "")} and ${option(given[1] ?? "")} name two destinations; give one of them`,
    );
  }
  const [options] = all.flatMap((kind) => kind.parse(flag) ?? []);
  if (options !== undefined) return options;
  throw invalidFlags(`no destination; name a storage by ${urlForms}`);
}

/**
 * Opens a destination without contacting it. After `signal` aborts, operations reject with
 * BackupError Interrupted, except ObjectWriter.abort(), delete() and close().
 */
export const openDestination = (
  options: DestinationOptions,
  signal?: AbortSignal,
  env: Variables = process.env,
  logger?: Logger,
): Promise<Destination> => storageKinds[options.kind].open(options, signal, env, logger);

/** A kind that only a newer CRD has gives no flags, so that its Job fails with "no destination". */
export function storageOf(destination: BackupDestination, mounts = firstMounts): NamedStorage {
  for (const kind of all) {
    const fields = destination[kind.field];
    if (fields !== undefined) return kind.describe(fields, mounts);
  }
  return { uri: "unknown:", args: [] };
}

export const uriForms = all.map((kind) => kind.uriForm).join(" or ");

/** Whether a name is a server of AWS, Google or Azure. Other names with dots may be buckets or folders. */
export const isCloudHost = (name: string): boolean =>
  /(^|[.@])(amazonaws\.com|storage\.googleapis\.com|blob\.core\.windows\.net)$/i.test(name);

/** The clouds' own servers need no flag. */
function endpointAdvice({ field, flags }: AnyKind, authority: string): string {
  const flag = `${field}-endpoint`;
  if (!(flag in flags) || isCloudHost(authority)) return "";
  const server = authority.replace(/.*@/, "");
  return `, and name the server by --${flag}=https://${server}, or with http:// if it has no TLS`;
}

/**
 * Splits scheme://authority/path. `at` gives the storage with a folder in it. Undefined for other
 * text. Throws BackupError InvalidConfig.
 */
export function parseStorageUri(
  uri: string,
  pluginFlag: FlagValue<PluginFlag>,
): { path: string; at(folder: string): BackupDestination } | undefined {
  const [, scheme, authority = "", path = ""] = /^(\w+):\/\/([^/]+)(?:\/(.*))?$/.exec(uri) ?? [];
  // The URL is not shown, because these parts may be secret.
  if (/:\/\/[^/]*:[^/]*@|\?/.test(uri)) {
    throw invalidFlags(
      say`the storage's URL has a password or a query; put credentials into variables or a Secret, and settings into flags such as ${option("s3-endpoint")}`,
    );
  }
  const slip = slipInUrl(uri);
  if (slip !== undefined) {
    throw invalidFlags(
      say`${quoted(uri)} is no storage; it ${slip}. Correct the URL. If the name is meant, use a resource's fields, or flags of quoin such as ${option("s3-bucket")} and ${option("s3-prefix")}`,
    );
  }
  const kind = all.find((it) => it.scheme === scheme?.toLowerCase());
  if (kind === undefined) return undefined;
  if (/:\d+$/.test(authority) || isIPv4(authority) || isCloudHost(authority)) {
    throw invalidFlags(
      `${quoted(uri)} has a server's address in it; write ${kind.uriForm}${endpointAdvice(kind, authority)}`,
    );
  }
  return {
    path: trimSlashes(path),
    at: (folder) => ({ [kind.field]: kind.fieldsAt(authority, folder, pluginFlag) }),
  };
}
