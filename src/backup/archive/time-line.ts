/** Sums up a catalog as the times that can be restored, and those that cannot. Does no I/O. */

import type { Gap, ProvenWindow, TimeRange } from "../archive-types.ts";
import {
  type ArchiveContents,
  type ArchivedHistory,
  type ArchiveWindow,
  isOpen,
  windowsOf,
} from "./contents.ts";
import { ancestryOf, endOf, headsOf, linesOf } from "./descent.ts";
import { joinProofs } from "./proofs.ts";

export interface ListedWindow extends TimeRange {
  readonly history: string;
  readonly firstRevision: number;
  readonly lastRevision: number;
  /** Oldest first. */
  readonly bases: readonly { readonly key: string; readonly time: string }[];
}

export interface TimeLine {
  /** In order of their starts. Windows of two histories may overlap. */
  readonly windows: readonly ListedWindow[];
  readonly firstRestorableTime?: string;
  readonly lastRestorableTime?: string;
  /** Oldest first. The last may follow the last window, if newer log has no base. */
  readonly gaps: readonly Gap[];
  readonly proven?: ProvenWindow;
  /** Set if the newest proof has failed. */
  readonly proofProblem?: string;
  /** The stored log, without the bases. */
  readonly logBytes: number;
}

const timeOf = (ms: number): string => new Date(ms).toISOString();
const rangeOf = (fromMs: number, toMs: number): TimeRange => ({
  from: timeOf(fromMs),
  to: timeOf(toMs),
});

/** The revisions that a window can restore. */
export const revisionsOf = ({ bases, run }: ArchiveWindow): readonly [number, number] => [
  bases[0]?.manifest.revision ?? 0,
  Math.max(run.revision, bases.at(-1)?.manifest.revision ?? 0),
];

/** Give it the histories of one family. */
export function timeLineOf(catalog: Pick<ArchiveContents, "histories">): TimeLine {
  const { histories } = catalog;
  const byStart = windowsOf(catalog)
    .filter(isOpen)
    .sort((a, b) => a.fromMs - b.fromMs);
  const head = linesOf(headsOf(histories)).at(-1);
  const [first, last] = [byStart[0], head?.windows.findLast(isOpen) ?? byStart.at(-1)];
  const proofs = histories.flatMap((it) => it.proofs).sort((a, b) => a.timeMs - b.timeMs);
  const proofProblem = proofs.at(-1)?.problem;
  const proven = histories
    .flatMap((it) => provenIn(it) ?? [])
    .sort((a, b) => (a.to < b.to ? -1 : 1))
    .at(-1);
  return {
    windows: byStart.map(listedWindow),
    ...(first &&
      last && { firstRestorableTime: timeOf(first.fromMs), lastRestorableTime: timeOf(last.toMs) }),
    gaps: gapsOf(histories, byStart),
    ...(proven && { proven }),
    ...(proofProblem !== undefined && { proofProblem }),
    logBytes: histories.flatMap((it) => it.segments).reduce((sum, it) => sum + it.sizeBytes, 0),
  };
}

/**
 * The time before which all writes of the history's cluster can be restored. Undefined if nothing of it can.
 * Another cluster's log proves nothing, nor does what an ancestor has stored since its descendant began.
 */
export function completeMsOf(
  history: ArchivedHistory,
  histories: readonly ArchivedHistory[],
): number | undefined {
  let limitMs = Number.POSITIVE_INFINITY;
  for (const id of ancestryOf(history, histories)) {
    const ancestor = histories.find((it) => it.id === id);
    if (ancestor === undefined) continue;
    const window = ancestor.windows.findLast(isOpen);
    if (window !== undefined) return Math.min(window.toMs, limitMs);
    limitMs = Math.min(limitMs, Date.parse(ancestor.beginTime));
  }
  return undefined;
}

function listedWindow(window: ArchiveWindow): ListedWindow {
  const [firstRevision, lastRevision] = revisionsOf(window);
  const bases = window.bases.map(({ manifest, timeMs }) => ({
    key: manifest.key,
    time: timeOf(timeMs),
  }));
  return {
    history: window.history,
    ...rangeOf(window.fromMs, window.toMs),
    firstRevision,
    lastRevision,
    bases,
  };
}

function gapsOf(histories: readonly ArchivedHistory[], byStart: readonly ArchiveWindow[]): Gap[] {
  const gaps: Gap[] = [];
  let reached: ArchiveWindow | undefined;
  const add = (id: string, toMs: number): void => {
    if (reached === undefined || toMs <= reached.toMs) return;
    gaps.push({ ...rangeOf(reached.toMs, toMs), cause: causeOf(histories, reached.history, id) });
  };
  for (const window of byStart) {
    add(window.history, window.fromMs);
    if (window.toMs >= (reached?.toMs ?? 0)) reached = window;
  }
  const newest = histories.map(endOf).findLast(({ endMs }) => endMs > 0);
  if (newest === undefined) return gaps;
  // The log may pass the start of a window that is not open yet, before anybody looks again.
  const last = windowsOf({ histories }).findLast(({ history }) => history === newest.history);
  add(newest.history, Math.max(newest.endMs, last?.fromMs ?? 0));
  return gaps;
}

/** The first history after the gap's start says why the one before it ended. */
function causeOf(
  histories: readonly ArchivedHistory[],
  before: string,
  after: string,
): Gap["cause"] {
  const indexOf = (id: string): number => histories.findIndex((it) => it.id === id);
  const between = histories.slice(indexOf(before) + 1, indexOf(after) + 1);
  const causes = between.map(({ record }) => record?.cause);
  // A history that follows another one is the first of its lineage.
  if (causes.includes("Replaced") || causes.includes("First")) return "Replaced";
  return causes[0] === "FellBehind" ? "FellBehind" : "Missing";
}

/** Only what can still be restored counts as proven. */
function provenIn({ proofs, windows }: ArchivedHistory): ProvenWindow | undefined {
  const joined = joinProofs(proofs);
  const window =
    joined && windows.find(({ run }) => run.after <= joined.toIndex && joined.toIndex <= run.last);
  if (joined === undefined || window === undefined) return undefined;
  const [fromMs, toMs] = [
    Math.max(joined.fromMs, window.fromMs),
    Math.min(joined.toMs, window.toMs),
  ];
  return fromMs < toMs
    ? { ...rangeOf(fromMs, toMs), restoreSeconds: joined.restoreSeconds }
    : undefined;
}
