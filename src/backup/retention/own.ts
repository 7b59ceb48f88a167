/**
 * Decides whose backups a run of retention may delete (../graph/DESIGN.md#retention). Does no I/O.
 */

import { type ArchivedHistory, recordedEnd } from "../archive/index.ts";
import type { StoredBackup } from "../catalog/catalog.ts";
import { sequenceOf } from "../catalog/manifests.ts";
import {
  beginMsOf,
  endMsOf,
  forksOf,
  type Graph,
  hasOnlyLog,
  type Line,
  lastMsOf,
  overlap,
  replacementsOf,
  type StoredState,
  withReplaced,
} from "../graph/index.ts";
import type { Manifest } from "../types.ts";
import { nowWithoutJumpMs } from "./age.ts";

/**
 * Identifies the line of the cluster for which retention runs: by the line's ID, by the archiver's
 * history, or by the new backup. Without any of these, the run takes the line of its lineage that
 * has stored last.
 */
export interface OwnLineHint {
  readonly line?: string | undefined;
  readonly history?: string | undefined;
  /**
   * The key of the backup that this run has stored. That backup is always kept, even if clocks
   * disagree.
   */
  readonly newBackupKey?: string | undefined;
}

type Run = OwnLineHint & { readonly lineage: string; readonly schedule: string | undefined };

/**
 * Within this time, a cluster that only seemed replaced or moved stores again, or its user notices
 * that it does not.
 */
const sparedMs = 7 * 86_400_000;
const dayMs = 86_400_000;
/**
 * A run writes the key claim KEY.storing.json while it stores a backup. One that is older than this
 * belongs to a dead run.
 */
export const claimMs = 7 * dayMs;
/**
 * Bounds the spared backups, because a Job that reaches its member on loopback may have a new host
 * name at each run.
 */
const earlierAddressesMax = 2;

const hasLineHint = ({ line, history, newBackupKey }: OwnLineHint): boolean =>
  (line ?? history ?? newBackupKey) !== undefined;

function lineOfRun({ lines }: Graph, run: Run): Line | undefined {
  const isOwn = ({ id, histories, backups, lineages }: Line): boolean =>
    id === run.line ||
    histories.some((it) => it.id === run.history) ||
    backups.some(({ key }) => key === run.newBackupKey) ||
    (!hasLineHint(run) && lineages.includes(run.lineage));
  return lines.filter(isOwn).sort((a, b) => sequenceOf(b.newest) - sequenceOf(a.newest))[0];
}

/**
 * The objects that this run may delete if the rules drop them: those of its own line and of the
 * lines that it has replaced, without the backups that must be spared.
 *
 * A writer can be wrong about its line, and the storage shows that only later. Say production P
 * saves daily. A drill D is restored in another network that has the same addresses, and saves
 * under P's name. D looks like a restore in place, so it records that it replaces P, and its
 * retention begins to delete P's backups. Once P saves again, P counts as alive, and D leaves it
 * alone. Until then P must not lose everything, so its last verified backup is spared for a week.
 *
 * A copied disk causes the same problem within one line, because it looks like a move to a new
 * address. So the last backups from earlier addresses are spared too.
 */
export function ownStates(graph: Graph, run: Run, nowMs: number): ReadonlySet<StoredState> {
  const own = lineOfRun(graph, run);
  // For a line without an ID or a record, the labels alone decide, as they did before IDs. The
  // caller checks those.
  const goesByLabels = own === undefined ? !hasLineHint(run) : own.isInferred;
  if (goesByLabels) return new Set(graph.lines.flatMap((it) => (it.isInferred ? it.states : [])));
  if (own === undefined) return new Set();
  const lines = withReplaced(graph, [own]);
  const states = new Set(lines.flatMap((it) => it.states));
  for (const line of lines) {
    const sinceMs = line === own ? own.since : replacedMsOf(graph, line, lines);
    const later = lines.filter(({ since }) => since >= sinceMs);
    const presentMs = presentMsOf(later, run, nowMs, sparedMs);
    const isInGrace = (backup: Manifest): boolean =>
      presentMs - Math.max(beginMsOf(backup), sinceMs) < sparedMs;
    const forks = forksOf(graph, line).filter((it) => !lines.includes(it));
    const spared = [...lastBackups(line, own).filter(isInGrace), ...sharedWithForks(line, forks)];
    for (const backup of spared) states.delete(backup);
  }
  return states;
}

