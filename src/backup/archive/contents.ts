/** Works out from a storage's objects which histories a cluster has, and what they can restore. */

import {
  hasManifest,
  readCatalog,
  type StoredBackup,
  visibleDamage,
  type WholeBackup,
} from "../catalog/catalog.ts";
import { type Descent, familyOf } from "../catalog/family.ts";
import { archivePrefix } from "../keys.ts";
import type { Manifest, StoredObject } from "../types.ts";
import { type HistoryOwner, type HistoryRecord, readHistoryRecord } from "./histories.ts";
import {
  type ArchivePlace,
  historyKey,
  historyOfKey,
  parseProofName,
  parseSegment,
  type Segment,
} from "./names.ts";
import { readProblem, type StoredProof } from "./proofs.ts";
import type { HistoryLog } from "./read.ts";
import { contradictionIn, type LogRun, runsOf } from "./runs.ts";

/** A backup from which a history's log can be replayed. */
export interface ArchiveBase {
  readonly manifest: Manifest;
  /** The last entry that it holds. */
  readonly index: number;
  readonly term: number;
  /** It serves for targets from this time on. */
  readonly timeMs: number;
}

/** Every time from `fromMs` to `toMs` can be restored. */
export interface ArchiveWindow {
  readonly history: string;
  readonly fromMs: number;
  readonly toMs: number;
  /** Oldest first. There is at least one. */
  readonly bases: readonly ArchiveBase[];
  readonly run: LogRun;
}

export interface ArchivedHistory extends HistoryLog {
  /** Absent if it is lost or damaged. The history can then be restored, but not continued. */
  readonly record?: HistoryRecord;
  /** The undamaged ones, oldest first. That includes those that the log does not reach. */
  readonly bases: readonly ArchiveBase[];
  readonly hasDamagedBase: boolean;
  /** Oldest first. More than one run means that a segment is missing. */
  readonly runs: readonly LogRun[];
  readonly windows: readonly ArchiveWindow[];
  readonly proofs: readonly StoredProof[];
  /** Set if segments cannot be of one log. The history then has no window. */
  readonly contradiction?: string;
}

export interface ArchiveContents {
  /** In the order in which they began. */
  readonly histories: readonly ArchivedHistory[];
  /** All backups of the cluster's name. */
  readonly backups: readonly StoredBackup[];
  /** The records of histories that only a newer Quoin can read. */
  readonly newer: readonly { readonly key: string; readonly format: string }[];
}

/** The objects of one history. */
interface HistoryObjects {
  hasRecord: boolean;
  readonly segments: Segment[];
  readonly proofs: StoredProof[];
}

/** One listing of the archive, and one read for each history. Reads the backups too, unless they are given. */
export async function readArchive(
  place: ArchivePlace,
  known?: readonly StoredBackup[],
): Promise<ArchiveContents> {
  const backups = known ?? (await readCatalog(place.destination, place.prefix));
  const whole = backups.filter(hasManifest);
  const histories: ArchivedHistory[] = [];
  const newer: ArchiveContents["newer"][number][] = [];
  for (const [id, objects] of await listArchive(place)) {
    const record = objects.hasRecord ? await readHistoryRecord(place, id) : undefined;
    if (record !== undefined && "newerFormat" in record) {
      newer.push({ key: historyKey(place.prefix, id), format: record.newerFormat });
      continue;
    }
    const named = whole.filter(({ manifest }) => manifest.archive?.histories.includes(id));
    const owner = record ?? (named[0] && ownerByBase(id, named[0].manifest));
    if (owner === undefined) continue;
    const newest = objects.proofs.pop();
    if (newest)
      objects.proofs.push(
        newest.hasPassed ? newest : { ...newest, problem: await readProblem(place, newest) },
      );
    histories.push({ ...historyOf(owner, objects, named), ...(record && { record }) });
  }
  histories.sort((a, b) => Date.parse(a.beginTime) - Date.parse(b.beginTime));
  return { histories, backups, newer };
}

