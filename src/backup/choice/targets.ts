/**
 * Turns a restore's target into a base and a part of a log. Does no I/O.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { assert } from "../../lib/assert.ts";
import { utcText } from "../../lib/text/moment.ts";
import { quoted } from "../../lib/text/quoted.ts";
import { newerFormat } from "../archive/frames.ts";
import {
  type ArchiveContents,
  type ArchivedHistory,
  type ArchiveStretch,
  dueMsOf,
  hasRestorableTime,
  stretchesOf,
  toleranceMs,
} from "../archive/index.ts";
import { spanMsOf } from "../archive/merge.ts";
import { contradiction } from "../archive/read.ts";
import type { ArchiveTarget } from "../archive-types.ts";
import { BackupError, nothingRestored, targetUnavailable } from "../errors.ts";
import { areConcurrent, isLater, isSameLog, shareRevisions } from "../graph/index.ts";
import { option, say } from "../wording.ts";
import {
  choiceOfStretch,
  describeStretches,
  namedMax,
  type ResolvedTarget,
  resolvedIn,
  SeveralClusters,
} from "./resolved.ts";
import { revisionsOf } from "./time-line.ts";

export const isPoint = (target: ArchiveTarget | undefined): boolean =>
  (target?.targetTime ?? target?.targetRevision ?? target?.targetIndex) !== undefined;

/** The target must be a point. Throws BackupError, with TargetUnavailable or AmbiguousSource. */
export function resolvePoint(all: ArchiveContents, target: ArchiveTarget): ResolvedTarget {
  const archiveContents = target.history === undefined ? all : withHistory(all, target.history);
  try {
    return atTarget(archiveContents, target);
  } catch (error) {
    // A history that cannot be read may have the target.
    assertKnownFormat(archiveContents);
    for (const history of archiveContents.histories)
      if (history.contradiction) throw contradiction(history.contradiction, history.id);
    throw error;
  }
}

function atTarget(archiveContents: ArchiveContents, target: ArchiveTarget): ResolvedTarget {
  const { targetTime, targetRevision, targetIndex } = target;
  if (targetTime !== undefined) return atTime(archiveContents, targetTime);
  if (targetRevision !== undefined) return atRevision(archiveContents, targetRevision);
  assert(targetIndex !== undefined, "the target is a point");
  return atIndex(archiveContents, targetIndex);
}

/** Leaves out all other histories. Throws TargetUnavailable if there is no such history. */
export function withHistory(all: ArchiveContents, id: string): ArchiveContents {
  const histories = all.histories.filter((it) => it.id === id);
  const newer = all.newer.filter(({ key }) => key.endsWith(`/${id}.json`));
  if (histories.length + newer.length > 0) return { ...all, histories, newer };
  const others = describeStretches(stretchesOf(all));
  throw targetUnavailable(
    `The archive has no history ${quoted(id)}.${others && ` It has ${others}.`}`,
  );
}

export function assertKnownFormat({ newer }: ArchiveContents): void {
  for (const { key, format } of newer) throw newerFormat(key, format);
}

export const noStretch = ({ histories }: ArchiveContents): BackupError =>
  targetUnavailable(
    histories.length === 0
      ? "No log is archived for this cluster, so only its backups can be restored. List them, and name one by its key."
      : "The archived log has no usable base, so only backups can be restored.",
  );

const historyOf = ({ histories }: ArchiveContents, stretch: ArchiveStretch): ArchivedHistory =>
  histories.find(({ id }) => id === stretch.history) as ArchivedHistory;

/**
 * Two histories of one log may overlap by this much when one archiver follows another. More shows a
 * clock that went back.
 */
const overlapMsMax = 60_000;

/** Whether a segment ends soon after this time. Otherwise the log's clock may have jumped over it. */
function wasRunningAt({ run }: ArchiveStretch, timeMs: number): boolean {
  const next = run.segments.find(({ endMs }) => endMs >= timeMs);
  return next !== undefined && next.endMs - timeMs <= spanMsOf(next);
}

/**
 * The stretch that has this time, or undefined if none has. Throws AmbiguousSource if the time may
 * mean two states. That happens in two ways:
 *
 * - Two clusters were alive at once. Say A's log reaches 12:00, with its next segment due at 12:05,
 *   and the diverged B's reaches 12:10. Then 12:03 is ambiguous, because A may have been running
 *   and merely idle. 12:07 is B's alone.
 * - One history has superseded another, and their times still overlap, so a clock has gone back.
 *   Say A ends at 12:10, and its restored copy B dates its start 12:00. Then both have a state of
 *   12:05. The exception is a clock that had only jumped over 12:05 while A ran: if B was running
 *   at that time, it is not ambiguous.
 */
