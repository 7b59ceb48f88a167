/** Command lines of `quoin backup`. */

import { isDeepStrictEqual } from "node:util";
import { messageOf } from "../lib/caught.ts";
import { jsonFields } from "../lib/json-fields.ts";
import { passwordBytesMax } from "../lib/password-limit.ts";
import { ancestorsMax } from "./catalog/family.ts";
import { FlagValues, invalid } from "./flag-values.ts";
import { assertKey } from "./keys.ts";
import type { RetentionRules } from "./retention/retention.ts";
import {
  type DestinationOptions,
  destinationFlags,
  destinationFrom,
  storageKinds,
} from "./storage/destination.ts";
import type { Variables } from "./storage/kind.ts";
import type { Lock, WantedAccess } from "./types.ts";

type Compression = "none" | "gzip" | "zstd";
type Verify = "None" | "Checksum" | "Restore";

/** `<namespace>/<name>`. */
interface NamespacedName {
  readonly namespace: string;
  readonly name: string;
}

export interface ClientTlsFiles {
  readonly caFile?: string;
  readonly certFile?: string;
  readonly keyFile?: string;
}

/** Keys of age, or the files that hold them. */
export interface KeyOptions {
  readonly recipients: readonly string[];
  readonly recipientFiles: readonly string[];
  readonly identityFiles: readonly string[];
}

/** Whose backups a Job stores, and how long they are kept. */
export interface KeepingOptions {
  readonly cluster: NamespacedName;
  readonly lineage: string;
  readonly ancestors?: readonly string[];
  /** `<namespace>/<name>`, as manifests have it. */
  readonly schedule?: string;
  /** Undefined when no rule is given. */
  readonly retention?: RetentionRules;
  readonly lock?: { readonly mode: Lock["mode"]; readonly periodMs: number };
  readonly sweepAfterMs: number;
}

/** Selects backups without a key. */
export interface BackupChoice {
  readonly cluster: NamespacedName;
  readonly schedule?: string;
  readonly lineage?: string;
}

export interface SaveOptions extends KeepingOptions {
  readonly kind: "save";
  readonly endpoints: readonly string[];
  /** PEM files for https. If undefined, the system's CAs and no client certificate are used. */
  readonly tls?: ClientTlsFiles;
  readonly user?: { readonly name: string; readonly password: string };
  /** If undefined, any cluster id is accepted. */
  readonly clusterId?: bigint;
  /** `<namespace>/<name>`. */
  readonly backup: string;
  readonly compression: Compression;
  readonly verify: Verify;
  readonly scratchDir: string;
}

export interface CopyOptions extends KeepingOptions {
  readonly kind: "copy";
  readonly to: DestinationOptions;
  readonly onlyEncrypted: boolean;
  readonly schedule: string;
}

export interface ListJobOptions {
  readonly kind: "list";
  readonly cluster?: NamespacedName;
  readonly output: "table" | "json";
}

export interface RestoreJobOptions {
  readonly kind: "restore";
  /** A key, or the newest verified backup of this choice. */
  readonly source: string | BackupChoice;
  /** Hexadecimal, without `sha256:`. */
  readonly sha256?: string;
  readonly dataDir: string;
  readonly name: string;
  readonly initialCluster: string;
  readonly token: string;
  readonly peerUrls: readonly string[];
  readonly revisionBump: number;
  readonly skipHashCheck: boolean;
  readonly access?: WantedAccess & Pick<SaveOptions, "user">;
}

interface VerifyOptions {
  readonly kind: "verify";
  /** A key, or all backups of this choice. */
  readonly source: string | BackupChoice;
  readonly verify: Exclude<Verify, "None">;
  readonly scratchDir: string;
}

type CommandOptions =
  | SaveOptions
  | CopyOptions
  | ListJobOptions
  | RestoreJobOptions
  | VerifyOptions
  | ({ readonly kind: "newest" } & BackupChoice)
  | { readonly kind: "delete"; readonly key: string; readonly lineage: string };

export type JobOptions = CommandOptions & {
  readonly destination: DestinationOptions;
  /** Undefined when no key is given. */
  readonly keys?: KeyOptions;
};