/**
 * When the first of `lines` took the place of `line`. Later restores do not begin its week again,
 * because a cluster that is restored every night would then keep a backup of each night for ever.
 */
function replacedMsOf(graph: Graph, line: Line, lines: readonly Line[]): number {
  const successors = replacementsOf(graph, line).filter((it) => lines.includes(it));
  return Math.min(...successors.map(({ since }) => since));
}

/**
 * The present without a clock's jump, as these lines show it by the backups of the run's schedule,
 * and by the ends of their logs. A backup by hand does not count, and neither does a log that has
 * not grown between those backups. They may never expire, so the step after them would always pass
 * for a jump.
 */
function presentMsOf(lines: readonly Line[], run: Run, nowMs: number, spanMs: number): number {
  const backups = lines.flatMap((it) => it.backups).filter((it) => isOwnedBy(run.schedule, it));
  const dated = backups.length > 0 ? backups : lines.map(({ newest }) => newest);
  const hasEnded = ({ id }: ArchivedHistory): boolean =>
    backups.length > 1 &&
    new Set(backups.map((it) => recordedEnd(it.origin, id)?.endMs)).size === 1;
  const logs = lines
    .flatMap((it) => it.histories)
    .filter((it) => it.segments.length > 0 && !hasEnded(it));
  return nowWithoutJumpMs([...dated.map(beginMsOf), ...logs.map(endMsOf)], nowMs, spanMs);
}

/** Whether the retention of this schedule, and no other, deletes the backup. */
export const isOwnedBy = (owner: string | undefined, { schedule, archive }: Manifest): boolean =>
  schedule === owner && (schedule !== undefined || archive?.extra === true);

/**
 * The logs of other clusters that have no backup left. Such a log restores nothing, and its schedule
 * may have no run left to expire it.
 *
 * The log must have ended a day ago. A cluster that is alive stores a segment every few minutes,
 * even if it is idle, and its archiver takes a new base. The run's own cluster, with those that it
 * has replaced, must be a day old too. Otherwise nothing shows whether its clock has jumped.
 */
export function abandonedLogs(graph: Graph, run: Run, nowMs: number): ArchivedHistory[] {
  const own = lineOfRun(graph, run);
  if (own === undefined) return [];
  const lines = withReplaced(graph, [own]);
  const presentMs = presentMsOf(lines, run, nowMs, dayMs);
  const isDayAgo = (ms: number): boolean => ms + dayMs < presentMs;
  const mayBeBase = (backup: StoredBackup): boolean =>
    backup.kind === "unknown" ||
    (backup.kind === "storing" && presentMs - backup.sinceMs <= claimMs);
  if (graph.own.contents.backups.some(mayBeBase) || !lines.some(({ since }) => isDayAgo(since)))
    return [];
  // A clock that is behind dates a new log in the past, but cannot lower its sequence.
  const hasEnded = (line: Line): boolean =>
    isDayAgo(Math.max(lastMsOf(line), sequenceOf(line.newest)));
  return graph.lines
    .filter((it) => it !== own && hasOnlyLog(it) && hasEnded(it))
    .flatMap(({ histories }) => histories);
}

/** Newest first. */
const fromEarlierAddresses = ({ backups, addressHashes }: Line): Manifest[] =>
  backups
    .filter(({ origin }) => origin?.places !== undefined && !overlap(origin.places, addressHashes))
    .reverse();

/**
 * The last backup from each earlier address, and the last one of a replaced line. A verified one is
 * preferred.
 */
function lastBackups(line: Line, own: Line): Manifest[] {
  const byAddress = Map.groupBy(fromEarlierAddresses(line), ({ origin }) => String(origin?.places));
  const groups = [...byAddress.values()].slice(0, earlierAddressesMax);
  if (line !== own) groups.push(line.backups.toReversed());
  return groups.flatMap((some) => some.find(({ verified }) => verified) ?? some.slice(0, 1));
}

/**
 * Once a fork shows, the line's earlier backups from other addresses may be the other cluster's, so
 * they stay. The line's first backup stays too, because its address distinguishes a copied disk
 * from a rolled-back data directory.
 */
const sharedWithForks = (line: Line, forks: readonly Line[]): Manifest[] =>
  fromEarlierAddresses(line).filter((backup) =>
    forks.some(({ since }) => sequenceOf(backup) < since || backup === line.backups[0]),
  );
