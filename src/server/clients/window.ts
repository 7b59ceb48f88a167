/** How much work may be in the log without being applied (DESIGN.md#the-log). */

/** The window, unless the log's round trip needs a larger one. */
const leastMs = 4;
/** Under load a write waits for the running sync and then for its own, and syncs vary. */
const trips = 3;
/** A write up to this cost may pass a full window. */
const smallMs = 0.5;
/** The round trip is measured again after this long. A narrow window asks sooner whether it is the cause of a delay. */
const probePauseMs = 2000;
const narrowProbePauseMs = 250;
/** A probe idles the log for about two round trips, so at least this many lie between two. */
const probePauseTrips = 20;
/** The fastest of this many probes sizes the window, so that a busy machine does not widen it. Their median is the usual time. */
const probes = 5;
/** The window narrows when writes wait this much longer than the round trip, and not for the applier. */
const lateMs = 5;
const narrowing = 0.7;
const widening = 1.15;
const widthMin = 1 / 16;
/** A log that has answered no write for this long is slow, whatever the probes have found. */
const silentMsMin = 100;
/** The part of such a silence that the window holds. It is small, because the writes themselves may be the cause. */
const silenceShare = 1 / 8;

/** How a write has entered. A "probe" is alone in the window, so that its time is the round trip. */
export type Lane = "window" | "probe" | "passing";

/** A write that `enter` has counted. */
export interface Entered {
  lane: Lane;
  chargedMs: number;
  enteredMs: number;
  /** The total time of applying when it entered. */
  heldMs: number;
  epoch: number;
}

/** The writes of a lane that are under way. */
class Load {
  writes = 0;
  costMs = 0;
  hasMoved = false;

  add(costMs: number): void {
    this.hasMoved ||= this.writes === 0;
    this.writes++;
    this.costMs += costMs;
  }

  remove(costMs: number): void {
    this.hasMoved = true;
    this.costMs = --this.writes === 0 ? 0 : this.costMs - costMs;
  }
}

export class LogWindow {
  readonly #heldMs: () => number;
  readonly #fixedMs: number | undefined;
  #inside = new Load();
  #passing = new Load();
  /** Writes of earlier epochs no longer count. */
  #epoch = 0;
  /** From a write's admission until it is applied, without any queue. */
  #tripMs = 0;
  #usualMs = 0;
  readonly #probesMs: number[] = [];
  #probedMs = Number.NEGATIVE_INFINITY;
  #isProbing = false;
  /** Below 1 if writes cost more elsewhere than this member can measure. It changes once in a round trip. */
  #width = 1;
  #judgedMs = 0;
  /** When the window got its first write, or last saw one applied. This clock stands while entries are applied. */
  #silentSinceMs = 0;

  /** `heldMs` is the total time that applying entries has taken, those of other members included. */
  constructor(heldMs: () => number, fixedMs?: number) {
    this.#heldMs = heldMs;
    this.#fixedMs = fixedMs;
  }

  /** The lane that a write can take now, if any. `isOnly`: Raft has no other write of its client. */
  laneFor(costMs: number, isOnly: boolean): Lane | undefined {
    const sizeMs =
      this.#fixedMs ?? this.#width * Math.max(leastMs, trips * this.#tripMs, this.#usualMs);
    if (this.#isProbing) {
      if (this.#inside.writes === 0) return "probe";
    } else if (this.#inside.costMs < sizeMs) return "window";
    return isOnly && this.letsPass(costMs) ? "passing" : undefined;
  }

  /** Whether a slow log has room beyond the window. Ask only while no entry waits for the applier. */
  hasRoomInSilence(nowMs: number): boolean {
    if (this.#fixedMs !== undefined || this.#isProbing) return false;
    const silentMs = nowMs - this.#heldMs() - this.#silentSinceMs;
    return silentMs >= silentMsMin && this.#inside.costMs < silenceShare * silentMs;
  }

  letsPass(costMs: number): boolean {
    return costMs <= smallMs && this.#passing.costMs < (this.#fixedMs ?? this.#width * leastMs);
  }

  /** Call it when a write has to wait. Otherwise the window's size does not matter. */
  probeIfDue(nowMs: number): void {
    const pauseMs = this.#width < 1 / 2 ? narrowProbePauseMs : probePauseMs;
    this.#isProbing ||=
      nowMs - this.#probedMs >= Math.max(pauseMs, probePauseTrips * this.#usualMs);
  }

  enter(write: Entered): void {
    write.epoch = this.#epoch;
    write.heldMs = this.#heldMs();
    if (this.#inside.writes === 0) this.#silentSinceMs = write.enteredMs - write.heldMs;
    this.#loadOf(write).add(write.chargedMs);
  }

  /** `endedMs` is when applying the write began, or when the write failed. */
  leave(write: Entered, endedMs: number, isApplied: boolean): void {
    if (isApplied) this.#learn(write, endedMs);
    if (write.epoch !== this.#epoch) return;
    this.#loadOf(write).remove(write.chargedMs);
    if (isApplied && write.lane !== "passing") this.#silentSinceMs = endedMs - this.#heldMs();
    // The next write in the queue may be about to expire too, and then no probe would ever end.
    if (!isApplied && write.lane === "probe") this.#endProbing(endedMs);
  }

  /** What has happened since the last call. A lane is stalled if it has writes, and none has left it. */
  check(): "moving" | "stalled" | "idle" {
    const loads = [this.#inside, this.#passing];
    const isStalled = loads.some(({ writes, hasMoved }) => writes > 0 && !hasMoved);
    const hasMoved = loads.some((load) => load.hasMoved);
    for (const load of loads) load.hasMoved = false;
    if (isStalled) return "stalled";
    return hasMoved ? "moving" : "idle";
  }

  /** Stops counting the writes that are under way, because they may be lost. */
  forget(nowMs: number): void {
    // If they are only slow, a probe would wait behind them. A narrow window waits the whole pause too,
    // or a slow log would spend its time on probes that are all given up here.
    this.#endProbing(nowMs + probePauseMs - narrowProbePauseMs);
    this.#epoch++;
    this.#inside = new Load();
    this.#passing = new Load();
  }

  #loadOf({ lane }: Entered): Load {
    return lane === "passing" ? this.#passing : this.#inside;
  }

  #learn({ lane, enteredMs, chargedMs, heldMs }: Entered, nowMs: number): void {
    const tripMs = Math.max(0, nowMs - enteredMs - chargedMs - (this.#heldMs() - heldMs));
    if (lane === "probe") this.#probed(tripMs, nowMs);
    else if (nowMs - enteredMs < this.#tripMs / trips) {
      // The probes were held up by something that is over.
      this.#probesMs.length = 0;
      this.#tripMs = this.#usualMs = nowMs - enteredMs;
    }
    if (lane !== "window" || enteredMs < this.#judgedMs) return;
    this.#judgedMs = nowMs;
    const isLate = tripMs > 2 * this.#usualMs + lateMs;
    this.#width = Math.min(1, Math.max(widthMin, this.#width * (isLate ? narrowing : widening)));
    if (isLate) this.probeIfDue(nowMs);
  }

  #probed(tripMs: number, nowMs: number): void {
    if (this.#probesMs.push(tripMs) > probes) this.#probesMs.shift();
    const sorted = this.#probesMs.toSorted((a, b) => a - b);
    this.#tripMs = sorted[0] as number;
    this.#usualMs = sorted[(sorted.length - 1) >> 1] as number;
    this.#endProbing(nowMs);
  }

  #endProbing(nowMs: number): void {
    this.#isProbing = false;
    this.#probedMs = nowMs;
  }
}