const keepingFlags = [
  ...["cluster", "lineage", "schedule", "sweep-after", "lock-period", "lock-mode"],
  ...["keep-last", "max-age", "keep-daily", "keep-weekly", "keep-monthly"],
];
const choiceFlags = ["cluster", "schedule", "identity-file"];
const flagsOf = {
  save: [
    ...[
      ...keepingFlags,
      "endpoints",
      "cluster-id",
      "backup",
      "compression",
      "verify",
      "scratch-dir",
    ],
    ...["cacert", "cert", "key", "encrypt-to", "encrypt-to-file", "identity-file"],
  ],
  restore: [
    ...[...choiceFlags, "lineage", "key", "checksum", "data-dir", "name", "initial-cluster"],
    ...["initial-cluster-token", "initial-advertise-peer-urls", "revision-bump", "mark-compacted"],
    "skip-hash-check",
  ],
  list: ["cluster", "output"],
  newest: [...choiceFlags, "lineage"],
  verify: [...choiceFlags, "key", "verify", "scratch-dir"],
  copy: [...keepingFlags, "only-encrypted", ...destinationFlags.map((name) => `to-${name}`)],
  delete: ["key", "lineage"],
} as const;

/** "help" when help is asked for. Throws BackupError InvalidConfig, which names the flag. */
export function parseOptions(argv: readonly string[], env: Variables): JobOptions | "help" {
  const [kind, ...args] = argv;
  if (kind === undefined || args.includes("--help") || /^(-h|(--)?help)$/.test(kind)) return "help";
  if (!isKind(kind)) {
    throw invalid(
      `unknown command ${JSON.stringify(kind)}; use ${Object.keys(flagsOf).join(", ")}`,
    );
  }
  const flags = new FlagValues(args, [...destinationFlags, ...flagsOf[kind]]);
  const destination = destinationFrom(flags.texts);
  return {
    ...commandOptions(kind, flags, destination, env),
    destination,
    ...optional("keys", keysOf(flags)),
  };
}

const isKind = (word: string): word is keyof typeof flagsOf => Object.hasOwn(flagsOf, word);

function commandOptions(
  kind: keyof typeof flagsOf,
  flags: FlagValues,
  destination: DestinationOptions,
  env: Variables,
): CommandOptions {
  switch (kind) {
    case "save":
      return saveOptions(flags, destination, env);
    case "restore":
      return { ...restoreOptions(flags), ...optional("access", accessOf(env)) };
    case "list": {
      const cluster = flags.get("cluster");
      const output = flags.oneOf("output", ["table", "json"]) ?? "table";
      return { kind, output, ...(cluster && { cluster: named("cluster", cluster) }) };
    }
    case "newest":
      return { kind, ...choiceOf(flags) };
    case "verify": {
      const verify = flags.oneOf("verify", ["Checksum", "Restore"]) ?? "Checksum";
      return { kind, source: sourceOf(flags), verify, scratchDir: scratchDirOf(flags, env) };
    }
    case "copy": {
      const to = secondDestination(flags);
      if (isDeepStrictEqual(to, destination))
        throw invalid("both storages are the same; copy to another one");
      return {
        kind,
        to,
        onlyEncrypted: flags.has("only-encrypted"),
        ...keepingOptions(flags, to, env),
        schedule: flags.required("schedule"),
      };
    }
    case "delete":
      return { kind, key: keyOf(flags), lineage: flags.required("lineage") };
  }
}

function secondDestination({ texts }: FlagValues): DestinationOptions {
  const own = [...texts].filter(([name]) => name.startsWith("to-"));
  try {
    return destinationFrom(new Map(own.map(([name, value]) => [name.slice("to-".length), value])));
  } catch (error) {
    throw invalid(`the second storage: ${messageOf(error).replace(/(?<=^| )--/g, "--to-")}`);
  }
}

