/**
 * Widens a member's times into ranges that include every credible clock
 * (src/backup/archive/DESIGN.md#times).
 *
 * A clock is credible unless other clocks outvote it.
 */

import type { quoinpb } from "../../client/archive/index.ts";
import { toleranceMs } from "../archive/index.ts";

/** After all clocks have jumped, the time without the jump stays credible for this long. */
const doubtMs = 10 * 60_000;
/** A reading of a member's clock that is older than this no longer votes. */
const voteMs = 10_000;
/** Two machines' monotonic clocks may drift apart by this share. */
const driftMax = 1e-3;

const agree = (a: number, b: number): boolean => Math.abs(a - b) <= toleranceMs;
const secondsOf = (ms: number): string => `${Math.round(Math.abs(ms) / 1000)} s`;

/** Every clock is given by its offset from performance.now(). */
interface ClockRange {
  readonly low: number;
  readonly high: number;
  /** The followed member's clock, or the nearest credible one. Bases have their times from it. */
  readonly member: number;
}

/** The clocks of the archiver and of the members. It outlasts streams and histories. */
export class Clocks {
  /** Set while clocks disagree. */
  problem: string | undefined;
  /**
   * The end time of the stored log when this process first read it. It shows whether a step back of
   * the clocks only undoes an earlier jump ahead.
   */
  foundEndMs: number | undefined;
  #range: ClockRange | undefined;
  readonly #members = new Map<string, { readonly offset: number; readonly at: number }>();
  /**
   * The offset at which the credible clocks last agreed. It follows the monotonic clock, so it
   * stays when they jump.
   */
  #agreedOffset: number | undefined;
  /** When the clocks were first seen to have jumped, by performance.now(). */
  #jumpedAt: number | undefined;

  /** The present by the credible clocks. */
  now(): { readonly lowMs: number; readonly highMs: number; readonly memberMs: number } {
    const at = performance.now();
    const own = Date.now() - at;
    const { low = own, high = own, member = own } = this.#range ?? {};
    return { lowMs: at + low, highMs: at + high, memberMs: at + member };
  }

  /**
   * Records a member's clock. It showed `wallMs` at some moment between `askedAt` and now, by
   * performance.now().
   */
  noteMember(endpoint: string, wallMs: number, askedAt: number): void {
    const at = performance.now();
    for (const [name, it] of this.#members) if (at - it.at > voteMs) this.#members.delete(name);
    if (wallMs > 0 && at - askedAt < toleranceMs / 2)
      this.#members.set(endpoint, { offset: wallMs - (askedAt + at) / 2, at });
  }

  /**
   * Decides which clocks are credible, and sets `problem`. `member` is the offset of the followed
   * member's clock.
   *
   * The followed member, the archiver and the other members each have a vote. The clocks that agree
   * with the most others are credible. For example, the member shows 10:00 and the archiver 10:05.
   * With no third clock, both are credible, and a write gets the range from 10:00 to 10:05. A
   * restore to 10:02 then leaves it out and reports the range, rather than include a write that may
   * be too late. If another member also shows 10:00, the archiver is outvoted, and the write gets
   * the exact time.
   */
  judge(endpoint: string, member: number): ClockRange {
    const at = performance.now();
    const own = Date.now() - at;
    const peers = [...this.#members].filter(
      ([name, it]) => name !== endpoint && at - it.at <= voteMs,
    );
    const clocks = new Map([
      [endpoint, member],
      ["the archiver", own],
      ...peers.map(([name, { offset }]) => [name, offset] as const),
    ]);
    const all = [...clocks.values()];
    const support = (clock: number): number => all.filter((it) => agree(it, clock)).length;
    const most = Math.max(...all.map(support));
    const credible = all
      .filter((it) => support(it) === most)
      .map((it) => (agree(it, member) ? member : it));
    const low = Math.min(...credible);
    const high = Math.max(...credible);
    const agreedOffset = this.#offsetBeforeJump(low, high, at);
    const [name, other] = [...clocks].find(([, it]) => !agree(it, member)) ?? [];
    this.problem = undefined;
    if (other !== undefined) {
      const how = `${secondsOf(other - member)} ${other > member ? "ahead of" : "behind"}`;
      const effect = agree(low, high)
        ? ""
        : " Restores to a time are only exact within that range.";
      this.problem = `The clock of ${name} is ${how} that of ${endpoint}.${effect} Set the clocks right.`;
    } else if (agreedOffset !== undefined) {
      const how = `${secondsOf(low - agreedOffset)} ${low > agreedOffset ? "ahead" : "back"}`;
      this.problem = `The clocks have jumped ${how}. Writes get both times until they return, or for ten minutes.`;
    }
    this.#range = {
      low: Math.min(low, agreedOffset ?? low),
      high: Math.max(high, agreedOffset ?? high),
      member: Math.min(Math.max(member, low), high),
    };
    return this.#range;
  }

