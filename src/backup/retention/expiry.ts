/**
 * Decides which bases and which log a schedule's archive keeps. Does no I/O.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import type {
  ArchiveBase,
  ArchiveContents,
  ArchivedHistory,
  ArchiveStretch,
} from "../archive/contents.ts";
import { isLocked } from "../archive/merge.ts";
import { historyKey, rejectionKey } from "../archive/names.ts";
import { endOf } from "../archive/origin.ts";
import { rejectedName } from "../archive/rejections.ts";
import { activeSealed } from "../archive/sealed.ts";
import { endlessWindowMs } from "../archive-types.ts";
import { isLater, liveHistories } from "../graph/index.ts";
import { baseName } from "../object-keys.ts";
import { defaultWindowMs } from "../options.ts";

export interface ExpiryRules {
  /** Ages count from this time. It may lag behind the clock. */
  readonly nowMs: number;
  /** Every time within the window stays restorable. Without a window, log stays as long as its base does. */
  readonly windowMs?: number | undefined;
  /** The period for which new segments are locked. */
  readonly lockMs?: number | undefined;
  /** The keys of the backups that only this schedule deletes. It cannot rely on the others. */
  readonly own: ReadonlySet<string>;
}

/** Log without a base stays this long, because a base may be on its way. */
export const graceMs = 86_400_000;
/** The window is cut into this many periods, and each keeps a base. So the log outlasts the window by about one. */
const periods = 7;
/** Extra bases were taken to keep replays short, so more of them stay. */
const periodsOfExtras = 56;

const isVerified = ({ manifest }: ArchiveBase): boolean => manifest.verified !== undefined;
const isExtra = ({ manifest }: ArchiveBase): boolean => manifest.archive?.extra === true;

/**
 * Whether the log may still reach into its archiver's window, for a run that does not know the window.
 * An archiver stores about one window, so a log of 30 days stands for a window of 30 days.
 */
function mayBeInWindow({ histories }: ArchiveContents, nowMs: number): boolean {
  const endMs = Math.max(...histories.map((it) => endOf(it).endMs));
  const stretches = histories.flatMap((it) => it.stretches);
  const storedMs = stretches.reduce((sum, { fromMs, toMs }) => sum + toMs - fromMs, 0);
  return endMs > nowMs - Math.max(defaultWindowMs, storedMs);
}

/**
 * The oldest base of each period, and the oldest verified one. Periods are fixed and do not slide
 * with the clock, so no run drops a base that a later run needs. Each set of recipients has its own
 * bases, because a new key restores only from its first base on.
 */
function firstOfEach(bases: readonly ArchiveBase[], periodMs: number): ArchiveBase[] {
  const groupOf = ({ timeMs, manifest }: ArchiveBase): string =>
    `${Math.floor(timeMs / periodMs)} ${manifest.encryption?.recipients}`;
  return [...Map.groupBy(bases, groupOf).values()].flatMap((some) =>
    some.filter((it) => it === some[0] || it === some.find(isVerified)),
  );
}

/**
 * Returns a function that corrects the times of a history whose clock was ahead. A superseded
 * history cannot have run after the next one began, so a time far in the future is cut to that
 * start.
 */
function datedBy(history: ArchivedHistory, { histories }: ArchiveContents, nowMs: number) {
  const next = histories.find((it) => isLater(it, history) && it.stretches.length > 0);
  const isEnded = next !== undefined && !liveHistories(histories).includes(history);
  return (ms: number): number =>
    isEnded && ms > nowMs + graceMs ? Math.min(ms, Date.parse(next.beginTime)) : ms;
}

/** The stretches that reach into the window. The newest one always stays, like the newest backup. */
function wantedStretches(
  archiveContents: ArchiveContents,
  { nowMs, windowMs }: ExpiryRules,
): ArchiveStretch[] {
  const ends = liveHistories(archiveContents.histories).flatMap(({ stretches }) =>
    stretches.slice(-1),
  );
  // Of two live clusters, the one that has been silent for a whole window expires.
  const newest = ends.sort((a, b) => a.toMs - b.toMs).at(-1);
  return archiveContents.histories.flatMap((history) => {
    const dated = datedBy(history, archiveContents, nowMs);
    return history.stretches.filter(
      (it) => windowMs === undefined || dated(it.toMs) >= nowMs - windowMs || it === newest,
    );
  });
}

/**
 * The bases from which the window's start can be restored, oldest first: the last own base before
 * it, and the last verified one. Empty if no own base is that old.
 */
function anchorsOf(
  { bases }: ArchiveStretch,
  { nowMs, windowMs, own }: ExpiryRules,
): ArchiveBase[] {
  if (windowMs === undefined) return [];
  const older = bases.filter((it) => own.has(it.manifest.key) && it.timeMs <= nowMs - windowMs);
  const newest = older.at(-1);
  if (newest === undefined) return [];
  // The verified base may be at most one window older. Otherwise the log would never expire once
  // verification is turned off.
  const verified = older.findLast((it) => isVerified(it) && it.timeMs >= newest.timeMs - windowMs);
  return verified === undefined ? [newest] : [verified, newest];
}

