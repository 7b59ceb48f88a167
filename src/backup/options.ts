/** Command lines of `quoin backup`. */

import { parseArgs } from "node:util";
import { messageOf } from "../lib/caught.ts";
import { parseDuration } from "../lib/duration.ts";
import { jsonFields } from "../lib/json-fields.ts";
import { passwordBytesMax } from "../lib/password-limit.ts";
import { BackupError } from "./errors.ts";
import { assertKey } from "./keys.ts";
import type { RetentionRules } from "./retention/retention.ts";
import {
  type DestinationOptions,
  destinationFlags,
  destinationFrom,
  destinationUsage,
  storageKinds,
} from "./storage/destination.ts";
import type { WantedAccess } from "./types.ts";

export const usage = `usage: quoin backup save|restore|verify|delete [flags]

Storage (all commands):
${destinationUsage}

save: stores a snapshot of a cluster
  --endpoints=URL,URL             client URLs of all members; a follower in sync is chosen
  --cacert=FILE --cert=FILE --key=FILE
                                  for https: the trusted CA, and the client certificate and key
                                  (authentication without certificates: $BACKUP_USER, $BACKUP_PASSWORD)
  --cluster=NS/NAME --lineage=ID --backup=NS/NAME [--schedule=NS/NAME]
  --cluster-id=HEX                ignore members of any other cluster
  --compression=none|gzip|zstd    (default zstd)
  --verify=None|Checksum|Restore  read the stored object again, or boot a member from it
                                  (default Checksum)
  --scratch-dir=DIR               space for a snapshot and a restored member (default $TMPDIR)
  --keep-last=N --max-age=720h --keep-daily=N --keep-weekly=N --keep-monthly=N
                                  retention for --schedule; without these flags all backups are kept
  --sweep-after=DURATION          remove unfinished uploads older than this (default 24h; in a
                                  directory 10m without a write)

restore: creates the data of the first member of a new cluster
  --key=KEY [--checksum=sha256:HEX] --data-dir=DIR --name=NAME --initial-cluster=NAME=URL
  --initial-cluster-token=TOKEN --initial-advertise-peer-urls=URL
  --revision-bump=N               added to the revision, which is marked compacted (0: neither)
  --mark-compacted                accepted as in etcdutl; --revision-bump implies it
  --skip-hash-check               accept a file copied from etcd's data folder, which has no hash
  $BACKUP_ACCESS                  JSON such as {"rootUsers":["root"],"enable":true}. If authentication
                                  is on or "enable" turns it on, these users and $BACKUP_USER get the
                                  role root, and $BACKUP_USER gets $BACKUP_PASSWORD

verify: reads a stored object again      --key=KEY [--verify=Checksum|Restore] [--scratch-dir=DIR]
delete: deletes an artefact of a lineage --key=KEY --lineage=ID

Every command ends by writing a JSON report to stdout and to the file $TERMINATION_LOG.
`;

type Compression = "none" | "gzip" | "zstd";
export type Verify = "None" | "Checksum" | "Restore";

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

export interface SaveOptions {
  readonly kind: "save";
  readonly destination: DestinationOptions;
  readonly endpoints: readonly string[];
  /** PEM files for https. If undefined, the system's CAs and no client certificate are used. */
  readonly tls?: ClientTlsFiles;
  readonly user?: { readonly name: string; readonly password: string };
  readonly cluster: NamespacedName;
  /** If undefined, any cluster id is accepted. */
  readonly clusterId?: bigint;
  readonly lineage: string;
  /** `<namespace>/<name>`, as manifests have them. */
  readonly backup: string;
  readonly schedule?: string;
  readonly compression: Compression;
  readonly verify: Verify;
  readonly scratchDir: string;
  /** Undefined when no rule is given. */
  readonly retention?: RetentionRules;
  readonly sweepAfterMs: number;
}