  /**
   * The agreed offset from before a jump, if the credible clocks have jumped away from it less than
   * `doubtMs` ago.
   */
  #offsetBeforeJump(low: number, high: number, at: number): number | undefined {
    const agreedOffset = this.#agreedOffset;
    if (
      agreedOffset !== undefined &&
      (agreedOffset < low - toleranceMs || agreedOffset > high + toleranceMs)
    ) {
      this.#jumpedAt ??= at;
      // If this process started while the clocks were ahead, it took the wrong time as the agreed
      // one, and the jump for a pause in the archive. A step back only undoes that pause if the
      // process's start is still after the stored end. It is then accepted at once.
      const undoesEarlierJump =
        agreedOffset > high &&
        at < doubtMs &&
        high >= (this.foundEndMs ?? agreedOffset) - toleranceMs;
      if (at - this.#jumpedAt < doubtMs && !undoesEarlierJump) return agreedOffset;
      this.#agreedOffset = undefined;
    }
    this.#jumpedAt = undefined;
    if (agree(low, high)) this.#agreedOffset = low;
    return undefined;
  }
}

/** The times of one Follow stream. */
export class StreamTimes {
  /** When the member made the last batch, by performance.now(). The batch may have waited in a buffer since. */
  sentAt = 0;
  readonly #clocks: Clocks;
  readonly #endpoint: string;
  readonly #sinceMs: number;
  /**
   * The offset from the member's monotonic clock to performance.now(), measured by the batch that
   * arrived fastest.
   */
  #lag: { readonly ms: number; readonly at: number } | undefined;

  /** The history has all entries that were committed before `sinceMs`. */
  constructor(clocks: Clocks, endpoint: string, sinceMs: number) {
    this.#clocks = clocks;
    this.#endpoint = endpoint;
    this.#sinceMs = sinceMs;
  }

  /** Returns the batch with its times widened. Call it as soon as the batch arrives. */
  checked(batch: quoinpb.LogBatch): quoinpb.LogBatch {
    const member = batch.wallMs > 0 ? this.#clockOf(batch) : this.#guessedClockOf(batch);
    const { low, high } = this.#clocks.judge(this.#endpoint, member);
    const lowerMs = Math.floor(low - member);
    const raiseMs = Math.ceil(high - member);
    const lowered = (ms: number): number => (ms === 0 ? 0 : Math.max(0, ms + lowerMs));
    const marks = batch.marks.map((mark) => ({
      ...mark,
      earliestMs: lowered(mark.earliestMs),
      latestMs: mark.latestMs + raiseMs,
    }));
    return { ...batch, marks, completeMs: lowered(batch.completeMs) };
  }

  #clockOf({ wallMs, monotonicMs }: quoinpb.LogBatch): number {
    const at = performance.now();
    const knownMs = this.#lag && this.#lag.ms + (at - this.#lag.at) * driftMax;
    this.#lag = { ms: Math.min(at - monotonicMs, knownMs ?? Number.POSITIVE_INFINITY), at };
    this.sentAt = monotonicMs + this.#lag.ms;
    return wallMs - this.sentAt;
  }

  /**
   * An older member does not send its clock. It is assumed to be right, unless the batch has
   * impossible times: before the history's end, or in the future.
   */
  #guessedClockOf({ marks, completeMs }: quoinpb.LogBatch): number {
    this.sentAt = performance.now();
    const newestMs = Math.max(completeMs, marks.at(-1)?.latestMs ?? 0);
    const isBehind = newestMs > 0 && newestMs < this.#sinceMs - toleranceMs;
    return (isBehind ? newestMs : Math.max(newestMs, Date.now())) - this.sentAt;
  }
}
