/** Finds the stored line that a running cluster continues (DESIGN.md). */

import { sequenceOf } from "../catalog/manifests.ts";
import {
  areAtOnePlace,
  clusterIdOf,
  type Line,
  lineageRefsOf,
  placeOf,
  type StoredState,
} from "../graph/index.ts";
import type { Evidence } from "./hashes.ts";
import {
  hasItsId,
  hasItsLabel,
  isAtSameAddress,
  membersKeepLogFor,
  type RunningCluster,
} from "./running.ts";

/** Each comparison may make the member read all of its data. */
const comparedMax = 3;

/**
 * Whether the line may be the cluster's own although the line does not have the cluster's data ID,
 * because no record shows a difference.
 */
function mayBeItsOwn(own: RunningCluster, line: Line): boolean {
  const { identity } = own;
  if (clusterIdOf(line.newest) !== own.clusterID) return false;
  if (membersKeepLogFor(own, line)) return true;
  if (identity === undefined || identity.isLate) return true;
  // An older program may have saved this cluster without its ID. If the cluster was restored, its
  // own backups have a higher revision than the one that was restored (`parentRevision`). A backup
  // at or below that is its parent's.
  const revision = line.backups.at(-1)?.revision ?? 0;
  return line.ids.length === 0 && revision > (identity.parentRevision ?? 0);
}

const storedHere = (own: RunningCluster, { states }: Line): StoredState[] =>
  states.filter((it) => areAtOnePlace(placeOf(it), own));

/**
 * Whether the line has ever stored from this address. Its last address may be another one, because
 * a copy of the disk may run elsewhere and store into the same line. The line then looks as if the
 * cluster had moved there.
 */
const hasRunHere = (own: RunningCluster, line: Line): boolean => storedHere(own, line).length > 0;

/**
 * When a writer at this address last recorded the line, or else when the line began. A backup Job
 * that could not list the storage knew no lines, so its backup has no `origin.line` and does not
 * count.
 */
function lastChosen(own: RunningCluster, line: Line): number {
  const last = storedHere(own, line).findLast(({ origin }) => origin?.line !== undefined);
  return last === undefined ? line.since : sequenceOf(last);
}

/** The lines that the cluster may continue, the likeliest first. */
export function candidatesOf(own: RunningCluster, lines: readonly Line[]): Line[] {
  const byId = lines.filter(
    (it) => hasItsId(own, it) || (membersKeepLogFor(own, it) && mayBeItsOwn(own, it)),
  );
  const byLabels = lines.filter(
    (it) => mayBeItsOwn(own, it) && (own.givenLabels === undefined || hasItsLabel(own, it)),
  );
  const rankOf = (line: Line): number =>
    Number(hasRunHere(own, line)) + Number(hasItsLabel(own, line));
  // The line that was recorded last wins a tie. So a cluster that has returned to an earlier line
  // stays there, even when its log has become too short to repeat the proof.
  return (byId.length > 0 ? byId : byLabels)
    .reverse()
    .sort((a, b) => rankOf(b) - rankOf(a) || lastChosen(own, b) - lastChosen(own, a))
    .slice(0, comparedMax);
}

/**
 * Returns the line that the cluster continues, or undefined if it begins one.
 *
 * The candidates are compared in order. A line with the cluster's ID needs no proof at first: it is
 * enough that nothing contradicts it. That changes once the cluster has contradicted such a line at
 * its own address.
 *
 * Say line A has saved revision 100. The data directory is rolled back to 50, and begins line A.2,
 * which saves revision 200. It is then rolled back to 150, which contradicts A.2. A may show no
 * contradiction, because 150 is beyond 100 and the old entries are compacted. But the cluster lacks
 * A's writes after 50. If it continued A, its retention would delete the only backups with those
 * writes. So A now needs an equal entry or hash, or members that still keep their log for one of
 * A's archived logs. Otherwise the cluster begins A.3.
 *
 * If no candidate gives any evidence, the likeliest one is presumed, provided that it has the
 * cluster's label or address.
 */
export async function continuedLine(
  own: RunningCluster,
  lines: readonly Line[],
  compare: (line: Line, how: { needsProof: boolean }) => Promise<Evidence>,
): Promise<Line | undefined> {
  let presumed: Line | undefined;
  // Set once a line with the cluster's ID and address has been ruled out.
  let needsProof = false;
  for (const [at, line] of candidatesOf(own, lines).entries()) {
    const evidence = await compare(line, { needsProof });
    const isKnown = (hasItsId(own, line) && !needsProof) || membersKeepLogFor(own, line);
    // A copied disk has the same hash as its idle original. So the presumed line gets a full
    // comparison too, and wins if both match.
    if (
      evidence === "Same" &&
      presumed &&
      (await compare(presumed, { needsProof: true })) === "Same"
    )
      return presumed;
    if (evidence === "Same" || (evidence === "None" && isKnown)) return line;
    needsProof ||= hasItsId(own, line) && hasRunHere(own, line);
    // A compaction can remove all evidence. Without the presumption, every nightly backup would
    // begin a line.
    const isLikely = at === 0 && (hasItsLabel(own, line) || isAtSameAddress(own, line));
    if (evidence === "None" && isLikely && !wasRestoredFromItsEnd(own, line)) presumed = line;
  }
  return presumed;
}

/**
 * Whether the members were restored from a backup of this line after the line stored its newest
 * state: the members name the line as a parent, and that state does not. They then begin a new
 * line. A state without recorded parents proves nothing.
 */
const wasRestoredFromItsEnd = ({ parentRefs }: RunningCluster, line: Line): boolean =>
  lineageRefsOf(line).some(
    (ref) => parentRefs.includes(ref) && line.newest.origin?.parents?.includes(ref) === false,
  );
