/** Claims a pair's next epoch (DESIGN.md#claims). */

import { type EpochClaim, offerClaim, type PairStore } from "../archive/index.ts";
import type { ClaimedEpoch } from "../archive-types.ts";
import { BackupError } from "../errors.ts";
import type { PairEpoch, PairEpochs } from "../graph/index.ts";
import { readEpochs } from "./read.ts";

export interface ClaimRequest extends Omit<EpochClaim, "side" | "seenOutcomes"> {
  /**
   * How far the epoch's revisions must begin beyond those of earlier epochs. With 0, they continue
   * at `revision`.
   */
  readonly bump: number;
  /**
   * Whether the claim may follow the newest epoch. It is not called if the storage has none.
   */
  readonly mayFollow: (newest: PairEpoch, past: PastEpochs) => boolean;
}

export interface PastEpochs extends Pick<PairEpochs, "all"> {
  /** This claimant has had an epoch, which another has followed. */
  readonly hadEarlierEpoch: boolean;
}

export type ClaimResult =
  | { readonly hasEpoch: true; readonly claimed: ClaimedEpoch }
  /** `claimed` is set if the claimant was overtaken. */
  | {
      readonly hasEpoch: false;
      readonly claimed: ClaimedEpoch | undefined;
      readonly epochs: PairEpochs;
    };

/** A write fails only if another claim took its number, and `mayFollow` seldom allows another attempt then. */
const writesMax = 5;

/**
 * Claims the next epoch by a compare-and-set on the storage. Rejects if the storage fails, and
 * with ArtifactArchived if the result depends on a record in a cold tier.
 *
 * Each pass reads all epochs, and then writes the next number on the condition that it is free. The
 * write's result is never trusted: only the next read decides, by finding this claimant's ID in the
 * newest epoch. So the call may be killed and repeated, and a repeated call confirms that the epoch
 * is still held.
 *
 * Say both sides have seen epoch 4, and may follow only that. Both write epoch 5, and the storage
 * keeps A's object. In the next pass A finds its own ID, and holds the epoch. B finds an epoch that
 * it may not follow, and is refused. If A's Job dies after the write, its retry finds the same ID,
 * and writes nothing.
 */
export async function claimEpoch(
  pair: PairStore,
  { bump, mayFollow, ...fields }: ClaimRequest,
  nowMs: () => number,
): Promise<ClaimResult> {
  // A standby keeps its ID while it replays more log, and from one handover to the next. So its
  // claim must also have the same revision and handover.
  const isOwn = (claim: EpochClaim | undefined): boolean =>
    claim?.id === fields.id &&
    claim.side === pair.side &&
    (fields.sourceHistory === undefined ||
      (claim.sourceRevision === fields.sourceRevision && claim.handover === fields.handover));
  for (let writes = 0; ; writes++) {
    const time = new Date(nowMs()).toISOString();
    const epochs = await readEpochs(pair);
    const newest = epochs.all.at(-1);
    const own = epochs.all.findLast(({ claim }) => isOwn(claim));
    const claimed = own && { number: own.number, revision: own.claim?.revision, time };
    if (claimed && own === newest) return { hasEpoch: true, claimed };
    const past = { all: epochs.all, hadEarlierEpoch: own !== undefined };
    // Only a claimant that may follow either side goes on without the cold record.
    const unknown = { number: epochs.lastNumber, side: undefined, hasOutcome: false };
    if (epochs.coldProblem !== undefined && !mayFollow(unknown, past))
      throw new BackupError("ArtifactArchived", epochs.coldProblem);
    const isVoid = fields.handover !== undefined && epochs.voided.some(isOwn);
    if (isVoid || (newest && !mayFollow(newest, past))) return { hasEpoch: false, claimed, epochs };
    if (writes === writesMax) {
      const message = `${pair.destination.uri} does not list the claim of ${pair.side} as its newest epoch, after ${writesMax} writes.`;
      throw new BackupError("DestinationFailed", message, { transient: true });
    }
    await offerClaim(pair, epochs.lastNumber + 1, {
      ...fields,
      side: pair.side,
      revision: fields.revision && firstRevision(fields.revision, bump, epochs),
      seenOutcomes: epochs.seenOutcomes,
    });
  }
}

/**
 * The revision at which the new epoch begins. Members may acknowledge writes and be lost before
 * they store any. Only their claim then shows which revisions they used. For example, two restores
 * of revision 300 would both begin at 1,000,000,300. The second finds that in the first one's
 * claim, and begins at 2,000,000,300. As in ../restore/bump.ts, half a bump counts as enough
 * headroom.
 */
function firstRevision(revision: number, bump: number, { all }: PairEpochs): number {
  const highest = all.reduce((most, { claim }) => Math.max(most, claim?.revision ?? 0), 0);
  const hasHeadroom = bump === 0 || highest === 0 || revision - highest >= bump / 2;
  return hasHeadroom ? revision : Math.max(highest, revision) + bump;
}

/** A sentence about who has the newest epoch. */
export function takenText({ all }: PairEpochs): string {
  const { number, side } = all.at(-1) ?? {};
  return side === undefined
    ? `The claim of epoch ${number} is damaged, so either side may have it.`
    : `Epoch ${number} was taken by other members, of ${side}.`;
}
