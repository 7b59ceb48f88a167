/**
 * Works out from a storage's objects which histories a cluster has, and what they can restore.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import {
  type BackupWithManifest,
  hasManifest,
  readCatalog,
  type StoredBackup,
  visibleDamage,
} from "../catalog/catalog.ts";
import { sequenceOf } from "../catalog/manifests.ts";
import { cachedReads } from "../catalog/record-cache.ts";
import type { Manifest, StoredObject } from "../types.ts";
import { unlessCold } from "./cold.ts";
import {
  type FoundHistory,
  type HistoryOwner,
  type HistoryRecord,
  readHistoryRecord,
  timeOfBase,
} from "./history-record.ts";
import { type ArchiveListing, type HistoryObjects, listArchive } from "./listing.ts";
import {
  type ArchivePlace,
  historiesPrefix,
  historyKey,
  rejectionKey,
  type Segment,
} from "./names.ts";
import { readProblem, type StoredProof } from "./proofs.ts";
import type { HistoryLog } from "./read.ts";
import { rejectedName } from "./rejections.ts";
import { contradictionIn, type LogRun, runsOf } from "./runs.ts";

/** A backup from which a history's log can be replayed. */
export interface ArchiveBase {
  readonly manifest: Manifest;
  /** The last entry that it holds. */
  readonly index: number;
  readonly term: number;
  /** The earliest target time for which a restore may use this base. */
  readonly timeMs: number;
}

/**
 * A part of a history that can be restored: log without a hole, and the bases in it.
 * Every time from `fromMs` to `toMs` can be restored. Until the log reaches the first base's time,
 * `toMs` is before `fromMs`, and no time can be restored.
 */
export interface ArchiveStretch {
  readonly history: string;
  readonly fromMs: number;
  readonly toMs: number;
  /** Oldest first. There is at least one. */
  readonly bases: readonly ArchiveBase[];
  readonly run: LogRun;
}

export interface ArchivedHistory extends HistoryLog {
  /** Absent if it is lost, damaged or cold. The history can then be restored, but not continued. */
  readonly record?: HistoryRecord;
  /** The undamaged ones, oldest first. That includes those that the log does not reach. */
  readonly bases: readonly ArchiveBase[];
  /**
   * Whether a base is left out of `bases` because it is damaged or deleted. A restore then refuses
   * to skip this log silently.
   */
  readonly hasDamagedBase: boolean;
  /**
   * Segments that a merge, a proof or the archiver has found damaged, and has stored a rejection
   * for. They are in order of their keys, and are not among `segments`.
   */
  readonly damagedSegments: readonly Segment[];
  /** The keys of backups that name this history, and are known to be of another log. */
  readonly basesOfOtherLog: readonly string[];
  /** The keys of the stored rejections, from which `damagedSegments` and `basesOfOtherLog` follow. */
  readonly rejections: readonly string[];
  /** The keys of the notes about log that was encrypted for other recipients (sealed.ts), in order. */
  readonly sealed: readonly string[];
  /** The keys of the notes that an archiver has stopped in order (stops.ts), in order. */
  readonly stops: readonly string[];
  /**
   * The parts of the log without a hole, oldest first. More than one run means that a segment is
   * missing.
   */
  readonly runs: readonly LogRun[];
  readonly stretches: readonly ArchiveStretch[];
  readonly proofs: readonly StoredProof[];
  /** Set if segments cannot be of one log. The history then has no stretch. */
  readonly contradiction?: string;
}

export interface ArchiveContents {
  /** In the order in which they began, by their sequence. */
  readonly histories: readonly ArchivedHistory[];
  /** All backups of the cluster's name. */
  readonly backups: readonly StoredBackup[];
  /** The records of histories that only a newer Quoin can read. */
  readonly newer: readonly { readonly key: string; readonly format: string }[];
  /** The records in a cold tier, by the ID of their history. Only a base can stand in for one. */
  readonly coldRecords?: ReadonlyMap<string, StoredObject>;
}

/** One listing of the archive, and one read for each new history. Reads the backups too, unless they are given. */
export async function readArchive(
  place: ArchivePlace,
  known?: readonly StoredBackup[],
): Promise<ArchiveContents> {
  const backups = known ?? (await readCatalog(place.destination, place.prefix));
  return await contentsOfListing(place, await listArchive(place), backups);
}

/** Reads the records that the listing names. */
export async function contentsOfListing(
  place: ArchivePlace,
  listing: ArchiveListing,
  backups: readonly StoredBackup[],
): Promise<ArchiveContents> {
  const withManifest = backups.filter(hasManifest);
  const histories: ArchivedHistory[] = [];
  const newer: ArchiveContents["newer"][number][] = [];
  const coldRecords = new Map<string, StoredObject>();
  const listed = new Set([...listing.values()].flatMap(({ record }) => record?.key ?? []));
  const cached = cachedReads<FoundHistory | "Cold">(
    place.destination,
    historiesPrefix(place.prefix),
    listed,
  );
  for (const [id, objects] of listing) {
    const read = () => unlessCold(readHistoryRecord(place, id));
    const found = objects.record && (await cached(objects.record, read));
    if (objects.record && found === "Cold") coldRecords.set(id, objects.record);
    const record = found === "Cold" ? undefined : found;
    if (record !== undefined && "newerFormat" in record) {
      newer.push({ key: historyKey(place.prefix, id), format: record.newerFormat });
      continue;
    }
    const named = withManifest.filter(({ manifest }) => manifest.archive?.histories.includes(id));
    const owner = record ?? (named[0] && ownerByBase(id, named[0].manifest));
    if (owner === undefined) continue;
    const newest = objects.proofs.at(-1);
    const proofs =
      newest === undefined || newest.hasPassed
        ? objects.proofs
        : objects.proofs.with(-1, { ...newest, problem: await readProblem(place, newest) });
    histories.push({
      ...historyOf(place.prefix, owner, { ...objects, proofs }, named),
      ...(record && { record }),
    });
  }
  histories.sort((a, b) => sequenceOf(a) - sequenceOf(b) || a.id.localeCompare(b.id));
  return { histories, backups, newer, ...(coldRecords.size > 0 && { coldRecords }) };
}

