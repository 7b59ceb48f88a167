/** Decides how a side without members starts (src/backup/archive/DESIGN.md#pairs). */

import { claimHandover, nextOutcomeNumber, type PairStore } from "../archive/index.ts";
import { claimEpoch, takenText } from "../epochs/claim.ts";
import { placeOf } from "../epochs/read.ts";
import { BackupError } from "../errors.ts";
import {
  isSolePrimary,
  type LastCluster,
  lastClusterOf,
  newestRestorableCluster,
  openClusterOf,
  type PairEpoch,
  type PairEpochs,
  possiblePrimaries,
  type StoredSide,
} from "../graph/index.ts";
import type { PairQuestion } from "../options.ts";

type Sides = readonly [own: StoredSide, other: StoredSide];

/**
 * What this side does. Follow: become the other side's standby. Begin: start an empty cluster.
 * Restore: serve from the stored data of `newest`.
 */
type PairVerdict =
  | { readonly kind: "Follow" }
  | { readonly kind: "Begin" }
  | { readonly kind: "Restore"; readonly newest: LastCluster | undefined }
  | { readonly kind: "Wait"; readonly why: string };

/**
 * Whether the other side alone may serve, and has a log with a base from which a standby would get
 * its data.
 */
function canFollow(sides: Sides): boolean {
  const [, { name, stored }] = sides;
  const newest = newestRestorableCluster(sides, name);
  const hasLog = stored.some(
    (it) => it.clusterID === newest?.clusterID && it.history !== undefined && it.isRestorable,
  );
  return isSolePrimary(sides, name) && hasLog && newest?.end === undefined;
}

/** Whether neither side has stored data or a takeover. The storage may still have claims. */
const isBlank = (sides: Sides): boolean =>
  sides.every(({ stored, takeovers }) => stored.length + takeovers.length === 0);

/**
 * Stores the user's choice of a side as an outcome, unless the storage already gives a clear
 * answer. Later lookups then need no consent. `epochs` must have been read before `sides`, so that
 * the choice cannot overtake an epoch that was claimed in between.
 */
export async function recordChoice(
  pair: PairStore,
  { sides, epochs }: { readonly sides: Sides; readonly epochs: PairEpochs | undefined },
  keep: "own" | "other",
): Promise<void> {
  const [own, other] = sides;
  const primaries = possiblePrimaries(sides);
  const isNeeded =
    keep === "own" ? primaries.includes(other.name) && !canFollow(sides) : primaries.length > 1;
  if (!isNeeded || isBlank(sides)) return;
  const [winner, loser] = keep === "own" ? sides : [other, own];
  // Only a cluster that no takeover has ended is given up. One that has ended cannot cause split
  // brain, and may have the newest data.
  const { clusterID: abandons = "none", revision = 0 } = openClusterOf(loser, sides) ?? {};
  const outcomeNumber = await nextOutcomeNumber(sides.map(({ name }) => placeOf(pair, name)));
  const id = `chosen-${outcomeNumber}`;
  const forWinner = { ...pair, side: winner.name, otherSide: loser.name };
  // A pair without any claim is ordered by its outcomes alone. An unreadable claim counts too.
  const hasClaims = epochs?.all.some((it) => it.claimedMs !== undefined) === true;
  const claim = hasClaims ? await claimChoice(forWinner, id, epochs) : undefined;
  const note = {
    says: "Taken",
    standby: winner.name,
    abandons,
    revision,
    turn: outcomeNumber,
  } as const;
  await claimHandover(placeOf(pair, loser.name), id, "outcome", {
    ...note,
    ...(claim && { claim }),
  });
}

/**
 * Resolves to the number of the chosen side's epoch. It claims a new one only if that side does not
 * have the newest.
 */
async function claimChoice(pair: PairStore, id: string, epochs: PairEpochs): Promise<number> {
  const newest = epochs.all.at(-1);
  if (newest?.side === pair.side && newest.claim) return newest.number;
  const mayFollow = ({ number }: PairEpoch): boolean => number <= epochs.lastNumber;
  const result = await claimEpoch(pair, { id, bump: 0, mayFollow }, Date.now);
  if (!result.hasEpoch)
    throw new BackupError("TurnTaken", takenText(result.epochs), { transient: true });
  return result.claimed.number;
}

/**
 * Throws if this side's newest data cannot be restored. Falling back to an earlier epoch needs the
 * user's consent, because that data may be months old, and a damaged or deleted base may still be
 * repaired.
 */
function assertWhole(sides: Sides, uri: string): void {
  const [own] = sides;
  const newest = newestRestorableCluster(sides, own.name);
  const open = openClusterOf(own, sides);
  const lack = `${own.name} has served last, but ${uri} has no verified backup of that data.`;
  if (newest === undefined) throw new BackupError("NoVerifiedBackup", lack);
  if (newest.end?.abandons !== undefined) {
    const left = `Only the state of ${newest.side} at revision ${newest.revision} can be restored, which you had given up.`;
    throw new BackupError("ArtifactMissing", `${lack} ${left}`);
  }
  // A log without entries shows no revision, and writes may have come before it.
  if (newest.end === undefined || open === undefined || open.revision === newest.revision) return;
  const loss = `Only the state of ${newest.side} at revision ${newest.revision} can be restored, without any later writes.`;
  throw new BackupError("ArtifactMissing", `${lack} ${loss}`);
}

/** Throws BackupError if only the user can decide. `uri` is for messages. */
export function verdictOf(
  sides: Sides,
  { keep, mayBegin }: Omit<PairQuestion, "other">,
  uri: string,
): PairVerdict {
  const [own, other] = sides;
  const [primary, secondPrimary] = possiblePrimaries(sides);
  if (secondPrimary !== undefined) {
    const ends = sides.map((it) => `${it.name} at revision ${lastClusterOf(it)?.revision ?? 0}`);
    const message = `Each side may have writes that the other lacks. Their data in ${uri} ends for ${ends.join(", and for ")}.`;
    throw new BackupError("SidesDiverged", message);
  }
  if (canFollow(sides)) return { kind: "Follow" };
  const hasNoData = primary === undefined || isBlank(sides);
  if (hasNoData && keep === "own") return { kind: "Begin" };
  if (primary === other.name) {
    const why = `${other.name} holds the newest epoch, but it has stored no log with a base in ${uri}.`;
    return { kind: "Wait", why };
  }
  if (hasNoData) {
    const why = `Neither side has stored anything in ${uri}. The first side begins once it is the primary.`;
    return mayBegin ? { kind: "Begin" } : { kind: "Wait", why };
  }
  if (keep !== "own") assertWhole(sides, uri);
  return { kind: "Restore", newest: newestRestorableCluster(sides, own.name) };
}
