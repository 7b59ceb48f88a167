/**
 * Flags and variables that several commands have.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { pairVariables } from "../archive-types.ts";
import { assertKey } from "../object-keys.ts";
import type {
  BackupChoice,
  Claimant,
  KeyOptions,
  NamespacedName,
  PairNames,
  SaveOptions,
} from "../options.ts";
import type { Variables } from "../storage/kind.ts";
import { type FlagValues, invalid } from "./values.ts";

export function keysOf(flags: FlagValues): KeyOptions | undefined {
  const keys = {
    recipients: flags
      .all("encrypt-to")
      .flatMap((value) => value.split(",").map((key) => key.trim())),
    recipientFiles: flags.all("encrypt-to-file"),
    identityFiles: flags.all("identity-file"),
  };
  return Object.values(keys).flat().length === 0 ? undefined : keys;
}

/** The name under which backups are stored without --cluster. */
export const defaultCluster = "default/etcd";

/**
 * Without --cluster, the result has the default name. The command replaces it once it has listed
 * the storage.
 */
export function choiceOf(flags: FlagValues): BackupChoice {
  const schedule = flags.get("schedule");
  if (schedule !== undefined) named("schedule", schedule);
  const cluster = named(
    "cluster",
    flags.lacks("cluster") ? defaultCluster : flags.required("cluster"),
  );
  return {
    cluster,
    ...optional("schedule", schedule),
    ...optional("lineage", flags.get("lineage")),
  };
}

export function sourceOf(flags: FlagValues): string | BackupChoice {
  const choosing = ["cluster", "schedule", "lineage"].find((name) => flags.get(name) !== undefined);
  const hasKey = flags.get("key") !== undefined;
  // An unset variable in a script must not choose the storage's only cluster.
  if (!hasKey && !flags.get("cluster") && !(flags.lacks("key") && flags.lacks("cluster")))
    throw invalid("set --key, or --cluster");
  if (choosing !== undefined && hasKey) throw invalid(`set --key or --${choosing}, not both`);
  return hasKey ? keyOf(flags) : choiceOf(flags);
}

/** Strips the trailing newline that a Secret created from a file usually has. */
export function userOf(env: NodeJS.ProcessEnv): SaveOptions["user"] {
  const [name, password] = ["BACKUP_USER", "BACKUP_PASSWORD"].map((variable) =>
    env[variable]?.replace(/\r?\n$/, ""),
  );
  if (!name && !password) return undefined;
  if (!name || !password) throw invalid("set BACKUP_USER and BACKUP_PASSWORD together");
  return { name, password };
}

export function keyOf(flags: FlagValues): string {
  const key = flags.required("key");
  assertKey(key);
  return key;
}

export function intervalOf(flags: FlagValues): number {
  const intervalMs = flags.durationMs("interval") ?? 10_000;
  if (intervalMs >= 1000 && intervalMs <= 3_600_000) return Math.round(intervalMs);
  throw invalid(`set --interval to a duration from 1s to 1h; it is ${flags.get("interval")}`);
}

export const siteOf = (env: Variables): string | undefined => env["BACKUP_SITE"] || undefined;

export const scratchDirOf = (flags: FlagValues, env: Variables): string =>
  flags.get("scratch-dir") ?? (env["TMPDIR"] || "/tmp");

export function named(flag: string, text: string): NamespacedName {
  const match = /^([a-z0-9.-]+)\/([a-z0-9.-]+)$/.exec(text);
  if (match === null) {
    throw invalid(`set --${flag} to <namespace>/<name>; it is ${JSON.stringify(text)}`);
  }
  return { namespace: match[1] as string, name: match[2] as string };
}

export const optional = <K extends string, T>(
  key: K,
  value: T | undefined,
): { readonly [P in K]?: T } => (value === undefined ? {} : ({ [key]: value } as { [P in K]: T }));

export function pairNamesOf(flags: FlagValues, env: Variables): PairNames | undefined {
  const otherSide = env[pairVariables.otherSide];
  return otherSide ? { side: flags.required("cluster"), otherSide } : undefined;
}

export function claimantOf(env: Variables): Claimant | undefined {
  const id = env[pairVariables.claim];
  const token = env[pairVariables.token];
  return id && token ? { id, token } : undefined;
}
