/**
 * Decides which side of a pair may serve (../archive/DESIGN.md#pairs). Does no I/O, and reads no
 * clock.
 *
 * A takeover is a stored record (an outcome) that one side became the primary: by a planned
 * handover, by a promotion, or by the user's choice. A cluster has ended if it has stored no write
 * after the takeover from it, and is open otherwise.
 */

import { type HandoverNote, hasClosedSource, isUnreadable } from "../archive/index.ts";
import { sequenceOf } from "../catalog/manifests.ts";
import { clusterIdOf, isBackup, revisionOf } from "./states.ts";
import { nameOf } from "./successors.ts";
import type { Graph } from "./types.ts";

/** A history or a backup. */
export interface StoredByCluster {
  readonly clusterID: string;
  readonly sequence: number;
  readonly revision: number;
  readonly history?: string;
  readonly isRestorable: boolean;
}

export interface StoredSide {
  /** `<namespace>/<name>`. */
  readonly name: string;
  readonly stored: readonly StoredByCluster[];
  /** The outcomes by which a standby has taken over from this side. */
  readonly takeovers: readonly HandoverNote[];
  /**
   * New members of this side have claimed the right to serve (an epoch), after all takeovers of
   * either side.
   */
  readonly isLastClaimant?: boolean;
}

/** The last cluster that has stored under a side's name. */
export interface LastCluster {
  readonly side: string;
  readonly clusterID: string;
  readonly revision: number;
  /** The takeover that has ended this cluster. Undefined if the cluster is open. */
  readonly end: HandoverNote | undefined;
}

/**
 * Reduces a side's graph to what the functions below need. Outcomes name a cluster by its cluster
 * ID or by a history, so lines play no part.
 */
export function sideOf({ own, lines, verified }: Graph): StoredSide {
  const stored = lines.flatMap(({ states }) =>
    states.map((state) => ({
      clusterID: clusterIdOf(state),
      sequence: sequenceOf(state),
      revision: revisionOf(state),
      ...(isBackup(state)
        ? { isRestorable: verified.has(state) }
        : { isRestorable: state.stretches.length > 0, history: state.id }),
    })),
  );
  return { name: nameOf(own), stored, takeovers: own.takeovers ?? [] };
}

/**
 * Whether `a` is known to precede `b`. `turn` numbers the outcomes of a pair, and an outcome of an
 * older release has none. Such an outcome counts as the earlier one, unless its revision is higher.
 * A user's choice of a side, which has `abandons`, is later in any case.
 */
function isBefore(a: HandoverNote, b: HandoverNote): boolean {
  if (b.turn === undefined) return false;
  if (a.turn !== undefined) return a.turn < b.turn;
  return b.abandons !== undefined || (a.revision ?? 0) <= (b.revision ?? 0);
}

const latestOf = (notes: readonly HandoverNote[]): HandoverNote[] =>
  notes.filter((it) => !notes.some((later) => isBefore(it, later)));

const isAbout = ({ abandons, history }: HandoverNote, stored: StoredByCluster): boolean =>
  abandons === stored.clusterID || (history !== undefined && history === stored.history);

/** The cluster that has stored the last of `objects`. Undefined if `objects` is empty. */
export function lastClusterOf(side: StoredSide, objects = side.stored): LastCluster | undefined {
  const { clusterID } = objects.toSorted((a, b) => a.sequence - b.sequence).at(-1) ?? {};
  if (clusterID === undefined) return undefined;
  const own = side.stored.filter((it) => it.clusterID === clusterID);
  const revision = own.reduce((most, it) => Math.max(most, it.revision), 0);
  const ends = side.takeovers.filter(
    (note) => own.some((it) => isAbout(note, it)) && revision <= (note.revision ?? 0),
  );
  return { side: side.name, clusterID, revision, end: latestOf(ends).at(-1) };
}

/**
 * What a side has stored since it last took over. It was a standby then, so all its earlier
 * clusters have ended, even if one of them stored more after its own handover.
 */