function keysOf(flags: FlagValues): KeyOptions | undefined {
  const keys = {
    recipients: flags
      .all("encrypt-to")
      .flatMap((value) => value.split(",").map((key) => key.trim())),
    recipientFiles: flags.all("encrypt-to-file"),
    identityFiles: flags.all("identity-file"),
  };
  return Object.values(keys).flat().length === 0 ? undefined : keys;
}

function choiceOf(flags: FlagValues): BackupChoice {
  const schedule = flags.get("schedule");
  if (schedule !== undefined) named("schedule", schedule);
  const cluster = named("cluster", flags.required("cluster"));
  return {
    cluster,
    ...optional("schedule", schedule),
    ...optional("lineage", flags.get("lineage")),
  };
}

function sourceOf(flags: FlagValues): string | BackupChoice {
  const choosing = ["cluster", "schedule", "lineage"].find((name) => flags.get(name) !== undefined);
  const hasKey = flags.get("key") !== undefined;
  if (choosing === undefined && !hasKey) throw invalid("set --key, or --cluster");
  if (choosing !== undefined && hasKey) throw invalid(`set --key or --${choosing}, not both`);
  return hasKey ? keyOf(flags) : choiceOf(flags);
}

function keepingOptions(
  flags: FlagValues,
  destination: DestinationOptions,
  env: Variables,
): KeepingOptions {
  const retention: RetentionRules = {
    ...optional("keepLast", flags.count("keep-last")),
    ...optional("maxAgeMs", flags.durationMs("max-age")),
    ...optional("keepDaily", flags.count("keep-daily")),
    ...optional("keepWeekly", flags.count("keep-weekly")),
    ...optional("keepMonthly", flags.count("keep-monthly")),
  };
  const ancestors = (env["BACKUP_ANCESTORS"] ?? "")
    .split(/[,\s]+/)
    .filter(Boolean)
    .slice(0, ancestorsMax);
  return {
    ...choiceOf(flags),
    lineage: flags.required("lineage"),
    ...(ancestors.length === 0 ? {} : { ancestors }),
    ...(Object.keys(retention).length === 0 ? {} : { retention }),
    ...optional("lock", lockOf(flags)),
    sweepAfterMs: flags.durationMs("sweep-after") ?? storageKinds[destination.kind].sweepMs,
  };
}

/** S3 and Google Storage lock for at most 100 years. */
const lockHoursMax = 876_000;

function lockOf(flags: FlagValues): KeepingOptions["lock"] {
  const periodMs = flags.durationMs("lock-period");
  const mode = flags.oneOf("lock-mode", ["Governance", "Compliance"]);
  if (periodMs === undefined && mode === undefined) return undefined;
  if (periodMs === undefined || periodMs < 3_600_000 || periodMs > lockHoursMax * 3_600_000) {
    const is = flags.get("lock-period") ?? "not set";
    throw invalid(`set --lock-period to a duration from 1h to ${lockHoursMax}h; it is ${is}`);
  }
  return { mode: mode ?? "Governance", periodMs };
}

function saveOptions(
  flags: FlagValues,
  destination: DestinationOptions,
  env: Variables,
): SaveOptions {
  const endpoints = flags.list("endpoints");
  if (endpoints.length === 0) throw invalid("set --endpoints to the members' client URLs");
  const backup = flags.required("backup");
  named("backup", backup);
  const keys = keysOf(flags);
  if (keys !== undefined && keys.recipients.length + keys.recipientFiles.length === 0) {
    throw invalid("--identity-file alone encrypts nothing; add --encrypt-to or --encrypt-to-file");
  }
  return {
    kind: "save",
    endpoints,
    ...tlsFiles(flags),
    ...optional("user", userOf(env)),
    ...keepingOptions(flags, destination, env),
    ...optional("clusterId", clusterIdOf(flags.get("cluster-id"))),
    backup,
    compression: flags.oneOf("compression", ["none", "gzip", "zstd"]) ?? "zstd",
    verify: flags.oneOf("verify", ["None", "Checksum", "Restore"]) ?? "Checksum",
    scratchDir: scratchDirOf(flags, env),
  };
}

