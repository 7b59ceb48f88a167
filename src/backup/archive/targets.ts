/** Turns a restore's target into a base and a part of a log. Does no I/O. */

import { utcText } from "../../lib/moment.ts";
import { quoted } from "../../lib/quoted.ts";
import type { ArchiveTarget } from "../archive-types.ts";
import { BackupError } from "../errors.ts";
import type { Manifest } from "../types.ts";
import {
  type ArchiveContents,
  type ArchivedHistory,
  type ArchiveWindow,
  dueMsOf,
  isOpen,
  windowsOf,
} from "./contents.ts";
import {
  areConcurrent,
  areOneLine,
  isLater,
  rivalsOf,
  shareRevisions,
  toleranceMs,
} from "./descent.ts";
import { newerFormat } from "./frames.ts";
import { spanMsOf } from "./merge.ts";
import { newestState } from "./newest-state.ts";
import { contradiction } from "./read.ts";
import {
  type ArchivedState,
  choiceOfWindow,
  described,
  namedMax,
  type ResolvedTarget,
  resolvedIn,
  SeveralLines,
  unavailable,
} from "./resolved.ts";
import { revisionsOf } from "./time-line.ts";

/** `backups` may be taken if they are newer than the log. Throws BackupError, with TargetUnavailable or AmbiguousSource. */
export function resolveTarget(
  all: ArchiveContents,
  target: ArchiveTarget = {},
  backups: readonly Manifest[] = [],
): ArchivedState {
  const catalog = target.history === undefined ? all : narrowed(all, target.history);
  const among = catalog.histories;
  let resolved: ResolvedTarget | undefined;
  try {
    resolved = atTarget(catalog, target);
  } catch (error) {
    // A history that cannot be read may have the target.
    assertKnownFormat(catalog);
    for (const it of among) if (it.contradiction) throw contradiction(it.contradiction, it.id);
    throw error;
  }
  if (resolved !== undefined) {
    const rivals = described(windowsOf({ histories: rivalsOf(resolved.history, among) }));
    const warnings = rivals ? [`Another cluster of this name was alive too: ${rivals}.`] : [];
    return { resolved, among, warnings };
  }
  assertKnownFormat(catalog);
  const bases = new Set(
    windowsOf(catalog).flatMap((it) => it.bases.map(({ manifest }) => manifest.key)),
  );
  const state = newestState(
    among,
    backups.filter((it) => !it.possiblyStale && !bases.has(it.key)),
  );
  if (state.resolved === undefined && target.history !== undefined)
    throw unavailable(noWindow(catalog));
  return state;
}

/** Undefined without a target. */
function atTarget(catalog: ArchiveContents, target: ArchiveTarget): ResolvedTarget | undefined {
  const { targetTime, targetRevision, targetIndex } = target;
  if (targetTime !== undefined) return atTime(catalog, targetTime);
  if (targetRevision !== undefined) return atRevision(catalog, targetRevision);
  return targetIndex === undefined ? undefined : atIndex(catalog, targetIndex);
}

function narrowed(all: ArchiveContents, id: string): ArchiveContents {
  const histories = all.histories.filter((it) => it.id === id);
  const newer = all.newer.filter(({ key }) => key.endsWith(`/${id}.json`));
  if (histories.length + newer.length > 0) return { ...all, histories, newer };
  const others = described(windowsOf(all));
  throw unavailable(`The archive has no history ${quoted(id)}.${others && ` It has ${others}.`}`);
}

function assertKnownFormat({ newer }: ArchiveContents): void {
  for (const { key, format } of newer) throw newerFormat(key, format);
}

const noWindow = ({ histories }: ArchiveContents): string =>
  histories.length === 0
    ? "No log is archived for this cluster, so only its backups can be restored. List them, and name one by its key."
    : "The archived log has no usable base, so only backups can be restored.";

const historyOf = ({ histories }: ArchiveContents, window: ArchiveWindow): ArchivedHistory =>
  histories.find(({ id }) => id === window.history) as ArchivedHistory;

/** Two histories of one log overlap by this much when archivers take turns. More shows a clock that went back. */
const overlapMsMax = 60_000;

/** Whether a segment ends soon after this time. Otherwise the log's clock may have jumped over it. */
function wasRunningAt({ run }: ArchiveWindow, timeMs: number): boolean {
  const next = run.segments.find(({ endMs }) => endMs >= timeMs);
  return next !== undefined && next.endMs - timeMs <= spanMsOf(next);
}