export interface RestoreJobOptions {
  readonly kind: "restore";
  readonly destination: DestinationOptions;
  readonly key: string;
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

export interface VerifyOptions {
  readonly kind: "verify";
  readonly destination: DestinationOptions;
  readonly key: string;
  readonly verify: Exclude<Verify, "None">;
  readonly scratchDir: string;
}

interface DeleteJobOptions {
  readonly kind: "delete";
  readonly destination: DestinationOptions;
  readonly key: string;
  readonly lineage: string;
}

export type JobOptions = SaveOptions | RestoreJobOptions | VerifyOptions | DeleteJobOptions;

const retentionFlags = [
  "keep-last",
  "max-age",
  "keep-daily",
  "keep-weekly",
  "keep-monthly",
] as const;
const flagsOf = {
  save: [
    ...[
      "endpoints",
      "cluster",
      "cluster-id",
      "lineage",
      "backup",
      "schedule",
      "compression",
      "verify",
    ],
    ...["scratch-dir", "sweep-after", "cacert", "cert", "key", ...retentionFlags],
  ],
  restore: [
    ...["key", "checksum", "data-dir", "name", "initial-cluster", "initial-cluster-token"],
    ...["initial-advertise-peer-urls", "revision-bump", "mark-compacted", "skip-hash-check"],
  ],
  verify: ["key", "verify", "scratch-dir"],
  delete: ["key", "lineage"],
} as const;
const switches: ReadonlySet<string> = new Set(["mark-compacted", "skip-hash-check"]);

/** "help" when help is asked for. Throws BackupError InvalidConfig, which names the flag. */
export function parseOptions(
  argv: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): JobOptions | "help" {
  const [kind, ...args] = argv;
  if (kind === undefined || args.includes("--help") || /^(-h|(--)?help)$/.test(kind)) return "help";
  if (!isKind(kind)) {
    throw invalid(
      `unknown command ${JSON.stringify(kind)}; use ${Object.keys(flagsOf).join(", ")}`,
    );
  }
  const flags = new FlagValues(args, [...destinationFlags, ...flagsOf[kind]]);
  const destination = destinationFrom(flags.texts);
  switch (kind) {
    case "save":
      return saveOptions(flags, destination, env);
    case "restore":
      return { ...restoreOptions(flags, destination), ...optional("access", accessOf(env)) };
    case "verify":
      return {
        kind,
        destination,
        key: keyOf(flags),
        verify: flags.oneOf("verify", ["Checksum", "Restore"]) ?? "Checksum",
        scratchDir: scratchDirOf(flags, env),
      };
    case "delete":
      return { kind, destination, key: keyOf(flags), lineage: flags.required("lineage") };
  }
}

const isKind = (word: string): word is keyof typeof flagsOf => Object.hasOwn(flagsOf, word);

function saveOptions(
  flags: FlagValues,
  destination: DestinationOptions,
  env: Readonly<Record<string, string | undefined>>,
): SaveOptions {
  const endpoints = flags.list("endpoints");
  if (endpoints.length === 0) throw invalid("set --endpoints to the members' client URLs");
  const schedule = flags.get("schedule");
  const retention: RetentionRules = {
    ...optional("keepLast", flags.count("keep-last")),
    ...optional("maxAgeMs", flags.durationMs("max-age")),
    ...optional("keepDaily", flags.count("keep-daily")),
    ...optional("keepWeekly", flags.count("keep-weekly")),
    ...optional("keepMonthly", flags.count("keep-monthly")),
  };
  if (schedule !== undefined) named("schedule", schedule);
  const backup = flags.required("backup");
  named("backup", backup);
  const defaultSweepMs = storageKinds[destination.kind].sweepMs;
  return {
    kind: "save",
    destination,
    endpoints,
    ...tlsFiles(flags),
    ...optional("user", userOf(env)),
    cluster: named("cluster", flags.required("cluster")),
    ...optional("clusterId", clusterIdOf(flags.get("cluster-id"))),
    lineage: flags.required("lineage"),
    backup,
    ...optional("schedule", schedule),
    compression: flags.oneOf("compression", ["none", "gzip", "zstd"]) ?? "zstd",
    verify: flags.oneOf("verify", ["None", "Checksum", "Restore"]) ?? "Checksum",
    scratchDir: scratchDirOf(flags, env),
    ...(Object.keys(retention).length === 0 ? {} : { retention }),
    sweepAfterMs: flags.durationMs("sweep-after") ?? defaultSweepMs,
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

function restoreOptions(flags: FlagValues, destination: DestinationOptions): RestoreJobOptions {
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
    destination,
    key: keyOf(flags),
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

const scratchDirOf = (
  flags: FlagValues,
  env: Readonly<Record<string, string | undefined>>,
): string => flags.get("scratch-dir") ?? env["TMPDIR"] ?? "/tmp";

function named(flag: string, text: string): NamespacedName {
  const match = /^([a-z0-9.-]+)\/([a-z0-9.-]+)$/.exec(text);
  if (match === null) {
    throw invalid(`set --${flag} to <namespace>/<name>; it is ${JSON.stringify(text)}`);
  }
  return { namespace: match[1] as string, name: match[2] as string };
}

const optional = <K extends string, T>(key: K, value: T | undefined): { readonly [P in K]?: T } =>
  value === undefined ? {} : ({ [key]: value } as { [P in K]: T });

const invalid = (message: string): BackupError => new BackupError("InvalidConfig", message);

/** `--flag=value`, each at most once; an empty value counts as not given. */
class FlagValues {
  readonly #values: Readonly<Record<string, string | boolean | undefined>>;

  constructor(args: readonly string[], names: readonly string[]) {
    // --s3-force-path-style takes a value or none; written alone it means true.
    const options = Object.fromEntries(
      names.map((name) => [name, { type: switches.has(name) ? "boolean" : "string" } as const]),
    );
    // A switch may be written with a value, as generated command lines do.
    const plain = args.flatMap((arg) => {
      if (arg === "--s3-force-path-style") return [`${arg}=true`];
      const match = /^--([a-z0-9-]+)=(true|false)$/.exec(arg);
      const isSwitch = switches.has(match?.[1] ?? "");
      if (match === null || !isSwitch) return [arg];
      return match[2] === "true" ? [`--${match[1]}`] : [];
    });
    try {
      this.#values = parseArgs({ args: plain, options }).values;
    } catch (error) {
      throw invalid(messageOf(error));
    }
  }

  /** By name; "true" for a switch. */
  get texts(): ReadonlyMap<string, string> {
    const given = Object.entries(this.#values).filter(([, value]) => value !== undefined);
    return new Map(given.map(([name, value]) => [name, String(value)]));
  }

  get(name: string): string | undefined {
    const value = this.#values[name];
    return typeof value === "string" && value !== "" ? value : undefined;
  }

  has(name: string): boolean {
    return this.#values[name] === true;
  }

  required(name: string): string {
    const value = this.get(name);
    if (value === undefined) throw invalid(`set --${name}`);
    return value;
  }

  list(name: string): string[] {
    return (this.get(name) ?? "").split(",").filter((part) => part !== "");
  }

  oneOf<T extends string>(name: string, allowed: readonly T[]): T | undefined {
    const value = this.get(name);
    const found = allowed.find((a) => a === value);
    if (value !== undefined && found === undefined) {
      throw invalid(`set --${name} to one of ${allowed.join(", ")}; it is "${value}"`);
    }
    return found;
  }

  count(name: string): number | undefined {
    const value = this.get(name);
    if (value === undefined) return undefined;
    const count = Number(value);
    if (/^\d+$/.test(value) && Number.isSafeInteger(count)) return count;
    throw invalid(`set --${name} to a whole number; it is ${JSON.stringify(value)}`);
  }

  durationMs(name: string): number | undefined {
    const value = this.get(name);
    if (value === undefined) return undefined;
    const ms = parseDuration(value);
    if (ms !== undefined && ms >= 0) return ms;
    throw invalid(`set --${name} to a duration such as 720h; it is ${JSON.stringify(value)}`);
  }
}