/** A listing that runs beside a merge may show a hole that is none. So a hole must show twice. */
async function listArchive(place: ArchivePlace): Promise<Map<string, HistoryObjects>> {
  const list = () => grouped(place.prefix, place.destination.list(archivePrefix(place.prefix)));
  const first = await list();
  return [...first.values()].some(({ segments }) => runsOf(segments).length > 1) ? list() : first;
}

async function grouped(
  prefix: string,
  objects: AsyncIterable<StoredObject>,
): Promise<Map<string, HistoryObjects>> {
  const groups = new Map<string, HistoryObjects>();
  for await (const object of objects) {
    const id = historyOfKey(prefix, object.key);
    if (id === undefined) continue;
    const group = groups.get(id) ?? { hasRecord: false, segments: [], proofs: [] };
    groups.set(id, group);
    const [segment, proof] = [parseSegment(object), parseProofName(object.key)];
    if (segment) group.segments.push(segment);
    else if (proof) group.proofs.push({ ...proof, key: object.key });
    else if (object.key === historyKey(prefix, id)) group.hasRecord = true;
  }
  return groups;
}

/** The loss of one small object must not cost the whole log. */
function ownerByBase(id: string, base: Manifest): HistoryOwner {
  const { cluster, lineage, ancestors, schedule, encryption, startTime } = base;
  return {
    ...{ id, clusterID: cluster.clusterID, lineage, beginTime: startTime },
    ...(ancestors && { ancestors }),
    ...(schedule && { schedule }),
    ...(encryption && { encryption }),
  };
}

function historyOf(
  owner: HistoryOwner,
  { segments, proofs }: HistoryObjects,
  named: readonly WholeBackup[],
): ArchivedHistory {
  const own = named.filter(({ manifest }) => manifest.cluster.clusterID === owner.clusterID);
  const bases = own
    .filter((it) => !it.isHidden && it.failure === undefined && visibleDamage(it) === undefined)
    .map(({ manifest }) => {
      const { index = 0, term = 0 } = manifest.archive ?? {};
      return { manifest, index, term, timeMs: Date.parse(manifest.completionTime) };
    })
    .sort((a, b) => a.index - b.index || a.timeMs - b.timeMs);
  const runs = runsOf(segments);
  const contradiction = contradictionIn(segments);
  const windows = contradiction ? [] : runs.flatMap((run) => windowOf(owner.id, run, bases) ?? []);
  const hasDamagedBase = bases.length < own.length;
  return {
    ...owner,
    segments,
    proofs,
    bases,
    hasDamagedBase,
    runs,
    windows,
    ...(contradiction && { contradiction }),
  };
}

function windowOf(
  history: string,
  run: LogRun,
  all: readonly ArchiveBase[],
): ArchiveWindow | undefined {
  const bases = all
    .filter(({ index }) => index >= run.after && index <= run.last)
    .map((base) => {
      // The Job's clock may be behind the members'. A base is younger than the segments before its entry.
      const earlier = run.segments.findLast(({ last }) => last < base.index);
      const timeMs = Math.max(base.timeMs, earlier === undefined ? 0 : earlier.endMs + 1);
      return { ...base, timeMs: Math.min(timeMs, run.endMs) };
    });
  if (bases.length === 0) return undefined;
  const fromMs = bases.reduce((least, it) => Math.min(least, it.timeMs), run.endMs);
  return { history, fromMs, toMs: run.endMs, bases, run };
}

export const manifestsOf = ({ backups }: ArchiveContents): Manifest[] =>
  backups.filter(hasManifest).map(({ manifest }) => manifest);

/** The histories of a lineage's family. With a `schedule`, only that schedule's. */
export function ofFamily(
  catalog: ArchiveContents,
  own: Descent & { readonly schedule?: string | undefined },
): ArchiveContents {
  const family = familyOf(own, manifestsOf(catalog));
  const histories = catalog.histories.filter(
    ({ lineage, schedule }) => family.has(lineage) && (own.schedule ?? schedule) === schedule,
  );
  return { ...catalog, histories };
}

/** In order of their ends. Of two that end together, the later history's comes last. */
export const windowsOf = ({ histories }: Pick<ArchiveContents, "histories">): ArchiveWindow[] =>
  histories.flatMap(({ windows }) => windows).sort((a, b) => a.toMs - b.toMs);