function stretchAt(
  archiveContents: ArchiveContents,
  targetTime: string,
): ArchiveStretch | undefined {
  const timeMs = Date.parse(targetTime);
  const begun = stretchesOf(archiveContents).filter(
    (it) => hasRestorableTime(it) && it.fromMs <= timeMs,
  );
  const chosen = begun.findLast(({ toMs }) => timeMs <= toMs);
  if (chosen === undefined) return undefined;
  const own = historyOf(archiveContents, chosen);
  const others = begun.filter((stretch) => {
    const other = historyOf(archiveContents, stretch);
    if (other === own) return false;
    // A diverged cluster that has not stored this time yet may still have been running then.
    if (areConcurrent(own, other))
      return !isSameLog(own, other) && timeMs <= Math.max(stretch.toMs, dueMsOf(other));
    // One has superseded the other. So if their times overlap, a clock has gone back.
    const [earlier, later] = isLater(own, other) ? [stretch, chosen] : [chosen, stretch];
    if (earlier.toMs < timeMs) return false;
    const allowedMs = isSameLog(own, other) ? overlapMsMax : toleranceMs;
    if (earlier.toMs - later.fromMs <= allowedMs) return false;
    return wasRunningAt(earlier, timeMs) || !wasRunningAt(later, timeMs);
  });
  if (others.length === 0) return chosen;
  // The chosen history's clock has only jumped over the time, and the later histories have not
  // reached it yet.
  const isOvertaken = others.every(
    (it) => isLater(historyOf(archiveContents, it), own) && it.toMs < timeMs,
  );
  if (isOvertaken && !wasRunningAt(chosen, timeMs)) {
    const end = utcText(Math.max(...others.map(({ toMs }) => toMs)));
    throw targetUnavailable(
      `${targetTime} is after the archive's end. The nearest time that can be restored is ${end}.`,
    );
  }
  const choices = [...others, chosen].map((it) =>
    choiceOfStretch(it, historyOf(archiveContents, it)),
  );
  throw new SeveralClusters(`Several histories have ${targetTime}`, choices);
}

function atTime(archiveContents: ArchiveContents, targetTime: string): ResolvedTarget {
  const timeMs = Date.parse(targetTime);
  const stretch = stretchAt(archiveContents, targetTime);
  if (stretch !== undefined) {
    const { run, bases } = stretch;
    const through = run.segments.find(({ endMs }) => endMs >= timeMs)?.last ?? run.last;
    const serving = bases.filter((it) => it.timeMs <= timeMs);
    const point = { targetTime, time: new Date(timeMs).toISOString() };
    return resolvedIn(historyOf(archiveContents, stretch), serving, point, through);
  }
  const stretches = stretchesOf(archiveContents)
    .filter(hasRestorableTime)
    .sort((a, b) => a.toMs - b.toMs);
  if (stretches.length === 0) throw noStretch(archiveContents);
  const before = stretches.findLast(({ toMs }) => toMs < timeMs)?.toMs;
  const after = stretches
    .map(({ fromMs }) => fromMs)
    .sort((a, b) => a - b)
    .find((it) => it > timeMs);
  const nearest = [before, after].flatMap((it) => (it === undefined ? [] : utcText(it)));
  let where = "in a gap of the archive";
  if (before === undefined) where = "before the archive's start";
  else if (after === undefined) where = "after the archive's end";
  const are =
    nearest.length === 1 ? "time that can be restored is" : "times that can be restored are";
  throw targetUnavailable(
    `${targetTime} is ${where}. The nearest ${are} ${nearest.join(" and ")}.`,
  );
}

function atRevision(archiveContents: ArchiveContents, targetRevision: number): ResolvedTarget {
  const stretches = stretchesOf(archiveContents);
  const withRevision = stretches.filter(
    (it) => revisionsOf(it)[0] <= targetRevision && targetRevision <= revisionsOf(it)[1],
  );
  const stretch = withRevision.at(-1);
  if (stretch === undefined) {
    if (stretches.length === 0) throw noStretch(archiveContents);
    const ends = stretches.flatMap(revisionsOf).sort((a, b) => a - b);
    const nearest = [
      ends.findLast((it) => it < targetRevision),
      ends.find((it) => it > targetRevision),
    ];
    throw targetUnavailable(
      `Revision ${targetRevision} is not in the archive. The nearest that can be restored: ` +
        `${nearest.filter((it) => it !== undefined).join(" and ")}. The archive has ${describeStretches(stretches)}.`,
    );
  }
  const history = historyOf(archiveContents, stretch);
  if (!withRevision.every((it) => shareRevisions(historyOf(archiveContents, it), history))) {
    throw new BackupError(
      "AmbiguousSource",
      say`Revision ${targetRevision} is in several histories: ${describeStretches(withRevision)}.${nothingRestored} Choose one with ${option("history")}, or give a time.`,
    );
  }
  const { run, bases } = stretch;
  // A base at exactly this revision may include later entries that made no revision, such as a
  // compaction. So an earlier base is preferred.
  const earlier = bases.filter(({ manifest }) => manifest.revision < targetRevision);
  const serving = earlier.length > 0 ? earlier : bases.slice(0, 1);
  const through = run.segments.find(({ revision }) => revision >= targetRevision)?.last ?? run.last;
  return resolvedIn(history, serving, { targetRevision }, through);
}

function atIndex(archiveContents: ArchiveContents, targetIndex: number): ResolvedTarget {
  const stretches = stretchesOf(archiveContents);
  if (archiveContents.histories.length > 1)
    throw new BackupError(
      "InvalidConfig",
      say`${option("target-index")} needs ${option("history")}.${nothingRestored}`,
    );
  for (const stretch of stretches) {
    const serving = stretch.bases.filter(({ index }) => index <= targetIndex);
    if (serving.length > 0 && targetIndex <= stretch.run.last)
      return resolvedIn(historyOf(archiveContents, stretch), serving, { targetIndex }, targetIndex);
  }
  if (stretches.length === 0) throw noStretch(archiveContents);
  const entries = stretches
    .slice(-namedMax)
    .map(({ bases, run }) => `${bases[0]?.index} to ${run.last}`);
  throw targetUnavailable(
    `Entry ${targetIndex} is not in the archive. The entries ${entries.join(" and ")} can be restored.`,
  );
}
