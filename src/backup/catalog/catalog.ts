/**
 * Works out from a storage's objects which backups it holds, and in what state.
 * Terms: src/backup/DESIGN.md#terms
 */

import { isOf, isRefusedListing } from "../errors.ts";
import {
  archivePrefix,
  assertKey,
  faultOf,
  hasArtifactName,
  manifestKey,
  parseRecordKey,
  type Role,
  timeOfStamp,
} from "../object-keys.ts";
import type {
  Destination,
  HiddenObject,
  ListingRange,
  Manifest,
  PassedVerification,
  StoredObject,
} from "../types.ts";
import { type CachedRead, cachedReads } from "./record-cache.ts";
import { type FoundRecord, readRecord, type VerificationResult } from "./records.ts";

interface RecordObject extends HiddenObject {
  readonly role: Role;
  /** Empty for the roles that have none. */
  readonly stamp: string;
}

/** The objects of one backup. */
export interface BackupObjects {
  readonly key: string;
  readonly artifact: HiddenObject | undefined;
  /** The artifact was deleted, and the storage still keeps a version of it. */
  readonly isHidden: boolean;
  /** In order of their keys. */
  readonly records: readonly RecordObject[];
}

export interface BackupWithManifest extends BackupObjects {
  readonly kind: "manifest";
  /** With the `verified` and `verifying` that the other records give. */
  readonly manifest: Manifest;
  /**
   * A newer Quoin has written about it, or it was copied from another folder. It is never deleted.
   */
  readonly isForeign: boolean;
  /**
   * Why the newest verification failed, and which decryption a later check needs to clear that
   * failure.
   */
  readonly failure?: NonNullable<VerificationResult["failure"]> &
    Pick<PassedVerification, "decryption">;
}

export type StoredBackup =
  | BackupWithManifest
  | (BackupObjects &
      (
        | { readonly kind: "storing"; readonly lineage: string; readonly sinceMs: number }
        /** A deletion has begun, and the artifact is lost or will be. */
        | { readonly kind: "deleting"; readonly lineage: string }
        /** `why` is absent if no record names an owner. */
        | { readonly kind: "unknown"; readonly why?: string }
      ));

export const hasManifest = (backup: StoredBackup): backup is BackupWithManifest =>
  backup.kind === "manifest";

/** What the listing alone shows to be wrong with an artifact. */
export function visibleDamage({ artifact, manifest }: BackupWithManifest): string | undefined {
  if (artifact === undefined) return "is missing, although its manifest exists";
  if (artifact.sizeBytes === manifest.sizeBytes) return undefined;
  return `has ${artifact.sizeBytes} bytes and not ${manifest.sizeBytes}`;
}

export const recordsOf = ({ records }: BackupObjects, role: Role): RecordObject[] =>
  records.filter((record) => record.role === role);

/** How many backups are read in parallel. */
const readsAtATime = 8;

/**
 * Lists a cluster's folder and its subfolders, except the archive, which may have very many objects
 * and delete markers.
 */
async function* withoutArchive<T>(
  destination: Destination,
  prefix: string,
  list: (folder: string, range: ListingRange) => AsyncIterable<T>,
): AsyncGenerator<T> {
  if (!prefix.endsWith("/")) return yield* list(prefix, {});
  yield* list(prefix, { isShallow: true });
  for (const folder of await destination.folders(prefix)) {
    // Other tools can make folders with names that are invalid in a key. Listing those would be
    // refused.
    const isUsable = faultOf(folder.slice(0, -1)) === undefined;
    if (isUsable && folder !== archivePrefix(prefix)) yield* list(folder, {});
  }
}

/**
 * The backups below `prefix`, in order of their keys. Other objects are ignored.
 * It always lists them, and reads only the records that this process has not read yet.
 */
export async function readCatalog(
  destination: Destination,
  prefix: string,
  hidden: readonly HiddenObject[] = [],
): Promise<StoredBackup[]> {
  const objects = withoutArchive(destination, prefix, (...at) => destination.list(...at));
  const visible = await grouped(objects, hasArtifactName);
  const all = withHidden(visible, await grouped(hidden, hasArtifactName));
  const listed = new Set(all.flatMap(({ records }) => records.map(({ key }) => key)));
  const cached = cachedReads<FoundRecord>(destination, prefix, listed);
  const backups: StoredBackup[] = [];
  for (let at = 0; at < all.length; at += readsAtATime) {
    const some = all.slice(at, at + readsAtATime);
    backups.push(...(await Promise.all(some.map((it) => examine(destination, it, cached)))));
  }
  return backups;
}