/** Undefined if no window has the time. Throws AmbiguousSource if it may mean two states. */
function windowAt(catalog: ArchiveContents, targetTime: string): ArchiveWindow | undefined {
  const timeMs = Date.parse(targetTime);
  const begun = windowsOf(catalog).filter((it) => isOpen(it) && it.fromMs <= timeMs);
  const chosen = begun.findLast(({ toMs }) => timeMs <= toMs);
  if (chosen === undefined) return undefined;
  const own = historyOf(catalog, chosen);
  const others = begun.filter((window) => {
    const other = historyOf(catalog, window);
    if (other === own) return false;
    // A rival that has not stored this time yet may have lived through it.
    if (areConcurrent(own, other))
      return !areOneLine(own, other) && timeMs <= Math.max(window.toMs, dueMsOf(other));
    // One has ended the other. So if their times overlap, a clock has gone back.
    const [earlier, later] = isLater(own, other) ? [window, chosen] : [chosen, window];
    if (earlier.toMs < timeMs) return false;
    const allowedMs = areOneLine(own, other) ? overlapMsMax : toleranceMs;
    if (earlier.toMs - later.fromMs <= allowedMs) return false;
    return wasRunningAt(earlier, timeMs) || !wasRunningAt(later, timeMs);
  });
  if (others.length === 0) return chosen;
  // The chosen one has only jumped over the time, and a later one has not reached it.
  const isOvertaken = others.every(
    (it) => isLater(historyOf(catalog, it), own) && it.toMs < timeMs,
  );
  if (isOvertaken && !wasRunningAt(chosen, timeMs)) {
    const end = utcText(Math.max(...others.map(({ toMs }) => toMs)));
    throw unavailable(
      `${targetTime} is after the archive's end. The nearest time that can be restored is ${end}.`,
    );
  }
  const choices = [...others, chosen].map((it) => choiceOfWindow(it, historyOf(catalog, it)));
  throw new SeveralLines(`Several histories have ${targetTime}`, choices);
}

function atTime(catalog: ArchiveContents, targetTime: string): ResolvedTarget {
  const timeMs = Date.parse(targetTime);
  const window = windowAt(catalog, targetTime);
  if (window !== undefined) {
    const { run, bases } = window;
    const through = run.segments.find(({ endMs }) => endMs >= timeMs)?.last ?? run.last;
    const serving = bases.filter((it) => it.timeMs <= timeMs);
    const point = { targetTime, time: new Date(timeMs).toISOString() };
    return resolvedIn(historyOf(catalog, window), serving, point, through);
  }
  const windows = windowsOf(catalog)
    .filter(isOpen)
    .sort((a, b) => a.toMs - b.toMs);
  if (windows.length === 0) throw unavailable(noWindow(catalog));
  const before = windows.findLast(({ toMs }) => toMs < timeMs)?.toMs;
  const after = windows
    .map(({ fromMs }) => fromMs)
    .sort((a, b) => a - b)
    .find((it) => it > timeMs);
  const nearest = [before, after].flatMap((it) => (it === undefined ? [] : utcText(it)));
  const where =
    before === undefined
      ? "before the archive's start"
      : after === undefined
        ? "after the archive's end"
        : "in a gap of the archive";
  const are =
    nearest.length === 1 ? "time that can be restored is" : "times that can be restored are";
  throw unavailable(`${targetTime} is ${where}. The nearest ${are} ${nearest.join(" and ")}.`);
}

function atRevision(catalog: ArchiveContents, targetRevision: number): ResolvedTarget {
  const windows = windowsOf(catalog);
  const having = windows.filter(
    (it) => revisionsOf(it)[0] <= targetRevision && targetRevision <= revisionsOf(it)[1],
  );
  const window = having.at(-1);
  if (window === undefined) {
    if (windows.length === 0) throw unavailable(noWindow(catalog));
    const ends = windows.flatMap(revisionsOf).sort((a, b) => a - b);
    const nearest = [
      ends.findLast((it) => it < targetRevision),
      ends.find((it) => it > targetRevision),
    ];
    throw unavailable(
      `Revision ${targetRevision} is not in the archive. The nearest that can be restored: ` +
        `${nearest.filter((it) => it !== undefined).join(" and ")}. The archive has ${described(windows)}.`,
    );
  }
  const history = historyOf(catalog, window);
  if (!having.every((it) => shareRevisions(historyOf(catalog, it), history))) {
    throw new BackupError(
      "AmbiguousSource",
      `Revision ${targetRevision} is in several histories: ${described(having)}. Nothing was restored. ` +
        "Choose one with --history, or give a time.",
    );
  }
  const { run, bases } = window;
  // A base of the very revision may hold later entries that made none, such as a compaction.
  const earlier = bases.filter(({ manifest }) => manifest.revision < targetRevision);
  const serving = earlier.length > 0 ? earlier : bases.slice(0, 1);
  const through = run.segments.find(({ revision }) => revision >= targetRevision)?.last ?? run.last;
  return resolvedIn(history, serving, { targetRevision }, through);
}

function atIndex(catalog: ArchiveContents, targetIndex: number): ResolvedTarget {
  const windows = windowsOf(catalog);
  if (catalog.histories.length > 1)
    throw new BackupError("InvalidConfig", "--target-index needs --history. Nothing was restored.");
  for (const window of windows) {
    const serving = window.bases.filter(({ index }) => index <= targetIndex);
    if (serving.length > 0 && targetIndex <= window.run.last)
      return resolvedIn(historyOf(catalog, window), serving, { targetIndex }, targetIndex);
  }
  if (windows.length === 0) throw unavailable(noWindow(catalog));
  const entries = windows
    .slice(-namedMax)
    .map(({ bases, run }) => `${bases[0]?.index} to ${run.last}`);
  throw unavailable(
    `Entry ${targetIndex} is not in the archive. The entries ${entries.join(" and ")} can be restored.`,
  );
}
