/**
 * The archiver's poll of its pair's epochs (DESIGN.md#losing-an-epoch). It needs no member.
 *
 * By this poll, a side learns that the other has taken over. Reports call an epoch a "turn".
 */

import { messageOf } from "../../lib/caught.ts";
import { type PairStore, pollSegments, type Segment } from "../archive/index.ts";
import type { NewestEpoch } from "../archive-types.ts";
import { sequenceOf } from "../catalog/manifests.ts";
import type { JobContext } from "../job.ts";
import { readNameRecords } from "../look-up/relatives.ts";
import { sleepUnlessAborted } from "../wake.ts";
import { describeNewest, placeOf, readEpochs } from "./read.ts";

const pollMs = 15_000;
/** What a poll has found counts for this long. */
const freshMs = 30_000;
/** How often the side with the newest epoch looks for writes of the other one. */
const writesCheckMs = 60_000;

/** The end of the other side's newest history. */
interface LogTail {
  readonly history: string | undefined;
  readonly segment: Segment | undefined;
}

/** A look at the other side's log, by the side that has `epoch`. */
interface WritesCheck {
  readonly epoch: number;
  /** By the monotonic clock. */
  readonly at: number;
  readonly revision: number;
  readonly hasNewWrites: boolean;
}

export class EpochWatch {
  readonly #pair: PairStore;
  readonly #clusterId: bigint | undefined;
  readonly #monotonicMs: () => number;
  #newest: NewestEpoch | undefined;
  #coldProblem: string | undefined;
  #tail: LogTail | undefined;
  /** Undefined unless this side has the newest epoch. */
  #writesCheck: WritesCheck | undefined;
  /**
   * When the last poll ended, and when the other side's log was last seen to grow. Both are by the
   * monotonic clock.
   */
  #polledAt = Number.NEGATIVE_INFINITY;
  #grewAt = Number.NEGATIVE_INFINITY;
  /** This side has the newest epoch, and members of the other side had claimed an earlier one. */
  #hasOvertaken = false;

  constructor(
    pair: PairStore,
    clusterId: bigint | undefined,
    monotonicMs = (): number => performance.now(),
  ) {
    this.#monotonicMs = monotonicMs;
    this.#pair = pair;
    this.#clusterId = clusterId;
  }

  /** Undefined while the storage gives no answer. */
  get newest(): NewestEpoch | undefined {
    const now = this.#monotonicMs();
    if (this.#newest === undefined || now - this.#polledAt > freshMs) return undefined;
    const isStoring = this.#writesCheck?.hasNewWrites ?? now - this.#grewAt <= freshMs;
    return { ...this.#newest, ...(isStoring && { storing: true }) };
  }

  /** Set while a cold record would stop this side's next claim, as of the last poll. */
  get problem(): string | undefined {
    return this.#coldProblem;
  }

  /**
   * Whether a promoted cluster of this name has ended, although its log is recent, so that it need
   * not be reported as a successor. Under this side's own name, it is an earlier set of this side's
   * members. Under the other side's name, its claim must have been overtaken, which that side
   * detects by itself.
   */
  hasClusterEnded(name: string): boolean {
    return name === this.#pair.side || (name === this.#pair.otherSide && this.#hasOvertaken);
  }

  /** Runs until the signal aborts, and never rejects. */
  async run({ logger, signal }: JobContext): Promise<void> {
    for (; !signal.aborted; await sleepUnlessAborted(pollMs, signal)) {
      await this.poll().catch((error: unknown) => {
        if (!signal.aborted)
          logger.warn("cannot read the pair's epochs", { problem: messageOf(error) });
      });
    }
  }

  async poll(): Promise<void> {
    const { side, otherSide } = this.#pair;
    const epochs = await readEpochs(this.#pair);
    this.#coldProblem = epochs.coldProblem;
    const newest = await describeNewest(this.#pair, epochs, this.#clusterId);
    const before = this.#tail;
    const tail = newest.side === otherSide ? await this.#readTail() : undefined;
    const writesCheck = newest.side === side ? await this.#checkWrites(newest.number) : undefined;
    const now = this.#monotonicMs();
    // Growth counts only between two close polls of one epoch. After a longer pause, the new
    // segments may be of a side that has stopped since.
    const isContinuous = newest.number === this.#newest?.number && now - this.#polledAt <= freshMs;
    const firstRevision = epochs.all.at(-1)?.claim?.revision ?? 0;
    const segment = tail?.segment;
    // A history without entries has revision 0. That is usual here, because the clients have not moved yet.
    const isOfEpoch = segment !== undefined && (segment.revision || firstRevision) >= firstRevision;
    if (!isContinuous) this.#grewAt = Number.NEGATIVE_INFINITY;
    else if (isOfEpoch && segment !== before?.segment) this.#grewAt = now;
    this.#newest = newest;
    this.#writesCheck = writesCheck;
    this.#polledAt = now;
    const lastOfOther = epochs.all.findLast((epoch) => epoch.side === otherSide);
    this.#hasOvertaken = newest.side === side && lastOfOther?.claim?.token !== undefined;
  }

  /**
   * Only a higher revision counts, because a closed cluster stores log too. After a pause, the new
   * writes may be of a side that has closed since.
   */
  async #checkWrites(epoch: number): Promise<WritesCheck> {
    const last = this.#writesCheck?.epoch === epoch ? this.#writesCheck : undefined;
    const at = this.#monotonicMs();
    if (last !== undefined && at - last.at < writesCheckMs) return last;
    // An unreadable log of the other side must not keep this side from reporting its own epoch.
    const tail = await this.#readTail().catch(() => undefined);
    const revision = tail?.segment?.revision ?? 0;
    const isComparable =
      last !== undefined && last.revision > 0 && at - last.at <= 2 * writesCheckMs;
    return { epoch, at, revision, hasNewWrites: isComparable && revision > last.revision };
  }

  async #readTail(): Promise<LogTail> {
    const place = placeOf(this.#pair, this.#pair.otherSide);
    const history = (await readNameRecords(place)).records
      .filter((nameRecord) => "id" in nameRecord)
      .sort((a, b) => sequenceOf(a) - sequenceOf(b))
      .at(-1)?.id;
    const known = this.#tail?.history === history ? this.#tail?.segment : undefined;
    const added = history === undefined ? [] : await pollSegments(place, history, known);
    this.#tail = { history, segment: added.at(-1) ?? known };
    return this.#tail;
  }
}