/** Strips the trailing newline that a Secret created from a file usually has. */
function userOf(env: NodeJS.ProcessEnv): SaveOptions["user"] {
  const [name, password] = ["BACKUP_USER", "BACKUP_PASSWORD"].map((variable) =>
    env[variable]?.replace(/\r?\n$/, ""),
  );
  if (!name && !password) return undefined;
  if (!name || !password) throw invalid("set BACKUP_USER and BACKUP_PASSWORD together");
  return { name, password };
}

function accessOf(env: NodeJS.ProcessEnv): RestoreJobOptions["access"] {
  const text = env["BACKUP_ACCESS"];
  if (!text) return undefined;
  const { rootUsers, enable } = jsonFields(text);
  const isName = (name: unknown): boolean => typeof name === "string" && name !== "";
  if (!Array.isArray(rootUsers) || !rootUsers.every(isName) || typeof enable !== "boolean") {
    throw invalid(`set BACKUP_ACCESS to JSON with "rootUsers" and "enable"; it is ${text}`);
  }
  const user = userOf(env);
  if (Buffer.byteLength(user?.password ?? "") > passwordBytesMax) {
    throw invalid(`shorten the password of user ${user?.name} to ${passwordBytesMax} bytes`);
  }
  return { rootUsers, enable, ...optional("user", user) };
}

function tlsFiles(flags: FlagValues): Pick<SaveOptions, "tls"> {
  const [caFile, certFile, keyFile] = [flags.get("cacert"), flags.get("cert"), flags.get("key")];
  if ((certFile === undefined) !== (keyFile === undefined)) {
    throw invalid("set --cert and --key together");
  }
  if (caFile === undefined && certFile === undefined) return {};
  const files = { ...optional("caFile", caFile), ...optional("certFile", certFile) };
  return { tls: { ...files, ...optional("keyFile", keyFile) } };
}

function restoreOptions(flags: FlagValues): RestoreJobOptions {
  const checksum = flags.get("checksum");
  if (checksum !== undefined && !/^sha256:[0-9a-f]{64}$/.test(checksum)) {
    throw invalid(`set --checksum to sha256:<64 hex digits>; it is ${JSON.stringify(checksum)}`);
  }
  const dataDir = flags.required("data-dir");
  if (!dataDir.startsWith("/"))
    throw invalid(`--data-dir must be an absolute path, not ${dataDir}`);
  const revisionBump = flags.count("revision-bump") ?? 0;
  if (flags.has("mark-compacted") && revisionBump === 0) {
    throw invalid("--mark-compacted requires a --revision-bump above 0");
  }
  return {
    kind: "restore",
    source: sourceOf(flags),
    ...optional("sha256", checksum?.slice("sha256:".length)),
    dataDir: dataDir.replace(/\/+$/, ""),
    name: flags.required("name"),
    initialCluster: flags.required("initial-cluster"),
    token: flags.required("initial-cluster-token"),
    peerUrls: flags.required("initial-advertise-peer-urls").split(","),
    revisionBump,
    skipHashCheck: flags.has("skip-hash-check"),
  };
}

function keyOf(flags: FlagValues): string {
  const key = flags.required("key");
  assertKey(key);
  return key;
}

function clusterIdOf(text: string | undefined): bigint | undefined {
  if (text === undefined) return undefined;
  if (/^[0-9a-f]{1,16}$/.test(text)) return BigInt(`0x${text}`);
  throw invalid(`set --cluster-id to hexadecimal digits; it is ${JSON.stringify(text)}`);
}

const scratchDirOf = (flags: FlagValues, env: Variables): string =>
  flags.get("scratch-dir") ?? env["TMPDIR"] ?? "/tmp";

function named(flag: string, text: string): NamespacedName {
  const match = /^([a-z0-9.-]+)\/([a-z0-9.-]+)$/.exec(text);
  if (match === null) {
    throw invalid(`set --${flag} to <namespace>/<name>; it is ${JSON.stringify(text)}`);
  }
  return { namespace: match[1] as string, name: match[2] as string };
}

const optional = <K extends string, T>(key: K, value: T | undefined): { readonly [P in K]?: T } =>
  value === undefined ? {} : ({ [key]: value } as { [P in K]: T });
