/** How much work may be in the log without being applied (DESIGN.md#the-log). */

/** The window, unless the log's round trip needs a larger one. */
const leastMs = 10;
/** A write up to this cost may pass a full window. */
const smallMs = 0.5;
/** The round trip is measured again after this long, and after 50 round trips if that is longer. */
const probePauseMs = 2000;
const probePauseTrips = 50;
const probePauseMsMax = 15_000;

/** How a write has entered. A "probe" is alone in the window, so that its time is the round trip. */
export type Lane = "window" | "probe" | "passing";

/** A write that `enter` has counted. */
export interface Entered {
  lane: Lane;
  chargedMs: number;
  enteredMs: number;
  epoch: number;
}

export class LogWindow {
  readonly #heldMs: () => number;
  readonly #fixedMs: number | undefined;
  #writes = 0;
  #filledMs = 0;
  #passingMs = 0;
  /** Writes of earlier epochs no longer count. */
  #epoch = 0;
  #hasMoved = false;
  /** From a write's admission until it is applied, without any queue. */
  #tripMs = 0;
  #lastProbeMs = Number.POSITIVE_INFINITY;
  #probeAtMs = 0;
  #isProbing = false;
  /** The total time of applying, when the probe entered. */
  #heldBeforeMs = 0;

  /** `heldMs` is the total time that applying entries has taken, those of other members included. */
  constructor(heldMs: () => number, fixedMs?: number) {
    this.#heldMs = heldMs;
    this.#fixedMs = fixedMs;
  }

  /** The lane that a write can take now, if any. `isOnly`: Raft has no other write of its client. */
  laneFor(costMs: number, isOnly: boolean): Lane | undefined {
    if (this.#isProbing) {
      if (this.#writes === 0) return "probe";
    } else if (this.#filledMs < (this.#fixedMs ?? Math.max(leastMs, 2 * this.#tripMs)))
      return "window";
    const hasRoom = this.#passingMs < (this.#fixedMs ?? leastMs);
    return isOnly && costMs <= smallMs && hasRoom ? "passing" : undefined;
  }

  /** A write has to wait. Only then does the window's size matter. */
  wasFull(nowMs: number): void {
    if (nowMs >= this.#probeAtMs) this.#isProbing = true;
  }

  enter(write: Entered): void {
    write.epoch = this.#epoch;
    if (write.lane === "probe") this.#heldBeforeMs = this.#heldMs();
    if (write.lane === "passing") this.#passingMs += write.chargedMs;
    else {
      this.#hasMoved ||= this.#writes === 0;
      this.#writes++;
      this.#filledMs += write.chargedMs;
    }
  }

  /** `appliedMs` is when applying it began. Undefined if the write has failed. */
  leave(write: Entered, appliedMs: number | undefined): void {
    if (appliedMs !== undefined) {
      const tripMs = Math.max(0, appliedMs - write.enteredMs - write.chargedMs);
      if (write.lane === "probe")
        this.#probed(Math.max(0, tripMs - (this.#heldMs() - this.#heldBeforeMs)), appliedMs);
      else if (tripMs < this.#tripMs && write.chargedMs <= smallMs) this.#tripMs = tripMs;
    }
    if (write.epoch !== this.#epoch) return;
    if (write.lane === "passing") this.#passingMs -= write.chargedMs;
    else {
      this.#hasMoved = true;
      this.#filledMs = --this.#writes === 0 ? 0 : this.#filledMs - write.chargedMs;
    }
  }

  /** What has happened since the last call. It is stalled if it has writes, and none has left it. */
  check(): "moving" | "stalled" | "idle" {
    const hasMoved = this.#hasMoved;
    this.#hasMoved = false;
    if (hasMoved) return "moving";
    return this.#writes > 0 ? "stalled" : "idle";
  }

  /** Stops counting the writes that are under way, because they may be lost. */
  forget(): void {
    this.#epoch++;
    this.#writes = this.#filledMs = this.#passingMs = 0;
  }

  /** The lesser of two probes counts, so that one stall does not widen the window. */
  #probed(tripMs: number, nowMs: number): void {
    this.#tripMs = Math.min(tripMs, this.#lastProbeMs);
    this.#lastProbeMs = tripMs;
    this.#isProbing = false;
    const pauseMs = Math.max(probePauseMs, probePauseTrips * this.#tripMs);
    this.#probeAtMs = nowMs + Math.min(pauseMs, probePauseMsMax);
  }
}
