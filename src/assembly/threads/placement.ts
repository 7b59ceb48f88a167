// Decides how many client threads there may be, which one gets a connection, and which one gives some up.

const GiB = 1024 ** 3;
const defaultThreadsMax = 3;
/** Left to the main thread, and to the disk and the garbage collector. */
const reservedCores = 2;
/** Another thread starts when each running one has this many connections. */
const connectionsPerThread = 2;
/** Shares of the time in which a thread's loop works. */
const overloaded = 0.9;
const spare = 0.5;
/** A thread sheds connections after this many overloaded ticks in a row. */
const overloadedTicks = 3;
/** It then gets no new connections for this long, and no thread sheds. */
const avoidMs = 10_000;
/**
 * The main thread's own connections must make this many calls in a tick, and this part of all calls.
 * A client that waits for each answer does not reach that rate while the loop is overloaded.
 */
const mainCallsMin = 10_000;
const mainCallsPart = 0.2;
const shedMax = 16;

/**
 * One thread for each core beyond two, and for each GiB of the memory limit beyond the first. A loaded
 * thread takes up to 60 MiB. The threads then use less than a quarter of what keys and caches leave.
 */
export function defaultThreads(cores: number, memoryBytes: number): number {
  const byMemory = Math.floor(memoryBytes / GiB) - 1;
  return Math.max(0, Math.min(defaultThreadsMax, cores - reservedCores, byMemory));
}

/** The main thread, or the place of one client thread. */
export class Place {
  /** `closed`: the thread is ending, or has failed a short while ago. */
  state: "free" | "running" | "closed" = "free";
  connections = 0;
  /** Of the last tick: the share of the time in which the loop worked, and the calls that began. */
  busy = 0;
  calls = 0;
  overloadedTicks = 0;
  avoidedUntilMs = Number.NEGATIVE_INFINITY;

  measured(busy: number, calls: number): void {
    this.busy = busy;
    this.calls = calls;
    // GOAWAY moves only new calls. It cannot help a thread that is starting, or serves only streams or HTTP/1.1.
    this.overloadedTicks = busy >= overloaded && calls > 0 ? this.overloadedTicks + 1 : 0;
  }
}

export class Placement {
  readonly main: Place = new Place();
  readonly threads: readonly Place[];
  readonly #keptOnMain: number;

  constructor(threads: number, keptOnMain: number) {
    this.threads = Array.from({ length: threads }, () => new Place());
    this.#keptOnMain = keptOnMain;
  }

  /** The place for a new connection. If it is free, the caller starts its thread. */
  choose(nowMs: number): Place {
    const { main } = this;
    if (main.connections < this.#keptOnMain && nowMs >= main.avoidedUntilMs) return main;
    const usable = this.threads.filter((p) => p.state !== "closed" && nowMs >= p.avoidedUntilMs);
    const running = usable.filter((place) => place.state === "running");
    const free = usable.find((place) => place.state === "free");
    if (this.#isMoving(nowMs)) {
      const [calmest] = running.sort((a, b) => a.busy - b.busy || a.connections - b.connections);
      return calmest !== undefined && calmest.busy < spare ? calmest : (free ?? calmest ?? main);
    }
    const [emptiest] = running.sort((a, b) => a.connections - b.connections);
    if (emptiest !== undefined && emptiest.connections < connectionsPerThread) return emptiest;
    return free ?? emptiest ?? main;
  }

  /** Call it after each tick's measurements. Returns the place that must shed connections now, if any. */
  relieve(nowMs: number): Place | undefined {
    const { main, threads } = this;
    const hasRoom = threads.some((place) => place.state !== "closed" && place.busy < spare);
    if (!hasRoom || this.#isMoving(nowMs)) return undefined;
    const calls = threads.reduce((sum, place) => sum + place.calls, main.calls);
    const canShed = (place: Place): boolean =>
      place === main
        ? main.calls >= Math.max(mainCallsMin, calls * mainCallsPart)
        : place.connections > 1;
    const place = [main, ...threads].find(
      (p) => p.overloadedTicks >= overloadedTicks && canShed(p),
    );
    if (place !== undefined) place.avoidedUntilMs = nowMs + avoidMs;
    return place;
  }

  /** Whether clients that were asked to reconnect may still be doing so. */
  #isMoving(nowMs: number): boolean {
    return [this.main, ...this.threads].some((place) => nowMs < place.avoidedUntilMs);
  }
}

/**
 * Of a client thread's active connections, busiest first, those that must reconnect: about a quarter.
 * The busiest one stays, because it would only overload its next thread.
 */
export const toShed = <T>(active: readonly T[]): T[] =>
  active.filter((_, i) => i % 4 === 1).slice(0, shedMax);