/**
 * Takes the owner from a base, if the history's record is lost, damaged or cold.
 * Otherwise the loss of that one small object would make the whole log unusable.
 */
function ownerByBase(id: string, base: Manifest): HistoryOwner {
  const { cluster, lineage, ancestors, schedule, encryption, startTime, origin } = base;
  return {
    id,
    clusterID: cluster.clusterID,
    lineage,
    beginTime: startTime,
    ...(ancestors && { ancestors }),
    ...(schedule && { schedule }),
    ...(encryption && { encryption }),
    ...(origin && { origin }),
  };
}

function historyOf(
  prefix: string,
  owner: HistoryOwner,
  { segments, proofs, rejections, sealed, stops }: HistoryObjects,
  named: readonly BackupWithManifest[],
): ArchivedHistory {
  const isRejected = (object: Segment | Manifest): boolean =>
    rejections.length > 0 &&
    rejections.includes(rejectionKey(prefix, owner.id, rejectedName(object)));
  const basesOfOtherLog = named.filter(({ manifest }) => isRejected(manifest));
  const own = named.filter(
    (it) => it.manifest.cluster.clusterID === owner.clusterID && !basesOfOtherLog.includes(it),
  );
  const bases = own
    .filter((it) => !it.isHidden && it.failure === undefined && visibleDamage(it) === undefined)
    .map(({ manifest }) => {
      const { index = 0, term = 0 } = manifest.archive ?? {};
      return { manifest, index, term, timeMs: timeOfBase(manifest) };
    })
    .sort((a, b) => a.index - b.index || sequenceOf(a.manifest) - sequenceOf(b.manifest));
  return withStretches({
    ...owner,
    proofs,
    bases,
    rejections,
    sealed,
    stops,
    segments: segments.filter((it) => !isRejected(it)),
    damagedSegments: segments.filter(isRejected),
    basesOfOtherLog: basesOfOtherLog.map(({ key }) => key),
    hasDamagedBase: bases.length < own.length,
  });
}

/** Works out what the segments and the bases can restore. */
export function withStretches(
  history: Omit<ArchivedHistory, "runs" | "stretches">,
): ArchivedHistory {
  const { segments } = history;
  const runs = runsOf(segments);
  const contradiction = contradictionIn(segments);
  const stretches = contradiction ? [] : runs.flatMap((run) => stretchOf(history, run) ?? []);
  return { ...history, runs, stretches, ...(contradiction && { contradiction }) };
}

function stretchOf(
  { id: history, bases: all, origin }: Pick<ArchivedHistory, "id" | "bases" | "origin">,
  run: LogRun,
): ArchiveStretch | undefined {
  const othersMs = Math.max(0, ...(origin?.others ?? []).map(({ endMs }) => endMs));
  const bases = all
    .filter(({ index }) => index >= run.after && index <= run.last)
    .map((base) => ({ ...base, timeMs: servesFromMs(base, run, othersMs) }));
  if (bases.length === 0) return undefined;
  const fromMs = Math.min(...bases.map(({ timeMs }) => timeMs));
  return { history, fromMs, toMs: run.endMs, bases, run };
}

/**
 * The first target time for which the base may be used. `othersMs` is where the other histories
 * ended when this one began.
 */
function servesFromMs(
  { manifest, index, timeMs }: ArchiveBase,
  run: LogRun,
  othersMs: number,
): number {
  // Whatever the clocks said, a base is younger than the segments before its entry.
  const earlier = run.segments.findLast(({ last }) => last < index);
  // It is also younger than the ends of the other histories. But if the Job's clock too dates the
  // base before those ends, the ends may be wrong, so the Job's start is the bound.
  const begunMs = Math.min(othersMs + 1, Date.parse(manifest.startTime));
  const leastMs = Math.max(timeMs, begunMs, earlier === undefined ? 0 : earlier.endMs + 1);
  // Without the member's time, only the Job's clock has dated the base, and it may have been ahead.
  // So the base serves from the end of the log at the latest.
  return manifest.archive?.timeMs === undefined ? Math.min(leastMs, run.endMs) : leastMs;
}

/** Whether the log has reached the first base's time, so that some time can be restored. */
export const hasRestorableTime = ({ fromMs, toMs }: ArchiveStretch): boolean => fromMs <= toMs;

export const manifestsOf = ({ backups }: ArchiveContents): Manifest[] =>
  backups.filter(hasManifest).map(({ manifest }) => manifest);

/** In the order of their histories, and within one in the order of its log. */
export const stretchesOf = ({ histories }: Pick<ArchiveContents, "histories">): ArchiveStretch[] =>
  histories.flatMap(({ stretches }) => stretches);

/** The deadline of the history's next segment. Until then, its archiver counts as running. */
export const dueMsOf = ({
  segments,
  record,
}: Pick<ArchivedHistory, "segments" | "record">): number =>
  segments.at(-1)?.dueMs ??
  (record === undefined ? 0 : Date.parse(record.beginTime) + 2 * record.intervalMs);

export const noContents: ArchiveContents = { histories: [], backups: [], newer: [] };
