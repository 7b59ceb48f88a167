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
/** After it has found some, it looks in every poll for this long. */
const closeWatchMs = 300_000;
/** The longest pause in the other side's writes during which it still counts as serving. */
const pauseMsMax = 120_000;

/** The end of the other side's newest history. */
interface LogTail {
  readonly history: string | undefined;
  readonly segment: Segment | undefined;
}

/** A look at the other side's log, by the side that has `epoch`. */
interface WritesCheck {
  readonly epoch: number;
  readonly revision: number;
  /** The times are by the monotonic clock. */
  readonly at: number;
  /** When a look last found a higher revision. */
  readonly roseAt: number;
  readonly servesUntil: number;
}

export class EpochWatch {
  readonly #pair: PairStore;
  readonly #clusterId: bigint | undefined;
  readonly #monotonicMs: () => number;
  #newest: NewestEpoch | undefined;
  #problem: string | undefined;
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
    const isStoring = now <= (this.#writesCheck?.servesUntil ?? this.#grewAt + freshMs);
    return { ...this.#newest, ...(isStoring && { storing: true }) };
  }

  /** What the last poll could not read, and what follows from that. */
  get problem(): string | undefined {
    return this.#problem;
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
    try {
      this.#problem = await this.#read();
    } catch (error) {
      this.#problem = `The pair's epochs cannot be read, so this side would not notice a promotion: ${messageOf(error)}`;
      throw error;
    }
  }

  /** Resolves to a problem that has not kept it from reading the newest epoch. */
  async #read(): Promise<string | undefined> {
    const { side, otherSide } = this.#pair;
    const epochs = await readEpochs(this.#pair);
    const newest = await describeNewest(this.#pair, epochs, this.#clusterId);
    if (newest.side !== side || newest.number !== this.#writesCheck?.epoch)
      this.#writesCheck = undefined;
    const before = this.#tail;
    let tail: LogTail | undefined;
    let logProblem: string | undefined;
    try {
      if (newest.side === otherSide) tail = await this.#readTail();
      if (newest.side === side) await this.#checkWrites(newest.number);
    } catch (error) {
      logProblem = `The log of ${otherSide} cannot be read, so this side cannot tell whether both sides serve: ${messageOf(error)}`;
    }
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
    this.#polledAt = now;
    const lastOfOther = epochs.all.findLast((epoch) => epoch.side === otherSide);
    this.#hasOvertaken = newest.side === side && lastOfOther?.claim?.token !== undefined;
    return epochs.coldProblem ?? logProblem;
  }

  /**
   * Only a higher revision counts, because a closed cluster stores log too. If the read fails, the
   * next poll tries again.
   *
   * Writes that are found after a minute may be the last ones of a side that has closed since. So
   * they only make the next polls look too. Writes that those find count until the other side has
   * paused twice as long as before them. That ends the report soon after a busy side closes, and
   * keeps it steady for a side that writes or archives seldom.
   */
  async #checkWrites(epoch: number): Promise<void> {
    const never = Number.NEGATIVE_INFINITY;
    const last = this.#writesCheck ?? { revision: 0, at: never, roseAt: never, servesUntil: never };
    const at = this.#monotonicMs();
    const isEarly = at - last.at < writesCheckMs;
    if (isEarly && at - last.roseAt > closeWatchMs) return;
    const revision = (await this.#readTail()).segment?.revision ?? 0;
    const hasRisen = last.revision > 0 && revision > last.revision;
    const pauseMs = Math.min(Math.max(2 * (at - last.roseAt), freshMs), pauseMsMax);
    this.#writesCheck = {
      epoch,
      revision,
      at,
      roseAt: hasRisen ? at : last.roseAt,
      servesUntil: hasRisen && isEarly ? at + pauseMs : last.servesUntil,
    };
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
