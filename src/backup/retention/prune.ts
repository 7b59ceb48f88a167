/** Deletes expired backups and the leftovers of dead runs (src/backup/DESIGN.md#retention). */

import { BackupError, isFull, isOf } from "../errors.ts";
import { artifactOfManifest, manifestKey, parseArtifactKey } from "../keys.ts";
import {
  isVerifying,
  type KeyClaim,
  readManifest,
  writeClaim,
  writeManifest,
} from "../manifest.ts";
import type { Destination, Manifest, StoredObject } from "../types.ts";
import { type RetentionRules, retain } from "./retention.ts";

/**
 * Deletes a backup in an order that is safe to interrupt:
 *
 * 1. Replace the manifest with a "deleting" claim.
 * 2. Delete the artefact.
 * 3. Delete the claim.
 *
 * Deleting the manifest first could leave an artefact without an owner, which is kept for ever.
 * Deleting the artefact first could leave a manifest for a missing backup. A claim lets the next
 * run finish the deletion.
 *
 * A full storage may reject the claim. Then the artefact is deleted first.
 */
async function remove(destination: Destination, manifest: Manifest, nowMs: number): Promise<void> {
  const { key, lineage } = manifest;
  let isClaimed = true;
  try {
    await writeClaim(destination, { key, state: "deleting", lineage }, nowMs);
  } catch (error) {
    if (!isFull(error)) throw error;
    isClaimed = false;
  }
  try {
    await destination.delete(key);
  } catch (error) {
    // After a permanent refusal (permissions, object lock) the backup is still intact.
    const isRefused = error instanceof BackupError && !error.transient;
    if (isRefused && isClaimed) await writeManifest(destination, manifest);
    throw error;
  }
  await destination.delete(manifestKey(key));
}

async function finishRemoval(destination: Destination, key: string): Promise<void> {
  await destination.delete(key);
  await destination.delete(manifestKey(key));
}

/** Which artefacts a schedule's retention is about. */
interface PruneScope {
  /** `<namespace>/<cluster>/`: nothing else is looked at. */
  readonly prefix: string;
  readonly lineage: string;
  /** `<namespace>/<name>`. */
  readonly schedule: string;
  /** This run's key. It is always kept, even if clocks disagree. */
  readonly present?: string | undefined;
}

export interface PruneReport {
  /** The number of deleted artefacts. */
  readonly deleted: number;
  /** Artefacts of this scope that are left. */
  readonly kept: number;
  /** Artefacts left alone: out of scope, unreadable, damaged or without an owner. */
  readonly untouched: number;
  /** Leftovers of dead runs that were removed; absent where there were none. */
  readonly cleared?: number;
  /** A description of the first failure or anomaly. */
  readonly problem?: string;
}

/** Manifests that are read at a time. */
const readsAtATime = 8;
/** Most deletions in one run. The next run continues. */
const deletionsMax = 1000;
/** A "storing" claim older than this belongs to a dead run. */
const claimMs = 7 * 86_400_000;

/**
 * Deletes artefacts that no rule keeps. An artefact qualifies only if its manifest names this
 * lineage and schedule, its size matches, and no run is verifying it. Also cleans up after runs of
 * this lineage that died while storing or deleting. Storage errors are reported, not thrown,
 * because they do not affect the new backup.
 */
export async function prune(
  destination: Destination,
  scope: PruneScope,
  rules: RetentionRules,
  nowMs: number,
): Promise<PruneReport> {
  const counts = { deleted: 0, kept: 0, untouched: 0 };
  let cleared = 0;
  let problem: string | undefined;
  const note = (text: string) => {
    problem ??= text;
  };
  // A lock on one object is no reason to keep the others.
  const isDone = async (removal: Promise<void>): Promise<boolean> => {
    try {
      await removal;
      return true;
    } catch (error) {
      if (!isOf(error, ["ObjectLocked"])) throw error;
      note(error.message);
      return false;
    }
  };
  try {
    const found = await survey(destination, scope, nowMs);
    counts.untouched = found.untouched;
    if (found.problem !== undefined) note(found.problem);
    const { kept, dropped } = retain(found.ours, rules, nowMs);
    const doomed = dropped.filter(({ key }) => key !== scope.present);
    counts.kept = kept.length + dropped.length;
    for (const key of found.unfinished) {
      if (await isDone(finishRemoval(destination, key))) cleared++;
    }
    for (const manifest of doomed.slice(0, deletionsMax)) {
      if (await isInUse(destination, manifest, nowMs)) continue;
      if (!(await isDone(remove(destination, manifest, nowMs)))) continue;
      counts.deleted++;
      counts.kept--;
    }
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    note(error.message);
  }
  return { ...counts, ...(cleared > 0 && { cleared }), ...(problem !== undefined && { problem }) };
}

/** Read again: a verification may have begun since. */
async function isInUse(
  destination: Destination,
  { key }: Manifest,
  nowMs: number,
): Promise<boolean> {
  const now = await readManifest(destination, key);
  return now.kind !== "manifest" || isVerifying(now.manifest, nowMs);
}

interface Survey {
  readonly ours: readonly Manifest[];
  /** Keys that a dead run of this lineage claimed. */
  readonly unfinished: readonly string[];
  readonly untouched: number;
  readonly problem?: string;
}

