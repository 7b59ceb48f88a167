// Virtual time: one queue of events, and actors that each see their own clocks through the usual globals.

import { AsyncLocalStorage } from "node:async_hooks";
import { hash32, mix, SimRandom } from "../random.ts";

/** The true time at which every world begins. */
const epochMs = Date.UTC(2026, 5, 1);
/** Far more than any seed needs. It ends a program that spins. */
const eventsMax = 3_000_000;

/** A wall clock. Several actors share one if they run on one machine. */
export interface WallClock {
  readonly name: string;
  /** How wrong it is at this true time. */
  errorMs(nowMs: number): number;
}

/** A process. Once it is dead, none of its events happens. */
export class Actor {
  readonly world: World;
  readonly name: string;
  readonly clock: WallClock;
  readonly startMs: number;
  isDead = false;

  constructor(world: World, name: string, clock: WallClock) {
    this.world = world;
    this.name = name;
    this.clock = clock;
    this.startMs = world.nowMs;
  }

  wallMs(): number {
    return this.world.nowMs + this.clock.errorMs(this.world.nowMs);
  }

  monotonicMs(): number {
    return this.world.nowMs - this.startMs;
  }
}

export interface Timer {
  atMs: number;
  readonly order: number;
  readonly actor: Actor | undefined;
  /** Undefined once it is cancelled. */
  run: (() => void) | undefined;
}

const actors = new AsyncLocalStorage<Actor | undefined>();

/** The actor whose code is running. Undefined in the simulator's own code. */
export const currentActor = (): Actor | undefined => actors.getStore();

const isEarlier = (a: Timer, b: Timer): boolean =>
  a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);

export class World {
  readonly random: SimRandom;
  /** The true time, in whole milliseconds. */
  nowMs = epochMs;
  events = 0;
  /** Covers the time of every event and every line of the trace. */
  hash = 0;
  readonly trace: string[] = [];
  /** How often each kind of thing has happened. */
  readonly counts: Record<string, number> = {};
  /** The first broken rule. It ends the run. */
  failure: string | undefined;
  readonly #heap: Timer[] = [];
  #order = 0;

  constructor(seed: string) {
    this.random = new SimRandom(`backups/${seed}`);
  }

  get elapsedMs(): number {
    return this.nowMs - epochMs;
  }

  after(ms: number, actor: Actor | undefined, run: () => void): Timer {
    const timer = { atMs: this.nowMs + Math.ceil(ms), order: this.#order++, actor, run };
    const heap = this.#heap;
    let at = heap.length;
    for (; at > 0 && isEarlier(timer, heap[(at - 1) >> 1] as Timer); at = (at - 1) >> 1) {
      heap[at] = heap[(at - 1) >> 1] as Timer;
    }
    heap[at] = timer;
    return timer;
  }

  /** Never resolves if the actor dies first. */
  sleep(ms: number, actor?: Actor): Promise<void> {
    return new Promise((resolve) => this.after(ms, actor, resolve));
  }

  /** Lets time pass without any event. No program or member may run, because all timers are put off. */
  skip(ms: number): void {
    this.nowMs += ms;
    for (const timer of this.#heap) timer.atMs += ms;
  }

  /** Resolves to false if the condition has not come true in time. */
  async until(isTrue: () => boolean, timeoutMs: number, stepMs = 1000): Promise<boolean> {
    const endMs = this.nowMs + timeoutMs;
    while (!isTrue() && this.nowMs < endMs) await this.sleep(stepMs);
    return isTrue();
  }

  note(who: string, what: string): void {
    this.trace.push(`${timeText(this.nowMs)} ${who}: ${what}`);
    this.hash = mix(this.hash, hash32(what, 0));
  }

  count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
  }

  fail(rule: string, how: string): void {
    this.failure ??= `${rule}: ${how}`;
  }

  /** Runs until `plot` has ended or a rule is broken. */
  async run(plot: () => Promise<void>): Promise<void> {
    let isOver = false;
    const crash = (error: unknown): void =>
      this.fail("nothing crashes", (error as Error).stack ?? String(error));
    process.on("unhandledRejection", crash);
    void plot().then(() => {
      isOver = true;
    });
    for (;;) {
      // Everything that an event has set off runs before time moves on.
      await new Promise(setImmediate);
      if (isOver || this.failure !== undefined) break;
      const timer = this.#next();
      if (timer?.run === undefined || ++this.events > eventsMax) {
        this.fail("the run ends", timer ? "there are too many events" : "nothing is left to do");
        break;
      }
      this.nowMs = timer.atMs;
      this.hash = mix(this.hash, timer.atMs);
      try {
        actors.run(timer.actor, timer.run);
      } catch (error) {
        crash(error);
      }
    }
    process.off("unhandledRejection", crash);
  }

  #next(): Timer | undefined {
    const heap = this.#heap;
    for (let first = heap[0]; first !== undefined; first = heap[0]) {
      const last = heap.pop() as Timer;
      let at = 0;
      for (let child = 1; child < heap.length; child = 2 * at + 1) {
        const right = heap[child + 1];
        if (right !== undefined && isEarlier(right, heap[child] as Timer)) child++;
        if (!isEarlier(heap[child] as Timer, last)) break;
        heap[at] = heap[child] as Timer;
        at = child;
      }
      if (heap.length > 0) heap[at] = last;
      if (first.run !== undefined && !first.actor?.isDead) return first;
    }
    return undefined;
  }
}

/** The time of day, with the date if that is not the first one. */
export const timeText = (ms: number): string =>
  new Date(ms).toISOString().replace(/^2026-06-01T|Z$/g, "");

/** What `setTimeout` and `setInterval` return to an actor. */
class TimerHandle {
  timer: Timer | undefined;

  unref(): this {
    return this;
  }
}

/** From now on, the clocks and timers of this thread are those of the current actor. */
export function virtualizeGlobals(): void {
  const start = (callback: () => void, ms: number, repeats: boolean): TimerHandle => {
    const actor = currentActor();
    if (actor === undefined) throw new Error("only actors set timers");
    const handle = new TimerHandle();
    const arm = (): void => {
      // As in Node, a delay that is out of range is one millisecond.
      handle.timer = actor.world.after(ms >= 1 && ms < 2 ** 31 ? ms : 1, actor, () => {
        if (repeats) arm();
        callback();
      });
    };
    arm();
    return handle;
  };
  const clear = (handle: TimerHandle | undefined): void => {
    if (handle?.timer) handle.timer.run = undefined;
  };
  Object.assign(globalThis, {
    setTimeout: (callback: () => void, ms: number) => start(callback, ms, false),
    setInterval: (callback: () => void, ms: number) => start(callback, ms, true),
    clearTimeout: clear,
    clearInterval: clear,
  });
  AbortSignal.timeout = (ms) => {
    const timeout = new AbortController();
    start(() => timeout.abort(new DOMException("timed out", "TimeoutError")), ms, false);
    return timeout.signal;
  };
  const wallMs = Date.now;
  const monotonicMs = performance.now.bind(performance);
  Date.now = () => currentActor()?.wallMs() ?? wallMs();
  performance.now = () => currentActor()?.monotonicMs() ?? monotonicMs();
}
