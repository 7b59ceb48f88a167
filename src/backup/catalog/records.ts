/**
 * Reads, validates and writes the small objects beside an artifact
 * (src/backup/DESIGN.md#written-once).
 */

import { type BackupErrorCode, isOf } from "../errors.ts";
import { baseName, manifestKey, recordKey } from "../object-keys.ts";
import type { Destination, Lock, Manifest, PassedVerification } from "../types.ts";
import {
  absentOr,
  checksum,
  count,
  encryptionShape,
  is,
  listOf,
  named,
  objectOf,
  originShape,
  parseObject,
  type Shape,
  text,
  time,
  timeMsMax,
  upTo,
  wrongField,
} from "./shapes.ts";

/** A larger object is not treated as a record. */
const recordBytesMax = 64 * 1024;

/**
 * Names the owner of a key while a run works on it, so that a later run can clean up if this one
 * dies. Older releases write it in the manifest's place.
 */
export interface KeyClaim {
  readonly format: "quoin-backup-claim/v1";
  readonly key: string;
  readonly state: "storing" | "deleting" | "verifying";
  readonly lineage: string;
  /** RFC 3339. */
  readonly since: string;
  /** Stands in for the manifest, if the run dies while it verifies the stored object. */
  readonly manifest?: Manifest;
}

export interface VerificationResult extends PassedVerification {
  /** Absent if the backup passed. */
  readonly failure?: { readonly reason: BackupErrorCode; readonly message: string };
}

/** The newest one overrides the manifest's `verified`. */
interface VerificationRecord extends VerificationResult {
  readonly format: "quoin-backup-verification/v1";
  readonly key: string;
  readonly lineage: string;
}

export const encodeRecord = (record: Manifest | KeyClaim | VerificationRecord): Uint8Array =>
  Buffer.from(`${JSON.stringify(record, undefined, 2)}\n`);

/** Storages refuse a lock that has ended. */
export const activeLock = ({ lock }: Pick<Manifest, "lock">, nowMs: number): Lock | undefined =>
  lock !== undefined && Date.parse(lock.until) > nowMs ? lock : undefined;

/** A lock must still be active when the request arrives. */
const requestMs = 60_000;

export const writeManifest = (to: Destination, manifest: Manifest, nowMs: number): Promise<void> =>
  to.writeSmall(
    manifestKey(manifest.key),
    encodeRecord(manifest),
    activeLock(manifest, nowMs + requestMs),
  );

/** The verification's record gets the same object lock as its backup. */
export function writeVerification(
  destination: Destination,
  manifest: Manifest,
  result: VerificationResult,
  stamp: string,
): Promise<void> {
  const { key, lineage } = manifest;
  const bytes = encodeRecord({ format: "quoin-backup-verification/v1", key, lineage, ...result });
  const lock = activeLock(manifest, Date.parse(result.time) + requestMs);
  return destination.writeSmall(recordKey(key, "verification", stamp), bytes, lock);
}

/**
 * Writes a `KeyClaim`, or accepts the one that an earlier run has left. `stamp` is for the state
 * `verifying`.
 *
 * On some storages a lock may not be readable afterwards, which fails the backup. The claim then
 * gets the `lock` first, so that it is this small object that fails, and no retry leaves a locked
 * snapshot behind.
 */
export async function writeKeyClaim(
  destination: Destination,
  { lock, ...claim }: Omit<KeyClaim, "format" | "since"> & Pick<Manifest, "lock">,
  nowMs: number,
  stamp?: string,
): Promise<void> {
  const since = new Date(nowMs).toISOString();
  const bytes = encodeRecord({ format: "quoin-backup-claim/v1", ...claim, since });
  const locksClaim = lock !== undefined && (await destination.mayHideLock?.(claim.key));
  await destination
    .writeSmall(recordKey(claim.key, claim.state, stamp), bytes, locksClaim ? lock : undefined)
    .catch((error: unknown) => {
      if (!isOf(error, ["AlreadyExists"])) throw error;
    });
}

export type FoundRecord =
  | {
      readonly kind: "manifest";
      readonly manifest: Manifest;
      /** It has fields from a newer Quoin, or was copied from another folder. It is never deleted. */
      readonly isForeign: boolean;
    }
  | { readonly kind: "claim"; readonly claim: KeyClaim }
  | { readonly kind: "verification"; readonly verification: VerificationRecord }
  | { readonly kind: "absent" }
  /** The object has a newer format or is not a record. */
  | { readonly kind: "unreadable"; readonly why: string };

