/** The claims of a pair's standby (DESIGN.md#claims). */

import { type PairStore, probeClaims } from "../archive/index.ts";
import type { ClaimedEpoch } from "../archive-types.ts";
import { BackupError } from "../errors.ts";
import type { PairEpoch } from "../graph/index.ts";
import type { Claimant } from "../options.ts";
import { claimEpoch } from "./claim.ts";
import { readEpochs } from "./read.ts";

/** How long the source's new members get to store their log. The operator trusts a claim for half of this. */
const startMs = 120_000;

/** How far the standby has replayed. */
export interface ReplayedSource {
  readonly sourceHistory: string;
  readonly sourceRevision: number;
}

interface PromotionStart {
  /** With the bump. */
  readonly revision: number;
  readonly bump: number;
  /** When the user asked for the promotion, if that is known. */
  readonly chosenAt?: string | undefined;
}

export class StandbyClaims {
  readonly #pair: PairStore;
  readonly #claimant: Claimant;
  readonly #nowMs: () => number;
  readonly #monotonicMs: () => number;
  /** The source's epoch that a promotion waits for, and since when by the monotonic clock. */
  #awaited = { number: 0, at: 0 };

  constructor(
    pair: PairStore,
    claimant: Claimant,
    nowMs: () => number,
    monotonicMs = (): number => performance.now(),
  ) {
    this.#pair = pair;
    this.#claimant = claimant;
    this.#nowMs = nowMs;
    this.#monotonicMs = monotonicMs;
  }

  /**
   * Call it before the source may close. It rejects if a claim would fail, and fills the cache for
   * the claim's reads.
   */
  async prepare(): Promise<void> {
    await Promise.all([probeClaims(this.#pair), readEpochs(this.#pair)]);
  }

  /** Undefined if the handover is void, or if the source has newer members than those that have closed. */
  async takeOver(handover: string, source: ReplayedSource): Promise<ClaimedEpoch | undefined> {
    const mayFollow = (newest: PairEpoch): boolean => !this.#isAhead(newest, source);
    const revision = source.sourceRevision;
    const request = { ...this.#claimant, ...source, handover, revision, bump: 0, mayFollow };
    const result = await claimEpoch(this.#pair, request, this.#nowMs);
    return result.hasEpoch ? result.claimed : undefined;
  }

  /** Rejects with TurnTaken while the promotion has to wait. */
  async promote(
    source: ReplayedSource,
    start: PromotionStart,
    isForced: boolean,
  ): Promise<ClaimedEpoch> {
    const mayFollow = (newest: PairEpoch): boolean =>
      isForced || !this.#sourceMayBeStarting(newest, source);
    const request = { ...this.#claimant, ...source, ...start, mayFollow };
    const result = await claimEpoch(this.#pair, request, this.#nowMs);
    if (result.hasEpoch) return result.claimed;
    const message = `New members of ${this.#pair.otherSide} have claimed epoch ${this.#awaited.number}, and get ${startMs / 1000} s to store their log.`;
    throw new BackupError("TurnTaken", message, { transient: true });
  }

  /**
   * Whether the source has new members whose log the standby lacks. New members begin far above the
   * earlier revisions (a bump), so the revision shows that.
   */
  #isAhead({ side, claim }: PairEpoch, { sourceRevision }: ReplayedSource): boolean {
    return side === this.#pair.otherSide && (claim?.revision ?? 0) > sourceRevision;
  }

  /** Whether new members of the source may be about to serve. A promotion then waits for up to `startMs`. */
  #sourceMayBeStarting(newest: PairEpoch, source: ReplayedSource): boolean {
    const { number, side, claim, claimedMs = 0 } = newest;
    // Members that start on an earlier cluster's volumes continue its revisions. So only the age of
    // their claim shows that they are new.
    const isFreshAdoption =
      side === this.#pair.otherSide &&
      claim?.token !== undefined &&
      claim.revision === undefined &&
      this.#nowMs() - claimedMs < startMs;
    if (!isFreshAdoption && !this.#isAhead(newest, source)) return false;
    if (this.#awaited.number !== number) this.#awaited = { number, at: this.#monotonicMs() };
    return this.#monotonicMs() - this.#awaited.at < startMs;
  }
}
