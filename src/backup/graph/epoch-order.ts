/**
 * Merges a pair's claims and outcomes into one sequence (../epochs/DESIGN.md#stored). Does no I/O,
 * and reads no clock.
 */

import type { EpochClaim, HandoverNote, StoredClaim } from "../archive/index.ts";

/** One period in which one set of members may serve. Stored objects and JSON fields call it a turn. */
export interface PairEpoch
  extends Pick<EpochClaim, "sourceHistory" | "sourceRevision" | "handover"> {
  readonly number: number;
  /** Undefined if its claim is damaged, and no outcome names the side either. */
  readonly side: string | undefined;
  /** Absent if only an outcome shows the epoch. */
  readonly claim?: EpochClaim | undefined;
  /** When the claim was stored, by the storage's clock. */
  readonly claimedMs?: number;
  /** Whether a stored outcome, of a handover or a promotion, belongs to this epoch. */
  readonly hasOutcome: boolean;
}

export interface PairEpochs {
  /** The oldest first, without the takeovers of voided handovers. */
  readonly all: readonly PairEpoch[];
  /** The claims of those takeovers. */
  readonly voided: readonly EpochClaim[];
  /** The highest number in use, or 0. */
  readonly lastNumber: number;
  /** The value that the next claim records as its `seenOutcomes`. */
  readonly seenOutcomes: number;
}

/** `outcomes` has those of both sides: by the name that stores them, and then by the handover's ID. */
export function orderEpochs(
  claims: readonly StoredClaim[],
  outcomes: ReadonlyMap<string, ReadonlyMap<string, HandoverNote>>,
): PairEpochs {
  const notes = [...outcomes.values()].flatMap((byId) => [...byId]);
  // A takeover's claim is void if its source, the other side, has stored the outcome Voided.
  const isVoid = (claim: EpochClaim | undefined): boolean =>
    [...outcomes].some(
      ([name, byId]) => name !== claim?.side && byId.get(claim?.handover ?? "")?.says === "Voided",
    );
  const claimed = claims
    .filter(({ claim }) => !isVoid(claim))
    .map(({ number, claim, storedMs }) => ({
      number,
      side: claim?.side,
      claim,
      claimedMs: storedMs,
      sourceHistory: claim?.sourceHistory,
      sourceRevision: claim?.sourceRevision,
      handover: claim?.handover,
      hasOutcome: notes.some(([, note]) => note.claim === number),
    }));
  // A takeover by one of the two sides is an epoch even without a readable claim, as an older image
  // leaves it.
  const unclaimed = notes.flatMap(([id, note]): PairEpoch[] => {
    const { says, turn, standby = "" } = note;
    if (says !== "Taken" || turn === undefined || !outcomes.has(standby)) return [];
    if (claims.some(({ number, claim }) => claim && number === note.claim)) return [];
    return [
      {
        number: note.claim ?? epochOfOutcome(turn, claims),
        side: standby,
        sourceHistory: note.history,
        sourceRevision: note.revision,
        // `folder` is the ID of the standby's data directory. Only the outcome of a real handover
        // has one.
        handover: note.folder && id,
        hasOutcome: true,
      },
    ];
  });
  const all = [...claimed, ...unclaimed].sort((a, b) => a.number - b.number);
  return {
    all,
    voided: claims.flatMap(({ claim }) => (claim && isVoid(claim) ? claim : [])),
    lastNumber: Math.max(all.at(-1)?.number ?? 0, claims.at(-1)?.number ?? 0),
    // The count alone would fall if a user deleted one side's folder.
    seenOutcomes: notes.reduce((most, [, { turn = 0 }]) => Math.max(most, turn), notes.length),
  };
}

/**
 * The epoch of an outcome that names no claim. Older releases number their outcomes by counting
 * outcomes, and know nothing of claims. Such an outcome counts on from the last claim that has not
 * seen it. For example, claim 7 has seen two outcomes, and an older image then stores a promotion
 * as the third. That is epoch 8, and the next claim is 9.
 */
function epochOfOutcome(outcomeNumber: number, claims: readonly StoredClaim[]): number {
  const before = claims.findLast(
    ({ claim }) => claim !== undefined && claim.seenOutcomes < outcomeNumber,
  );
  return before?.claim ? before.number + outcomeNumber - before.claim.seenOutcomes : outcomeNumber;
}

/** The side that has the newest epoch, if only a claim shows that epoch, and no outcome. */
export function lastClaimant({ all }: PairEpochs): string | undefined {
  const newest = all.at(-1);
  return newest?.hasOutcome ? undefined : newest?.side;
}