/** Where a record is. `version` is that of a hidden one. */
interface RecordPlace {
  readonly key: string;
  readonly version?: string | undefined;
}

/** A record of the artifact `key`, by default its manifest. Rejects only when the storage does not answer. */
export async function readRecord(
  destination: Destination,
  key: string,
  at: RecordPlace = { key: manifestKey(key) },
): Promise<FoundRecord> {
  const unreadable = (why: string): FoundRecord => ({
    kind: "unreadable",
    why: `this Quoin cannot read ${at.key}: ${why}`,
  });
  try {
    const bytes = await destination.readSmall(at.key, recordBytesMax, at.version);
    const found = bytes === undefined ? ({ kind: "absent" } as const) : parseRecord(bytes, key);
    return found.kind === "unreadable" ? unreadable(found.why) : found;
  } catch (error) {
    if (isOf(error, ["InvalidSnapshot"])) return unreadable("it is too large");
    throw error;
  }
}

/** Parses a record of the artifact `key`. Both may have been copied to another folder. */
export function parseRecord(bytes: Uint8Array, key: string): FoundRecord {
  const unreadable = (why: string): FoundRecord => ({ kind: "unreadable", why });
  const fields = parseObject(bytes);
  if (fields === undefined) return unreadable("it is not a JSON object");
  const format = fields["format"];
  const shape = typeof format === "string" ? shapes.get(format) : undefined;
  if (shape === undefined)
    return unreadable(`its format is ${JSON.stringify(format)?.slice(0, 60)}`);
  const wrong = wrongField(fields, shape);
  if (wrong !== undefined) return unreadable(`its field ${wrong} is missing or invalid`);
  const written = fields["key"] as string;
  if (baseName(written) !== baseName(key)) {
    return unreadable(
      `it describes the key ${JSON.stringify(written)}; give the files that name again`,
    );
  }
  const record: unknown = { ...fields, key };
  if (shape === claimShape) return { kind: "claim", claim: record as KeyClaim };
  if (shape === verificationShape)
    return { kind: "verification", verification: record as VerificationRecord };
  const isForeign = written !== key || Object.keys(fields).some((name) => !(name in shape));
  return { kind: "manifest", manifest: record as Manifest, isForeign };
}

const passedVerificationShape: Shape = {
  kind: is(/^(Checksum|Restore)$/),
  time,
  decryption: absentOr(is(/^(PrivateKey|FileKey|None)$/)),
};

const manifestShape: Shape = {
  format: text,
  key: text,
  cluster: objectOf({ namespace: text, name: text, clusterID: is(/^[0-9a-f]{1,16}$/) }),
  lineage: text,
  ancestors: absentOr(listOf(text)),
  backup: named,
  schedule: absentOr(named),
  compression: is(/^(none|gzip|zstd)$/),
  sizeBytes: count,
  sha256: is(/^[0-9a-f]{64}$/),
  snapshotBytes: count,
  encryption: encryptionShape,
  lock: absentOr(objectOf({ mode: is(/^(Governance|Compliance)$/), until: time })),
  revision: count,
  compactRevision: (value) => value === -1 || count(value),
  hashKV: checksum,
  archive: absentOr(
    objectOf({
      histories: listOf(text),
      index: count,
      term: count,
      checksum: absentOr(checksum),
      prior: absentOr(checksum),
      timeMs: absentOr(upTo(timeMsMax)),
      extra: absentOr((it) => it === true),
    }),
  ),
  origin: originShape,
  quoinVersion: text,
  possiblyStale: (value) => typeof value === "boolean",
  startTime: time,
  completionTime: time,
  verified: absentOr(objectOf(passedVerificationShape)),
  verifying: absentOr(objectOf({ since: time })),
};

const claimShape: Shape = {
  format: text,
  key: text,
  state: is(/^(storing|deleting|verifying)$/),
  lineage: text,
  since: time,
  manifest: absentOr(objectOf(manifestShape)),
};

const verificationShape: Shape = {
  format: text,
  key: text,
  lineage: text,
  ...passedVerificationShape,
  failure: absentOr(objectOf({ reason: text, message: (value) => typeof value === "string" })),
};

const shapes: ReadonlyMap<string, Shape> = new Map([
  ["quoin-backup/v1", manifestShape],
  ["quoin-backup-claim/v1", claimShape],
  ["quoin-backup-verification/v1", verificationShape],
]);