function storedSinceTakeover(side: StoredSide, sides: readonly StoredSide[]): StoredByCluster[] {
  const taken = sides
    .flatMap(({ takeovers }) => takeovers)
    .filter(({ standby, history }) => standby === side.name && history !== undefined);
  const earlier = side.takeovers.filter((it) => taken.some((later) => isBefore(it, later)));
  const named = side.stored.filter((it) => earlier.some((note) => isAbout(note, it)));
  const sequence = named.reduce((most, it) => Math.max(most, it.sequence), 0);
  const superseded = new Set(
    side.stored.flatMap((it) => (it.sequence <= sequence ? it.clusterID : [])),
  );
  return side.stored.filter(({ clusterID }) => !superseded.has(clusterID));
}

/** The side's last cluster, unless that has ended. */
export function openClusterOf(
  side: StoredSide,
  sides: readonly StoredSide[],
): LastCluster | undefined {
  const last = lastClusterOf(side, storedSinceTakeover(side, sides));
  return last?.end === undefined ? last : undefined;
}

/**
 * The sides that may have served last. Returns none if nothing is stored, and both if only the user
 * can decide. A side may serve only if it is the sole result, so this is the guard against split
 * brain.
 *
 * A side counts if its last cluster has not ended. The side that took over last may count too,
 * because it can serve before it has stored anything.
 *
 * - A hands over to B at revision 5, and B has stored nothing. A has ended, so B is the primary.
 * - A is then reopened by consent, and stores more. If B has still stored nothing, A is the primary,
 *   because the user has overruled the handover. If B has stored too, both may be.
 * - B is promoted at revision 5 without a handover, and A stores revision 6. Both may be the
 *   primary, even if B has stored nothing, because nobody has stopped A or overruled B.
 */
export function possiblePrimaries(sides: readonly StoredSide[]): string[] {
  const open = sides.flatMap((it) => openClusterOf(it, sides)?.side ?? []);
  const latest = latestOf(sides.flatMap(({ takeovers }) => takeovers));
  // The last side to take over counts, unless its source had closed for it and a side has data that
  // has not ended. Such a source reopens only with the user's consent.
  const byOutcomes = latest
    .filter((it) => open.length === 0 || !hasClosedSource(it))
    .map(({ standby }) => standby ?? "");
  const names = sides.map(({ name }) => name);
  const claimant = sides.find((it) => it.isLastClaimant);
  // A later claim normally replaces the outcomes. They still count if one has no `turn` or is
  // unreadable, because it may then be later than the claim. A standby outside the pair claims
  // nothing.
  const isUnclear = latest.some((it) => isUnreadable(it) || it.turn === undefined);
  let lastToTakeOver = byOutcomes;
  if (claimant) lastToTakeOver = isUnclear ? [claimant.name, ...byOutcomes] : [claimant.name];
  // If an unknown standby has taken over, neither side may decide alone.
  const hasOutsider = lastToTakeOver.some((it) => !names.includes(it));
  return names.filter((it) => hasOutsider || open.includes(it) || lastToTakeOver.includes(it));
}

/** Whether exactly one side may serve, and it is this one. */
export function isSolePrimary(sides: readonly StoredSide[], name: string): boolean {
  const primaries = possiblePrimaries(sides);
  return primaries.length === 1 && primaries[0] === name;
}

/** The cluster with the newest data that can be restored. One that the user has given up comes last. */
export function newestRestorableCluster(
  sides: readonly StoredSide[],
  primary: string,
): LastCluster | undefined {
  const restorable = (side: StoredSide): StoredByCluster[] =>
    storedSinceTakeover(side, sides).filter((it) => it.isRestorable);
  const rank = ({ side, end }: LastCluster): number => {
    // From worst to best: given up, ended, open on the other side, and open on the primary's.
    if (end !== undefined) return end.abandons === undefined ? 1 : 0;
    return side === primary ? 3 : 2;
  };
  return sides
    .flatMap((it) => lastClusterOf(it, restorable(it)) ?? [])
    .sort((a, b) => rank(a) - rank(b) || a.revision - b.revision)
    .at(-1);
}