/** The backup with this key, which may have any form. Its records are always read anew. */
export async function readBackup(
  destination: Destination,
  key: string,
  hidden: readonly HiddenObject[] = [],
): Promise<StoredBackup> {
  const isWanted = (found: string): boolean => found === key;
  const visible = await grouped(objectsOf(destination, key), isWanted);
  const [objects] = withHidden(visible, await grouped(hidden, isWanted));
  return await examine(destination, objects ?? noObjects(key), (_, read) => read());
}

/**
 * The objects whose names begin with the key. Without the permission to list, or through an endpoint
 * that names the bucket, the manifest stands in for the listing. Later verifications are then not seen.
 */
async function* objectsOf(destination: Destination, key: string): AsyncGenerator<StoredObject> {
  assertKey(key);
  try {
    yield* destination.list(key);
  } catch (error) {
    if (!isRefusedListing(error)) throw error;
    const found = await readRecord(destination, key);
    // A volume has no folder until the first write. A missing bucket has failed that read too.
    if (error.code === "BucketMissing") return;
    if (found.kind !== "manifest") throw error;
    yield { key, sizeBytes: found.manifest.sizeBytes, modifiedMs: 0 };
    yield { key: manifestKey(key), sizeBytes: 0, modifiedMs: 0 };
  }
}

/** Hidden objects, for callers that can do without them. Listing them needs a permission of its own. */
export async function hiddenIfAllowed(
  destination: Destination,
  prefix: string,
  warn: (problem: string) => void,
): Promise<HiddenObject[]> {
  try {
    return await Array.fromAsync(
      withoutArchive(destination, prefix, (...at) => destination.listHidden(...at)),
    );
  } catch (error) {
    if (!isOf(error, ["AccessDenied"])) throw error;
    warn(error.message);
    return [];
  }
}

const noObjects = (key: string): BackupObjects => ({
  key,
  artifact: undefined,
  isHidden: false,
  records: [],
});

async function grouped(
  objects: AsyncIterable<HiddenObject> | Iterable<HiddenObject>,
  isWanted: (artifact: string) => boolean,
): Promise<Map<string, BackupObjects>> {
  const groups = new Map<string, BackupObjects>();
  for await (const object of objects) {
    const record = parseRecordKey(object.key);
    const key = record?.artifact ?? object.key;
    if (!isWanted(key)) continue;
    const group = groups.get(key) ?? noObjects(key);
    if (record === undefined) groups.set(key, { ...group, artifact: object });
    else groups.set(key, { ...group, records: [...group.records, { ...object, ...record }] });
  }
  return groups;
}

/**
 * Adds deleted objects that the storage still keeps. They are used only for a missing artifact or
 * manifest, because normal operation deletes the other records all the time.
 */
function withHidden(
  visible: ReadonlyMap<string, BackupObjects>,
  hidden: ReadonlyMap<string, BackupObjects>,
): BackupObjects[] {
  const all = new Map(visible);
  for (const [key, deleted] of hidden) {
    const present = visible.get(key) ?? noObjects(key);
    const artifact = present.artifact ?? deleted.artifact;
    if (artifact === undefined) continue;
    const isComplete = recordsOf(present, "manifest").length > 0;
    const readable = deleted.records.filter(({ version }) => !isComplete && version !== undefined);
    const records = [...present.records, ...readable].sort(byKey);
    all.set(key, { key, artifact, isHidden: artifact !== present.artifact, records });
  }
  return [...all.values()].sort(byKey);
}

const byKey = (a: { readonly key: string }, b: { readonly key: string }): number =>
  a.key < b.key ? -1 : 1;

/** Undefined if the record has gone since it was listed. */
async function readListed(
  destination: Destination,
  artifact: string,
  record: RecordObject,
): Promise<FoundRecord | undefined> {
  try {
    const found = await readRecord(destination, artifact, record);
    return found.kind === "absent" ? undefined : found;
  } catch (error) {
    // Reading a hidden version needs a permission of its own.
    if (record.version !== undefined && isOf(error, ["AccessDenied"]))
      return { kind: "unreadable", why: `reading the deleted ${record.key} is not allowed` };
    if (!isOf(error, ["ArtifactArchived"])) throw error;
    return { kind: "unreadable", why: `${record.key} is archived` };
  }
}