interface Pair {
  readonly key: string;
  readonly object: StoredObject | undefined;
  readonly hasManifest: boolean;
}

async function survey(destination: Destination, scope: PruneScope, nowMs: number): Promise<Survey> {
  const pairs = await listPairs(destination, scope.prefix);
  const ours: Manifest[] = [];
  const unfinished: string[] = [];
  let untouched = 0;
  let problem: string | undefined;
  for (let at = 0; at < pairs.length; at += readsAtATime) {
    const some = pairs.slice(at, at + readsAtATime);
    const judged = await Promise.all(some.map((pair) => judge(destination, pair, scope, nowMs)));
    for (const verdict of judged) {
      if (verdict.kind === "ours") ours.push(verdict.manifest);
      else if (verdict.kind === "unfinished") unfinished.push(verdict.key);
      else untouched++;
      if (verdict.kind === "untouched") problem ??= verdict.problem;
    }
  }
  return { ours, unfinished, untouched, ...(problem !== undefined && { problem }) };
}

/** Pairs artefacts with their manifests. Other objects below the prefix are ignored. */
async function listPairs(destination: Destination, prefix: string): Promise<Pair[]> {
  const objects = new Map<string, StoredObject>();
  const manifests = new Set<string>();
  for await (const object of destination.list(prefix)) {
    const artifact = artifactOfManifest(object.key);
    if (artifact !== undefined) {
      if (parseArtifactKey(artifact) !== undefined) manifests.add(artifact);
    } else if (parseArtifactKey(object.key) !== undefined) {
      objects.set(object.key, object);
    }
  }
  const keys = [...new Set([...objects.keys(), ...manifests])].sort();
  return keys.map((key) => ({ key, object: objects.get(key), hasManifest: manifests.has(key) }));
}

type Verdict =
  | { readonly kind: "ours"; readonly manifest: Manifest }
  | { readonly kind: "unfinished"; readonly key: string }
  | { readonly kind: "untouched"; readonly problem?: string };

async function judge(
  destination: Destination,
  { key, object, hasManifest }: Pair,
  scope: PruneScope,
  nowMs: number,
): Promise<Verdict> {
  if (!hasManifest) return { kind: "untouched" };
  const found = await readManifest(destination, key).catch((error: unknown) => {
    if (!isOf(error, ["ArtifactArchived"])) throw error;
    const why = `${manifestKey(key)} is archived, so retention cannot tell whose backup ${key} is`;
    return { kind: "unreadable", why } as const;
  });
  switch (found.kind) {
    case "absent":
      return { kind: "untouched" };
    case "unreadable":
      return { kind: "untouched", problem: `${found.why}; both are kept.` };
    case "claim":
      return isDead(found.claim, scope, nowMs)
        ? { kind: "unfinished", key }
        : { kind: "untouched" };
    case "manifest":
      break;
  }
  const { manifest, hasMore } = found;
  const isOurs = manifest.lineage === scope.lineage && manifest.schedule === scope.schedule;
  if (!isOurs || hasMore) return { kind: "untouched" };
  if (object?.sizeBytes === manifest.sizeBytes) return { kind: "ours", manifest };
  const fault =
    object === undefined
      ? "is missing, although its manifest exists"
      : `has ${object.sizeBytes} bytes and not ${manifest.sizeBytes}`;
  return { kind: "untouched", problem: `${key} ${fault}: it cannot be restored and is kept.` };
}

function isDead(claim: KeyClaim, { lineage }: PruneScope, nowMs: number): boolean {
  if (claim.lineage !== lineage) return false;
  return claim.state === "deleting" || nowMs - Date.parse(claim.since) > claimMs;
}

/**
 * Deletes one artefact. Returns false if it is already gone. Throws BackupError InvalidConfig, and
 * deletes nothing, unless a manifest or claim proves that it belongs to this lineage.
 */
export async function deleteArtifact(
  destination: Destination,
  key: string,
  lineage: string,
  nowMs: number,
): Promise<boolean> {
  const found = await readManifest(destination, key);
  if (found.kind === "manifest" && found.manifest.lineage === lineage && !found.hasMore) {
    await remove(destination, found.manifest, nowMs);
    return true;
  }
  if (found.kind === "claim" && found.claim.lineage === lineage) {
    await finishRemoval(destination, key);
    return true;
  }
  if (found.kind === "absent" && !(await isThere(destination, key))) return false;
  throw new BackupError("InvalidConfig", `${key} was not deleted: ${whyNot(found, key, lineage)}`);
}

function whyNot(
  found: Awaited<ReturnType<typeof readManifest>>,
  key: string,
  lineage: string,
): string {
  const advice = "Delete it with the storage's own tools if you are sure.";
  switch (found.kind) {
    case "absent":
      return `it has no manifest, so its owner is unknown. ${advice}`;
    case "unreadable":
      return `${found.why}. ${advice}`;
    case "claim":
      return `it belongs to lineage ${found.claim.lineage}, not ${lineage}. ${advice}`;
    case "manifest":
      return found.hasMore
        ? `${manifestKey(key)} was written by a newer Quoin (${found.manifest.quoinVersion}). ${advice}`
        : `it belongs to lineage ${found.manifest.lineage}, not ${lineage}. ${advice}`;
  }
}

async function isThere(destination: Destination, key: string): Promise<boolean> {
  for await (const object of destination.list(key)) return object.key === key;
  return false;
}
