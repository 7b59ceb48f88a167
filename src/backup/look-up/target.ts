/** Finds the base and the point for a target. It reads only names and records, so it needs no private key. */

import {
  type ArchiveContents,
  type ArchivedHistory,
  type ArchiveStore,
  pollSegments,
  type ResolvedTarget,
  readArchive,
  resolveTarget,
  type Segment,
} from "../archive/index.ts";
import type { ArchiveTarget } from "../archive-types.ts";
import { hasManifest } from "../catalog/catalog.ts";
import { withFamily } from "../catalog/family.ts";
import { isOf } from "../errors.ts";
import { backOff } from "../interruption.ts";
import type { Job } from "../job.ts";
import { baseName, clusterPrefix } from "../keys.ts";
import type { BackupChoice } from "../options.ts";
import type { Manifest } from "../types.ts";

export interface FoundTarget {
  readonly store: ArchiveStore;
  readonly catalog: ArchiveContents;
  /** Undefined only without a target, if the newest verified backup is the newest state. */
  readonly resolved: ResolvedTarget | undefined;
}

const pollMs = 1000;
/** An idle cluster's archiver pauses for up to five minutes. */
const waitMsMax = 6 * 60_000;
/** A target time may be this far ahead of this machine's clock. */
const skewMs = 5000;

/** `source` is a choice, or the key of one of the cluster's backups. */
export function storeOf(source: string | BackupChoice, { destination, keys }: Job): ArchiveStore {
  const prefix =
    typeof source === "string"
      ? source.slice(0, -baseName(source).length)
      : clusterPrefix(source.cluster.namespace, source.cluster.name);
  return { destination, keys, prefix };
}

export const manifestsIn = ({ backups }: ArchiveContents): Manifest[] =>
  backups.filter(hasManifest).map(({ manifest }) => manifest);

/** The base's manifest for a report, with all related lineages as its ancestors. */
export const reported = (base: Manifest, catalog: ArchiveContents): Manifest =>
  withFamily(base, manifestsIn(catalog));

/** The archive grows until this time: its writer has promised a segment by then. */
export const dueMsOf = ({ segments, record }: ArchivedHistory): number =>
  segments.reduce(
    (most, { dueMs }) => Math.max(most, dueMs),
    record === undefined ? 0 : Date.parse(record.beginTime) + 2 * record.intervalMs,
  );

/** Waits for a target that the next segments may bring. Rejects with BackupError. */
export async function findTarget(
  source: string | BackupChoice,
  target: ArchiveTarget | undefined,
  job: Job,
): Promise<FoundTarget> {
  const store = storeOf(source, job);
  const resolve = (catalog: ArchiveContents): FoundTarget => ({
    store,
    catalog,
    resolved: resolveTarget(catalog, target, typeof source === "string" ? {} : source),
  });
  const catalog = await readArchive(store);
  try {
    return resolve(catalog);
  } catch (error) {
    const history = catalog.histories.findLast(
      (it) => (target?.history ?? it.id) === it.id && dueMsOf(it) > job.nowMs(),
    );
    const wait = history && target && waitFor(target, history, job.nowMs());
    if (!isOf(error, ["TargetUnavailable"]) || !wait || history.segments.some(wait.isReached))
      throw error;
    await job.steps.run("wait-for-log", () => awaitSegment(store, history, wait, job));
    return resolve(await readArchive(store));
  }
}

export interface SegmentWait {
  readonly isReached: (segment: Segment) => boolean;
  readonly untilMs: number;
}

/** Undefined if the archive cannot have the target soon. */
function waitFor(
  { targetTime, targetRevision }: ArchiveTarget,
  history: ArchivedHistory,
  nowMs: number,
): SegmentWait | undefined {
  const writesMs = nowMs + 2 * (history.record?.intervalMs ?? 0) + skewMs;
  const within = (ms: number): number => Math.min(ms, nowMs + waitMsMax);
  if (targetRevision !== undefined)
    return { isReached: ({ revision }) => revision >= targetRevision, untilMs: within(writesMs) };
  const timeMs = Date.parse(targetTime ?? "");
  if (targetTime === undefined || timeMs > nowMs + skewMs) return undefined;
  const untilMs = within(Math.max(writesMs, dueMsOf(history)));
  return { isReached: ({ endMs }) => endMs >= timeMs, untilMs };
}

/** Resolves when such a segment is stored, or when the time is over. */
export async function awaitSegment(
  store: ArchiveStore,
  { id, segments }: ArchivedHistory,
  { isReached, untilMs }: SegmentWait,
  job: Job,
): Promise<void> {
  let newest = segments.at(-1);
  while (!(newest && isReached(newest)) && job.nowMs() < untilMs) {
    await backOff(pollMs, job.signal);
    newest = (await pollSegments(store, id, newest)).at(-1) ?? newest;
  }
}