/**
 * Derives a backup's state from the objects beside its artifact. No object is ever replaced, so the
 * state is never stored as such. The manifest decides if there is one, then the `storing` claim,
 * then any record.
 *
 * The hard part is to distinguish a crash from damage:
 *
 * - A manifest without its artifact is a lost backup, and is reported as damaged. With a `deleting`
 *   claim beside it, it is an interrupted deletion, which retention finishes.
 * - A `deleting` claim beside an artifact that exists means nothing. Say the storage refused the
 *   deletion, or an administrator undeleted all objects. The backup is then usable.
 * - A `storing` claim whose planned manifest has the artifact's size is a complete upload whose Job
 *   has not finished verifying it. It counts as an unverified backup.
 * - An artifact whose records name no owner is `unknown`, and is never deleted.
 */
async function examine(
  destination: Destination,
  objects: BackupObjects,
  cached: CachedRead<FoundRecord>,
): Promise<StoredBackup> {
  const read = async (record: RecordObject | undefined): Promise<FoundRecord> => {
    const found =
      record && (await cached(record, () => readListed(destination, objects.key, record)));
    return found ?? { kind: "absent" };
  };
  const [manifest] = recordsOf(objects, "manifest");
  const found = await read(manifest ?? recordsOf(objects, "storing")[0] ?? objects.records[0]);
  const isGone = objects.artifact === undefined;
  const isDeleted = isGone && recordsOf(objects, "deleting").length > 0;
  const deleting = (lineage: string): StoredBackup => ({ ...objects, kind: "deleting", lineage });
  const checked = async (manifest: Manifest, isForeign: boolean): Promise<StoredBackup> =>
    withVerification(
      { ...objects, kind: "manifest", manifest, isForeign },
      await read(recordsOf(objects, "verification").at(-1)),
    );
  switch (found.kind) {
    case "manifest":
      return isDeleted
        ? deleting(found.manifest.lineage)
        : checked(found.manifest, found.isForeign);
    case "claim": {
      const { state, lineage, since, manifest: planned } = found.claim;
      if (isDeleted || (state === "deleting" && manifest !== undefined)) return deleting(lineage);
      if (state !== "storing") return isGone ? deleting(lineage) : { ...objects, kind: "unknown" };
      if (planned !== undefined && planned.sizeBytes === objects.artifact?.sizeBytes) {
        return checked(
          { ...planned, key: objects.key, verifying: { since } },
          planned.key !== objects.key,
        );
      }
      return { ...objects, kind: "storing", lineage, sinceMs: Date.parse(since) };
    }
    case "verification":
      return isGone ? deleting(found.verification.lineage) : { ...objects, kind: "unknown" };
    case "absent":
      return { ...objects, kind: "unknown" };
    case "unreadable":
      return { ...objects, kind: "unknown", why: found.why };
  }
}

/** Applies the newest verification record, which overrides the manifest's `verified`. */
function withVerification(backup: BackupWithManifest, newest: FoundRecord): BackupWithManifest {
  const ended = recordsOf(backup, "verification").at(-1)?.stamp ?? "";
  const begun = recordsOf(backup, "verifying").at(-1)?.stamp ?? "";
  const verifying = begun > ended && {
    verifying: { since: new Date(timeOfStamp(begun)).toISOString() },
  };
  const { verified: _, ...unverified } = { ...backup.manifest, ...verifying };
  if (newest.kind === "absent")
    return { ...backup, manifest: { ...backup.manifest, ...verifying } };
  // A record of a newer Quoin may report damage.
  if (newest.kind !== "verification") return { ...backup, manifest: unverified, isForeign: true };
  const { failure, kind, time, decryption } = newest.verification;
  const opened = decryption && { decryption };
  if (failure !== undefined)
    return { ...backup, manifest: unverified, failure: { ...failure, ...opened } };
  if (isWithdrawn(backup)) return { ...backup, manifest: unverified };
  const verified = { kind, time, ...opened };
  return { ...backup, manifest: { ...unverified, verified } };
}

/**
 * Whether an older release has found damage after the last passed verification. It records that by
 * writing the manifest again, without `verified`.
 */
function isWithdrawn(backup: BackupWithManifest): boolean {
  const writtenMs = (role: Role): number => recordsOf(backup, role).at(-1)?.modifiedMs ?? 0;
  return (
    backup.manifest.verified === undefined && writtenMs("manifest") > writtenMs("verification")
  );
}

/** A verification older than this is considered dead. A Job's default deadline is one hour. */
const verifyingMs = 24 * 3_600_000;

/** Whether a run may still be verifying the artifact. */
export const isVerifying = ({ verifying }: Manifest, nowMs: number): boolean =>
  verifying !== undefined && nowMs - Date.parse(verifying.since) < verifyingMs;