/** The keys of the backups that must stay, whatever the rules for backups say. */
export function neededBases(archiveContents: ArchiveContents, rules: ExpiryRules): Set<string> {
  const { nowMs, windowMs, own } = rules;
  if (windowMs === undefined && !mayBeInWindow(archiveContents, nowMs)) return new Set();
  const needed = wantedStretches(archiveContents, rules).flatMap((stretch) => {
    const ours = stretch.bases.filter(({ manifest }) => own.has(manifest.key));
    // The next proof starts from the newest base.
    const newest = ours.slice(-1);
    // A run without a window, such as a save, keeps a base for each day. Only the archiver knows
    // the window. Once it has expired the log, these bases are no longer needed.
    if (windowMs === undefined)
      return [firstOfEach(ours, graceMs), ours.filter(isExtra), newest].flat();
    const within = ours.filter(({ timeMs }) => timeMs > nowMs - windowMs);
    const extras = within.filter(isExtra);
    return [
      anchorsOf(stretch, rules),
      // While two archivers differ in their recipients, each key restores from its own last base.
      [...new Map(within.map((it) => [String(it.manifest.encryption?.recipients), it])).values()],
      firstOfEach(within, windowMs / periods),
      windowMs >= endlessWindowMs ? extras : firstOfEach(extras, windowMs / periodsOfExtras),
      newest,
    ].flat();
  });
  return new Set(needed.map(({ manifest }) => manifest.key));
}

/**
 * The objects to delete, for each history in the order of deletion: the oldest segment first, the record last.
 * So an interrupted run leaves no hole.
 */
export function expiredKeys(
  archiveContents: ArchiveContents,
  prefix: string,
  rules: ExpiryRules,
): string[][] {
  const { nowMs, windowMs = graceMs } = rules;
  const wanted = wantedStretches(archiveContents, rules);
  const newest = archiveContents.histories.findLast(({ runs }) => runs.length > 0)?.runs.at(-1);
  const longAgoMs = nowMs - Math.max(windowMs, graceMs);
  // A history whose segments contradict each other is kept, so that a person can examine it.
  const consistent = archiveContents.histories.filter(
    ({ contradiction }) => contradiction === undefined,
  );
  return consistent.map((history) => {
    const { id, runs, segments, proofs, beginTime } = history;
    const dated = datedBy(history, archiveContents, nowMs);
    const expired = runs.flatMap((run) => {
      const stretch = wanted.find((it) => it.run === run);
      // The newest log without a base gets the grace period, because its base may be on its way.
      const beforeMs = stretch === undefined && run === newest ? longAgoMs : nowMs - windowMs;
      const firstBase = stretch && (anchorsOf(stretch, rules)[0] ?? stretch.bases[0]);
      // A wanted stretch always keeps its last segment.
      const candidates = stretch === undefined ? run.segments : run.segments.slice(0, -1);
      const firstKeptAt = candidates.findIndex((segment) => {
        const isRecent = dated(segment.endMs) >= beforeMs;
        const isAfterBase = segment.last > (firstBase?.index ?? run.last);
        return isRecent || isAfterBase || isLocked(segment, rules);
      });
      return firstKeptAt < 0 ? candidates : candidates.slice(0, firstKeptAt);
    });
    const isFullyExpired =
      expired.length === segments.length &&
      (segments.length > 0 || dated(Date.parse(beginTime)) < longAgoMs);
    const fromMs = wanted.find(({ history }) => history === id)?.fromMs ?? nowMs - windowMs;
    const isOutdated = (proof: (typeof proofs)[number]): boolean =>
      proof.toMs < fromMs &&
      proof !== proofs.at(-1) &&
      proof.timeMs + (rules.lockMs ?? 0) < nowMs - windowMs;
    const outdated = isFullyExpired ? proofs : proofs.filter(isOutdated);
    const gone = new Set(expired);
    // A rejected segment stays as long as the log before it. Otherwise the end of that log would be
    // taken for the newest state.
    const firstKept = segments.find((it) => !gone.has(it));
    const unneeded = history.damagedSegments.filter((it) => !firstKept || it.key < firstKept.key);
    const damaged = unneeded.filter((it) => dated(it.endMs) < nowMs - windowMs || isFullyExpired);
    const sealed = isFullyExpired ? [] : activeSealed(history.sealed, firstKept?.after ?? 0);
    return [
      ...[...expired, ...damaged, ...outdated].map(({ key }) => key),
      ...history.sealed.filter((key) => !sealed.includes(key)),
      ...(isFullyExpired ? history.stops : history.stops.slice(0, -1)),
      ...idleRejections(history, prefix, isFullyExpired),
      ...(isFullyExpired ? [historyKey(prefix, id)] : []),
    ];
  });
}

/** Rejections that no longer apply, because their object was deleted or repaired. */
function idleRejections(
  history: ArchivedHistory,
  prefix: string,
  isFullyExpired: boolean,
): string[] {
  const names = [
    ...history.damagedSegments.map(rejectedName),
    ...history.basesOfOtherLog.map(baseName),
  ];
  const active = names.map((name) => rejectionKey(prefix, history.id, name));
  return history.rejections.filter((key) => isFullyExpired || !active.includes(key));
}
