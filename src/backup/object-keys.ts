/**
 * Builds, parses and validates the keys of stored objects.
 * Terms: src/backup/DESIGN.md#terms
 */

import { createHash, randomBytes } from "node:crypto";
import { BackupError } from "./errors.ts";
import type { ListingRange } from "./types.ts";

/**
 * Names of what a backup stores, below a destination's prefix or folder:
 *
 *   <namespace>/<cluster>/<yyyymmdd>T<hhmmss>Z-<8 hex>.db[.gz|.zst][.age]   the snapshot
 *   <the same>.<role>[-<stamp>].json                                      a record about it
 *
 * The time is UTC, so that names sort by age. The random part keeps two runs of one second apart: no
 * name is ever used twice, which matters where a storage cannot refuse to overwrite.
 */
interface ArtifactName {
  readonly namespace: string;
  readonly cluster: string;
  /** Whole seconds. */
  readonly timeMs: number;
  readonly compression: "none" | "gzip" | "zstd";
  readonly isEncrypted?: boolean;
}

const endings = { none: ".db", gzip: ".db.gz", zstd: ".db.zst" } as const;
const keyPattern =
  /^([a-z0-9.-]+)\/([a-z0-9.-]+)\/(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z-[0-9a-f]{8}(\.db(?:\.gz|\.zst)?)(\.age)?$/;

/** Returns a new, unique key for an artifact. */
export function artifactKey(name: ArtifactName): string {
  const time = new Date(name.timeMs).toISOString().replace(/[-:]|\.\d+/g, "");
  const unique = randomBytes(4).toString("hex");
  const ending = endings[name.compression] + (name.isEncrypted ? ".age" : "");
  return `${clusterPrefix(name.namespace, name.cluster)}${time}-${unique}${ending}`;
}

/** The key prefix of all backups of one cluster. */
export const clusterPrefix = (namespace: string, cluster: string): string =>
  `${namespace}/${cluster}/`;

export const isClusterPrefix = (prefix: string): boolean =>
  /^[a-z0-9.-]+\/[a-z0-9.-]+\/$/.test(prefix);

/** The key prefix of a cluster's log archive. It sorts after the keys of the cluster's backups. */
export const archivePrefix = (cluster: string): string => `${cluster}archive/`;

/** Parses an artifact's key. Returns undefined for other keys, including those of manifests. */
export function parseArtifactKey(key: string): ArtifactName | undefined {
  const [, namespace, cluster, year, month, day, hour, minute, second, ending, age] =
    keyPattern.exec(key) ?? [];
  if (namespace === undefined || cluster === undefined) return undefined;
  const timeMs = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
  const compression = (["none", "gzip", "zstd"] as const).find((it) => endings[it] === ending);
  if (Number.isNaN(timeMs) || compression === undefined) return undefined;
  return { namespace, cluster, timeMs, compression, ...(age && { isEncrypted: true }) };
}

/** The time in the key of a backup or of a segment (archive/names.ts). Undefined for other keys. */
export function timeOfKey(key: string): number | undefined {
  const [, endMs] =
    /^[^/]+\/[^/]+\/archive\/[0-9a-f]{16}\/log\/\d{16}-(\d{16})-[^/]+\.seg$/.exec(key) ?? [];
  return endMs === undefined ? parseArtifactKey(key)?.timeMs : Number(endMs);
}

/** What a record says about its artifact (src/backup/DESIGN.md#written-once). */
export type Role = "manifest" | "storing" | "deleting" | "verifying" | "verification";

/** Only the roles that an artifact can have more than once take a `stamp`. */
export const recordKey = (artifact: string, role: Role, stamp?: string): string =>
  `${artifact}.${role}${stamp === undefined ? "" : `-${stamp}`}.json`;

export const manifestKey = (artifact: string): string => recordKey(artifact, "manifest");

/** A unique text. Stamps sort by their time. */
export const newStamp = (timeMs: number): string =>
  `${new Date(timeMs).toISOString().replace(/[-:.]/g, "")}-${randomBytes(4).toString("hex")}`;

export const timeOfStamp = (stamp: string): number =>
  Date.parse(stamp.replace(/^(.{4})(..)(..T..)(..)(..)(...)Z.*/, "$1-$2-$3:$4:$5.$6Z"));

const recordPattern =
  /^(.+)\.(?:(manifest|storing|deleting)|(verifying|verification)-(\d{8}T\d{9}Z-[0-9a-f]{8}))\.json$/;

/** The inverse of `recordKey`. Undefined for other keys. */
export function parseRecordKey(
  key: string,
): { readonly artifact: string; readonly role: Role; readonly stamp: string } | undefined {
  const [, artifact, single, repeated, stamp = ""] = recordPattern.exec(key) ?? [];
  if (artifact === undefined || (stamp !== "" && Number.isNaN(timeOfStamp(stamp))))
    return undefined;
  return { artifact, role: (single ?? repeated) as Role, stamp };
}

/** The keys of Quoin's own objects are ASCII, so the ends of a range compare with any key as bytes do. */
export const isBeforeEnd = (key: string, { before }: ListingRange): boolean =>
  before === undefined || key < before;

/** Whether a listing of `prefix` with this range has the key, which begins with the prefix. */
export function isInRange(key: string, prefix: string, range: ListingRange): boolean {
  if (range.isShallow && key.includes("/", prefix.length)) return false;
  return (range.after === undefined || key > range.after) && isBeforeEnd(key, range);
}

export const baseName = (key: string): string => key.slice(key.lastIndexOf("/") + 1);

/** Whether the key ends like an artifact's, in whatever folder. */
export const hasArtifactName = (key: string): boolean =>
  parseArtifactKey(`a/a/${baseName(key)}`) !== undefined;

/** S3's limit. A directory allows longer paths. */
const keyBytesMax = 1024;
const partBytesMax = 255;
/** The name prefix of unfinished files. Keys must not use it. */
export const temporaryStart = ".quoin-part-";

/**
 * Refuses keys that would leave their folder, name an unfinished file, or fit no storage. Throws
 * BackupError InvalidConfig.
 */
export function assertKey(key: string): void {
  const why = faultOf(key);
  if (why === undefined) return;
  throw new BackupError(
    "InvalidConfig",
    `The key ${JSON.stringify(key.slice(0, 200))} ${why}. Nothing was read or written; ` +
      `give a key as a backup's status shows it, without the bucket, prefix or volume.`,
  );
}

export function faultOf(key: string): string | undefined {
  if (Buffer.byteLength(key) > keyBytesMax) return `has more than ${keyBytesMax} bytes`;
  // biome-ignore lint/suspicious/noControlCharactersInRegex: that is what is looked for.
  if (/[\u0000-\u001f\u007f]/.test(key)) return "has control characters";
  for (const part of key.split("/")) {
    if (part === "") return "is empty, or has a leading, trailing or double /";
    if (part === "." || part === "..") return `has a part "${part}"`;
    if (Buffer.byteLength(part) > partBytesMax) return `has a part of over ${partBytesMax} bytes`;
    if (part.startsWith(temporaryStart)) return "names an unfinished file";
  }
  return undefined;
}

/** Like assertKey, for a prefix. It may be empty or end anywhere within a key. */
export function assertPrefix(prefix: string): void {
  if (prefix !== "") assertKey(prefix.endsWith("/") ? prefix.slice(0, -1) : prefix);
}

/** Sixteen hexadecimal digits of the text's sha256. Stored names contain them, so they must not change. */
export const shortHash = (text: string): string =>
  createHash("sha256").update(text).digest("hex").slice(0, 16);
