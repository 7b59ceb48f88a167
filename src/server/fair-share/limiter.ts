/** Holds one user to its cap on this member (DESIGN.md#caps). */
import type { Cancel, Clock, Logger } from "../../ports/index.ts";
import type { usagepb } from "../../proto/index.ts";
import type { CallAccount, Meter } from "./client.ts";
import { type FairJob, FairQueue } from "./fair-queue.ts";

const limits = ["requests", "bytes", "busyMs"] as const;
type Amounts = Record<(typeof limits)[number], number>;

const warningPauseMs = 60_000;
/** The mean cost of a request is that of about this many recent ones. */
const meanRequests = 64;
/** A longer debt is forgiven. It would outlast the timeout of the user's next request, however small. */
const debtSecondsMax = 3;
/** How often delayed requests look whether those under way have ended. */
const pollMs = 5;

interface Delayed extends FairJob {
  readonly account: CallAccount;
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
  /** Requests under way count with the mean cost. Otherwise a burst would pass before its cost shows. */
  readonly #open = new Set<CallAccount>();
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
    this.#filledMs = Number.NEGATIVE_INFINITY;
    this.#release();
  }

  /** Whether a request may begin now. Otherwise call `delay`. */
  admits(account: CallAccount): boolean {
    if (this.#queue.isEmpty && this.#waitMs() <= 0) {
      this.#begin(account);
      return true;
    }
    account.wasOverCap();
    this.#warn();
    return this.#cap.reportOnly;
  }

  delay(account: CallAccount, resume: Delayed["resume"]): void {
    const sinceMs = this.#clock.nowMs();
    this.#queue.push(account.client.capped, {
      account,
      resume,
      sinceMs,
      costMs: 1,
      next: undefined,
    });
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
    const over = this.#queue.remove(({ account, sinceMs }) => account.ended || sinceMs <= beforeMs);
    for (const { resume } of over) resume(false);
    this.#dropEnded();
    if (!this.#queue.isEmpty) return;
    this.#cancel?.();
    this.#cancel = undefined;
  }

  #begin(account: CallAccount): void {
    account.meter = this;
    if (this.#cap.bytes + this.#cap.busyMs > 0) this.#open.add(account);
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
      this.#left[limit] = Math.min(
        rate,
        Math.max(this.#left[limit], -debtSecondsMax * rate) + rate * seconds,
      );
      const needed = limit === "requests" ? 1 : 0;
      debtMs = Math.max(debtMs, (1000 * (needed - this.#left[limit])) / rate);
    }
    return debtMs;
  }

  /** Zero or less if a request may begin. */
  #waitMs(): number {
    const debtMs = this.#debtMs();
    if (debtMs > 0 || !this.#isSpokenFor()) return debtMs;
    this.#dropEnded();
    return this.#isSpokenFor() ? pollMs : 0;
  }

  /** Whether the requests under way will probably take all that is left. */
  #isSpokenFor(): boolean {
    const share = this.#open.size / Math.max(1, this.#recent.requests);
    const isUsed = (limit: keyof Amounts): boolean =>
      this.#cap[limit] > 0 && share * this.#recent[limit] > this.#left[limit];
    return isUsed("bytes") || isUsed("busyMs");
  }

  #dropEnded(): void {
    for (const account of this.#open) if (account.ended) this.#open.delete(account);
  }

  #release(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    while (!this.#queue.isEmpty) {
      const waitMs = this.#waitMs();
      if (waitMs > 0 && !this.#cap.reportOnly) {
        this.#cancel = this.#clock.after(waitMs, () => this.#release());
        return;
      }
      const { account, resume } = this.#queue.take(1);
      if (!account.ended) this.#begin(account);
      resume(!account.ended);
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
