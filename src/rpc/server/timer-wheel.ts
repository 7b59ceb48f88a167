/** A timer wheel for call deadlines, which rarely fire. Adding or removing one is a list update. */
import type { Cancel, Clock } from "../../ports/index.ts";

const tickMs = 16;
/** A power of two; a round of the wheel takes about eight seconds. */
const slotCount = 512;

/** A timer. It must not be added twice. Only the wheel may change the two links. */
export interface WheelEntry {
  /** `Clock.nowMs` at or after which `onDue` runs. */
  deadlineMs: number;
  wheelNext: WheelEntry | undefined;
  wheelPrevious: WheelEntry | undefined;
  onDue(): void;
}

/** Each slot is a circular doubly linked list. The wheel sleeps until the next slot that has had an entry. */
export class TimerWheel {
  readonly #clock: Clock;
  readonly #slots: WheelEntry[] = Array.from({ length: slotCount }, () => ring());
  #waiting = 0;
  /** The last tick whose slot was looked at. */
  #tick = 0;
  /** The tick for which the timer is set. */
  #wakeTick = 0;
  #cancelTick: Cancel | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get waiting(): number {
    return this.#waiting;
  }

  add(entry: WheelEntry): void {
    if (this.#cancelTick === undefined) this.#tick = Math.floor(this.#clock.nowMs() / tickMs);
    // Rounded up, and never into a slot that this round has passed.
    const tick = Math.max(this.#tick + 1, Math.ceil(entry.deadlineMs / tickMs));
    if (this.#cancelTick === undefined || tick < this.#wakeTick) this.#wakeAt(tick);
    const head = this.#slots[tick & (slotCount - 1)]!;
    const last = head.wheelPrevious!;
    entry.wheelPrevious = last;
    entry.wheelNext = head;
    last.wheelNext = entry;
    head.wheelPrevious = entry;
    this.#waiting++;
  }

  /** Does nothing when the entry is not on the wheel. */
  remove(entry: WheelEntry): void {
    if (entry.wheelNext === undefined) return;
    entry.wheelPrevious!.wheelNext = entry.wheelNext;
    entry.wheelNext.wheelPrevious = entry.wheelPrevious;
    entry.wheelNext = undefined;
    entry.wheelPrevious = undefined;
    this.#waiting--;
  }

  /** Stops ticking; entries still on the wheel never fire. */
  close(): void {
    this.#cancelTick?.();
    this.#cancelTick = undefined;
  }

  #wakeAt(tick: number): void {
    this.#cancelTick?.();
    this.#wakeTick = tick;
    const leftMs = Math.max(1, tick * tickMs - this.#clock.nowMs());
    this.#cancelTick = this.#clock.after(leftMs, () => this.#advance());
  }

  /** The wheel must have an entry. */
  #nextUsedTick(): number {
    for (let tick = this.#tick + 1; ; tick++) {
      const head = this.#slots[tick & (slotCount - 1)]!;
      if (head.wheelNext !== head) return tick;
    }
  }

  #advance(): void {
    const now = this.#clock.nowMs();
    const until = Math.floor(now / tickMs);
    // After a long pause each slot is looked at once, however many ticks were missed.
    const from = Math.max(this.#tick + 1, until - slotCount + 1);
    const due: WheelEntry[] = [];
    for (let tick = from; tick <= until; tick++) {
      const head = this.#slots[tick & (slotCount - 1)]!;
      for (let e = head.wheelNext!; e !== head; e = e.wheelNext!)
        if (e.deadlineMs <= now) due.push(e);
    }
    this.#tick = Math.max(this.#tick, until);
    for (const entry of due) {
      if (entry.wheelNext === undefined) continue;
      this.remove(entry);
      entry.onDue();
    }
    if (this.#cancelTick === undefined) return;
    if (this.#waiting > 0) this.#wakeAt(this.#nextUsedTick());
    else this.close();
  }
}

function ring(): WheelEntry {
  const head: WheelEntry = {
    deadlineMs: Number.POSITIVE_INFINITY,
    wheelNext: undefined,
    wheelPrevious: undefined,
    onDue: () => {},
  };
  head.wheelNext = head;
  head.wheelPrevious = head;
  return head;
}
