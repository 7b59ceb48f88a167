/**
 * Summarises an archive as the times that can be restored, and those that cannot. Does no I/O.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import {
  type ArchiveContents,
  type ArchivedHistory,
  type ArchiveStretch,
  hasRestorableTime,
  stretchesOf,
} from "../archive/index.ts";
import { endOf } from "../archive/origin.ts";
import { joinProofs } from "../archive/proofs.ts";
import type { Gap, ProvenRange, TimeRange } from "../archive-types.ts";
import { ancestryOf, liveLogs } from "../graph/index.ts";

export interface ListedStretch extends TimeRange {
  readonly history: string;
  readonly firstRevision: number;
  readonly lastRevision: number;
  /** Oldest first. */
  readonly bases: readonly { readonly key: string; readonly time: string }[];
}

export interface TimeLine {
  /** In order of their starts. Stretches of two histories may overlap. The name is that of the JSON output. */
  readonly windows: readonly ListedStretch[];
  readonly firstRestorableTime?: string;
  readonly lastRestorableTime?: string;
  /** Oldest first. The last may follow the last stretch, if newer log has no base. */
  readonly gaps: readonly Gap[];
  readonly proven?: ProvenRange;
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

/** The revisions that a stretch can restore. */
export const revisionsOf = ({ bases, run }: ArchiveStretch): readonly [number, number] => [
  bases[0]?.manifest.revision ?? 0,
  Math.max(run.revision, bases.at(-1)?.manifest.revision ?? 0),
];

/** Give it the histories of one family. */
export function timeLineOf(archiveContents: Pick<ArchiveContents, "histories">): TimeLine {
  const { histories } = archiveContents;
  const byStart = stretchesOf(archiveContents)
    .filter(hasRestorableTime)
    .sort((a, b) => a.fromMs - b.fromMs);
  const head = liveLogs(histories).at(-1);
  const first = byStart[0];
  const last = head?.stretches.findLast(hasRestorableTime) ?? byStart.at(-1);
  const proofs = histories.flatMap((it) => it.proofs).sort((a, b) => a.timeMs - b.timeMs);
  const proofProblem = proofs.at(-1)?.problem;
  const proven = histories
    .flatMap((it) => provenIn(it) ?? [])
    .sort((a, b) => (a.to < b.to ? -1 : 1))
    .at(-1);
  return {
    windows: byStart.map(listedStretch),
    ...(first &&
      last && { firstRestorableTime: timeOf(first.fromMs), lastRestorableTime: timeOf(last.toMs) }),
    gaps: gapsOf(histories, byStart),
    ...(proven && { proven }),
    ...(proofProblem !== undefined && { proofProblem }),
    logBytes: histories.flatMap((it) => it.segments).reduce((sum, it) => sum + it.sizeBytes, 0),
  };
}

/**
 * The time before which all writes of the history's cluster can be restored. Undefined if nothing
 * can be.
 *
 * A history without a base falls back on its nearest ancestor with one. The ancestor counts only up
 * to the start of its descendant, because what it has stored since is not the descendant's data.
 */
export function completeMsOf(
  history: ArchivedHistory,
  histories: readonly ArchivedHistory[],
): number | undefined {
  let limitMs = Number.POSITIVE_INFINITY;
  for (const id of ancestryOf(history, histories)) {
    const ancestor = histories.find((it) => it.id === id);
    if (ancestor === undefined) continue;
    const stretch = ancestor.stretches.findLast(hasRestorableTime);
    if (stretch !== undefined) return Math.min(stretch.toMs, limitMs);
    limitMs = Math.min(limitMs, Date.parse(ancestor.beginTime));
  }
  return undefined;
}

function listedStretch(stretch: ArchiveStretch): ListedStretch {
  const [firstRevision, lastRevision] = revisionsOf(stretch);
  const bases = stretch.bases.map(({ manifest, timeMs }) => ({
    key: manifest.key,
    time: timeOf(timeMs),
  }));
  return {
    history: stretch.history,
    ...rangeOf(stretch.fromMs, stretch.toMs),
    firstRevision,
    lastRevision,
    bases,
  };
}

function gapsOf(histories: readonly ArchivedHistory[], byStart: readonly ArchiveStretch[]): Gap[] {
  const gaps: Gap[] = [];
  let reached: ArchiveStretch | undefined;
  const add = (id: string, toMs: number): void => {
    if (reached === undefined || toMs <= reached.toMs) return;
    gaps.push({ ...rangeOf(reached.toMs, toMs), cause: causeOf(histories, reached, id) });
  };
  for (const stretch of byStart) {
    add(stretch.history, stretch.fromMs);
    if (stretch.toMs >= (reached?.toMs ?? 0)) reached = stretch;
  }
  const newest = histories.map(endOf).findLast(({ endMs }) => endMs > 0);
  if (newest === undefined) return gaps;
  // A stretch whose base is ahead of the log has no restorable time yet. The gap reaches up to that
  // base, because the log may get there before the next listing.
  const last = stretchesOf({ histories }).findLast(({ history }) => history === newest.history);
  add(newest.history, Math.max(newest.endMs, last?.fromMs ?? 0));
  return gaps;
}

/** The cause is recorded by the histories that began after the gap's start. */
function causeOf(
  histories: readonly ArchivedHistory[],
  before: ArchiveStretch,
  after: string,
): Gap["cause"] {
  const indexOf = (id: string): number => histories.findIndex((it) => it.id === id);
  const ended = histories[indexOf(before.history)];
  const between = histories.slice(indexOf(before.history) + 1, indexOf(after) + 1);
  const causes = between.map(({ record }) => record?.cause);
  // First means the first of its lineage. After another history, that too shows replaced data.
  if (causes.includes("Replaced") || causes.includes("First")) return "Replaced";
  if (causes[0] === "FellBehind") return "FellBehind";
  // A record has the cause Missing for a switch of encryption too, because 0.16 reads no other.
  const [next] = between;
  const isWhole = ended !== undefined && endOf(ended).last <= before.run.last;
  const hasSwitched = next && (next.encryption === undefined) !== (ended?.encryption === undefined);
  return isWhole && hasSwitched ? "EncryptionChanged" : "Missing";
}

/** Only what can still be restored counts as proven. */
function provenIn({ proofs, stretches }: ArchivedHistory): ProvenRange | undefined {
  const joined = joinProofs(proofs);
  const stretch =
    joined &&
    stretches.find(({ run }) => run.after <= joined.toIndex && joined.toIndex <= run.last);
  if (joined === undefined || stretch === undefined) return undefined;
  const fromMs = Math.max(joined.fromMs, stretch.fromMs);
  const toMs = Math.min(joined.toMs, stretch.toMs);
  return fromMs < toMs
    ? { ...rangeOf(fromMs, toMs), restoreSeconds: joined.restoreSeconds }
    : undefined;
}
