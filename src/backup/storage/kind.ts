/**
 * What each kind of storage provides to the Job, the operator and the plugin.
 *
 * A claim is a PersistentVolumeClaim.
 */

import { quoted } from "../../lib/text/quoted.ts";
import type { Logger } from "../../ports/index.ts";
import { BackupError } from "../errors.ts";
import { faultOf } from "../object-keys.ts";
import type { Destination } from "../types.ts";
import { type JobText, option, say } from "../wording.ts";

/** A flag's value by its name without dashes. It is "true" for a bare flag, and undefined if absent. */
export type FlagValue<Name extends string> = (name: Name) => string | undefined;

/** The folders in which a Job's pod has the claim and the CA file of `NamedStorage`. */
export interface Mounts {
  readonly claim: string;
  readonly ca: string;
}

export const firstMounts: Mounts = { claim: "/backup", ca: "/etc/quoin/backup-ca" };
/** For the storage that a Job copies to. */
export const secondMounts: Mounts = { claim: "/backup-to", ca: "/etc/quoin/backup-to-ca" };

/** The variables with a storage's credentials. A copy has two storages, so these may not be the process's. */
export type Variables = Readonly<Record<string, string | undefined>>;

/** One of the two storages of a copy. */
export interface CopySide<Options> {
  readonly prefix: "FROM_" | "TO_";
  readonly options: Options;
  /** The variables that had the prefix, without it. */
  readonly own: Variables;
  /** Those, and the shared ones that they leave in place. */
  readonly env: Variables;
}

/** How a kind's variables are divided in a copy. */
export interface KindVariables<Options> {
  /** Those that one storage can have for itself. */
  readonly names: readonly string[];
  /** The shared variables that a storage with these own ones must not get. */
  replaced(own: Variables, options: Options): readonly string[];
  /** Refuses what could reach the wrong storage. `other` is undefined if it is of another kind. */
  check?(side: CopySide<Options>, other: CopySide<Options> | undefined): Promise<void>;
}

/** The storage that a resource names, whatever its kind. */
export interface NamedStorage<Flag extends string = string> {
  /** Such as s3://bucket/prefix, without a slash at the end. */
  readonly uri: string;
  /** The Job's flags. They never contain secrets. */
  readonly args: readonly `--${Flag}=${string}`[];
  /** A claim to mount at `Mounts.claim`. */
  readonly claim?: string | undefined;
  /** A Secret whose keys become the Job's variables. */
  readonly credentialsSecret?: string | undefined;
  /** A Secret whose key ca.crt is mounted in `Mounts.ca`. */
  readonly caSecret?: string | undefined;
}

/**
 * `Fields` is the storage as a resource has it under `field`, and `Options` is the same in the Job.
 * `Flag` names the Job's flags for it, and `PluginFlag` those of kubectl quoin.
 */
export interface StorageKind<
  Field extends string,
  Fields,
  Options,
  Flag extends string,
  PluginFlag extends string = never,
> {
  readonly field: Field;
  /** The form of its URIs, for messages. `scheme` begins them. */
  readonly uriForm: string;
  readonly scheme: string;
  describe(fields: Fields, mounts: Mounts): NamedStorage<Flag>;
  /**
   * The fields for the URI scheme://authority/folder and the plugin's flags. `folder` may be empty.
   */
  fieldsAt(authority: string, folder: string, pluginFlag: FlagValue<PluginFlag>): Fields;

  /** The Job's flags for this kind, as the help shows them. It leaves out those without a usage, which a URL replaces. */
  readonly flags: Readonly<Record<Flag, readonly [placeholder: string, usage?: string]>>;
  /** Undefined if the flags do not name such a storage. Throws BackupError InvalidConfig. */
  parse(flag: FlagValue<Flag>): Options | undefined;
  /** Absent if the kind reads none. */
  readonly variables?: KindVariables<Options>;
  /** The default age after which an unfinished object counts as left by a dead run. */
  readonly sweepMs: number;
  /** Loads the implementation only now, because a cloud's library is large. */
  open(
    options: Options,
    signal: AbortSignal | undefined,
    env: Variables,
    logger?: Logger,
  ): Promise<Destination>;
}

export const invalidFlags = (text: JobText): BackupError =>
  new BackupError("InvalidConfig", say`${text}.`);

export const trimSlashes = (path: string): string => path.replace(/^\/+|\/+$/g, "");

/** The value of a flag such as --s3-prefix, without slashes around it. Throws BackupError InvalidConfig. */
export function prefixOf(kind: string, given = ""): string {
  const prefix = trimSlashes(given);
  const fault = prefix === "" ? undefined : faultOf(prefix);
  if (fault === undefined) return prefix;
  const why = prefix.includes("://")
    ? "is a URL"
    : prefix.includes("//")
      ? "has a double /"
      : fault;
  throw invalidFlags(
    say`The prefix ${quoted(given.slice(0, 200))} ${why}; set ${option(`${kind}-prefix`)}, or ${kind}.prefix in a resource, to a folder's path alone, such as prod/etcd`,
  );
}

/** Joins the parts of a path or URI that are not empty. */
export const below = (root: string, path = ""): string =>
  trimSlashes(path) === "" ? root : `${root}/${trimSlashes(path)}`;
