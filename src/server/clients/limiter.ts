/** Holds one user to its cap on this member (DESIGN.md#caps). */
import type { Cancel, Clock, Logger } from "../../ports/index.ts";
import type { usagepb } from "../../proto/index.ts";
import type { Meter, Tab } from "./client.ts";
import { FairQueue, type FairJob } from "./fair-queue.ts";

const limits = ["requests", "bytes", "busyMs"] as const;
type Amounts = Record<(typeof limits)[number], number>;

const warningPauseMs = 60_000;
/** The mean cost of a request is that of about this many recent ones. */
const meanRequests = 64;
/** A timer may be this late without lowering the rate. */
const lateMs = 20;

interface Delayed extends FairJob {
  readonly tab: Tab;
  readonly sinceMs: number;
  /** With false, the request has waited too long, or its caller has left. */
  readonly resume: (isServed: boolean) => void;
}

export class Limiter implements Meter {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #queue = new FairQueue<Delayed>();
  #cap: usagepb.Cap;
  /** A bucket for each limit, which holds up to one second. Bytes and time are charged afterwards, so it can be in debt. */
  readonly #left: Amounts = { requests: 0, bytes: 0, busyMs: 0 };
  #filledMs = Number.NEGATIVE_INFINITY;
  readonly #recent: Amounts = { requests: 0, bytes: 0, busyMs: 0 };
  /** Delayed requests go on at the pace of the mean cost. All at once, they would run up a long debt. */
  #nextMs = 0;
  #cancel: Cancel | undefined;
  #warnAtMs = 0;

  constructor(cap: usagepb.Cap, clock: Clock, logger: Logger) {
    this.#cap = cap;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** A new cap begins without a debt. */
  change(cap: usagepb.Cap): void {
    const old = this.#cap;
    if (cap.reportOnly === old.reportOnly && limits.every((it) => cap[it] === old[it])) return;
    this.#cap = cap;
    this.#filledMs = this.#nextMs = Number.NEGATIVE_INFINITY;
    this.#release();
  }

  /** Whether a request may begin now. Otherwise call `delay`. */
  admits(tab: Tab): boolean {
    if (this.#queue.isEmpty && this.#debtMs() <= 0) {
      this.#begin(tab);
      return true;
    }
    tab.wasOverCap();
    this.#warn();
    return this.#cap.reportOnly;
  }

  delay(tab: Tab, resume: Delayed["resume"]): void {
    const sinceMs = this.#clock.nowMs();
    this.#queue.push(tab.client.capped, { tab, resume, sinceMs, costMs: 1, next: undefined });
    if (this.#cancel === undefined) this.#cancel = this.#clock.after(0, () => this.#release());
  }

  spend(bytes: number, busyMs: number): void {
    this.#left.bytes -= bytes;
    this.#left.busyMs -= busyMs;
    this.#recent.bytes += bytes;
    this.#recent.busyMs += busyMs;
  }

  /** Ends the requests that have waited since `beforeMs` or longer, and those without a caller. */
  expire(beforeMs: number): void {
    const over = this.#queue.remove(({ tab, sinceMs }) => tab.ended || sinceMs <= beforeMs);
    for (const { resume } of over) resume(false);
    if (!this.#queue.isEmpty) return;
    this.#cancel?.();
    this.#cancel = undefined;
  }

  #begin(tab: Tab): void {
    tab.meter = this;
    this.#left.requests--;
    if (++this.#recent.requests < 2 * meanRequests) return;
    for (const limit of limits) this.#recent[limit] /= 2;
  }

  /** The time until no bucket is in debt. */
  #debtMs(): number {
    const nowMs = this.#clock.nowMs();
    const seconds = (nowMs - this.#filledMs) / 1000;
    this.#filledMs = nowMs;
    let debtMs = 0;
    for (const limit of limits) {
      const rate = this.#cap[limit];
      if (rate === 0) continue;
      this.#left[limit] = Math.min(rate, this.#left[limit] + rate * seconds);
      const needed = limit === "requests" ? 1 : 0;
      debtMs = Math.max(debtMs, (1000 * (needed - this.#left[limit])) / rate);
    }
    return debtMs;
  }

  /** The time in which the cap pays for a request of the mean cost. */
  #gapMs(): number {
    const recent = this.#recent;
    const secondsOf = (limit: keyof Amounts): number =>
      this.#cap[limit] === 0 ? 0 : recent[limit] / recent.requests / this.#cap[limit];
    return 1000 * Math.max(...limits.map(secondsOf));
  }

  #release(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    while (!this.#queue.isEmpty) {
      const nowMs = this.#clock.nowMs();
      const waitMs = Math.max(this.#debtMs(), this.#nextMs - nowMs);
      if (waitMs > 0 && !this.#cap.reportOnly) {
        this.#cancel = this.#clock.after(waitMs, () => this.#release());
        return;
      }
      const { tab, resume } = this.#queue.take(1);
      if (!tab.ended) {
        this.#begin(tab);
        this.#nextMs = Math.max(this.#nextMs, nowMs - lateMs) + this.#gapMs();
      }
      resume(!tab.ended);
    }
  }

  #warn(): void {
    const nowMs = this.#clock.nowMs();
    if (nowMs < this.#warnAtMs) return;
    this.#warnAtMs = nowMs + warningPauseMs;
    const { user, reportOnly } = this.#cap;
    this.#logger.warn("a user is over its cap", { user, "report-only": reportOnly });
  }
}
