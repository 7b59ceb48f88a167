/**
 * Decides whether a client's work runs now or waits for the main thread (DESIGN.md#the-main-thread).
 *
 * Work runs as it arrives, until it has taken 8 ms. From then on it is queued, and each turn of the
 * event loop runs one round: 4 ms of the queue. Once the queue is empty, work runs directly again.
 *
 * There are two kinds of milliseconds. Measured ones (`tookMs`) come from the clock, and end a round.
 * Counted ones (`costMs`, `countedMs`) come from work.ts, and decide who is next. So a pause of the
 * process ends a round early, but costs no client its place.
 */
import type { Clock } from "../../ports/index.ts";
import type { CallAccount } from "./client.ts";
import { type FairJob, FairQueue, Flow, Group, usualRunMs } from "./fair-queue.ts";
import { workMs } from "./work.ts";

/** Clients' work that one turn takes from the queue. Twice as much may run as it arrives. */
const defaultTurnMs = 4;
/** The most that a connection's first call is expected to cost, and that it adds to that expectation. */
const firstCallMsMax = 1;
/** The share of that expectation which outlasts a round. */
const firstCallsKept = 0.9;

interface Work extends FairJob {
  readonly flow: Flow;
  readonly account: CallAccount | undefined;
  readonly run: () => void;
  /** The round in which a slice was queued. That round ends when it reaches the slice. 0 for small work. */
  readonly afterRound: number;
}

export class TurnShare {
  readonly #clock: Clock;
  readonly #isFair: boolean;
  readonly #turnMs: number;
  readonly #queue = new FairQueue<Work>(usualRunMs);
  /** The member's own long work. Without fairness, everybody's. */
  readonly #common = new Flow(new Group());
  /** What has run without waiting since the last round. */
  #directMs = 0;
  /** The number of the round that is running, or else of the last one. */
  #round = 0;
  /** What the first calls of connections have counted in the last rounds. */
  #firstCallsMs = 0;
  #isScheduled = false;
  /** Work is being measured. What it starts runs at once, as a part of it. */
  #isRunning = false;

  constructor(clock: Clock, isFair: boolean, turnMs = defaultTurnMs) {
    this.#turnMs = turnMs;
    this.#clock = clock;
    this.#isFair = isFair;
  }

  /** Whether `run` would not wait. */
  get isFree(): boolean {
    return (
      !this.#isFair || this.#isRunning || (this.#queue.isEmpty && this.#directMs < 2 * this.#turnMs)
    );
  }

  /** Runs a small piece of work now, or when it is the client's turn. Without an account, it never waits. */
  run(account: CallAccount | undefined, work: () => void): void {
    if (account === undefined) work();
    else if (this.isFree) this.now(account, work);
    else this.soon(account, work);
  }

  /** Runs work that cannot wait, and charges it. `nowMs` saves reading the clock. */
  now(account: CallAccount, work: () => void, nowMs?: number): void {
    if (this.#isRunning) {
      work();
      return;
    }
    const { countedMs } = account;
    this.#noteCall(account);
    const tookMs = this.#measure(account, work, nowMs ?? this.#clock.nowMs());
    if (!this.#isFair) return;
    this.#directMs += Math.max(tookMs, workMs.request);
    // Only a round resets `#directMs`, so one is needed even if the queue is empty. While the sum is
    // far below its limit, it carries over to the next turn, which saves a callback for each request.
    if (this.#directMs >= this.#turnMs / 4) this.#schedule();
    // Work that nobody else waited for is no debt.
    if (this.#queue.isEmpty) return;
    this.#queue.correct(account.client.short, workMs.request + account.countedMs - countedMs);
  }

  /** Like `run`, but never before this call returns. */
  soon(account: CallAccount, run: () => void): void {
    if (!this.#isFair) {
      this.#clock.soon(() => this.run(account, run));
      return;
    }
    const flow = account.client.short;
    const expectedMs = account.client.isNew ? Math.min(this.#firstCallsMs, firstCallMsMax) : 0;
    const costMs = workMs.request + expectedMs;
    this.#noteCall(account);
    this.#queue.push(flow, { flow, account, run, costMs, afterRound: 0, next: undefined });
    this.#schedule();
  }

  /**
   * Runs a slice in a later turn. A slice is a bounded part of long work, such as a large list.
   * Work that `hasBegun` goes before its client's other long work, so that requests finish one after
   * another.
   */
  slice(account: CallAccount | undefined, run: () => void, hasBegun: boolean): void {
    const flow = (this.#isFair ? account?.client.long : undefined) ?? this.#common;
    const costMs = workMs.slice;
    const work = { flow, account, run, costMs, afterRound: this.#round, next: undefined };
    if (hasBegun && flow !== this.#common) this.#queue.pushFirst(flow, work);
    else this.#queue.push(flow, work);
    this.#schedule();
  }

  /** Runs the work of callers that have left. It ends itself, and releases what it holds. */
  sweep(): void {
    for (const { run } of this.#queue.remove(({ account }) => account?.ended === true)) run();
  }

  #noteCall(account: CallAccount): void {
    if (!account.client.isNew) return;
    account.client.isNew = false;
    account.isFirst = true;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.soon(() => this.#runRound());
  }

  #runRound(): void {
    const queue = this.#queue;
    const round = ++this.#round;
    this.#directMs = 0;
    this.#firstCallsMs *= firstCallsKept;
    let nowMs = this.#clock.nowMs();
    for (let spentMs = 0; spentMs < this.#turnMs;) {
      const work = queue.head;
      if (work === undefined || work.afterRound === round) break;
      queue.take(work.costMs);
      const { account, flow } = work;
      const countedMs = account?.countedMs ?? 0;
      const tookMs = this.#measure(account, work.run, nowMs);
      // Long work has paid for its keys and bytes by its slices.
      const isSmall = flow === account?.client.short;
      if (isSmall) queue.correct(flow, account.countedMs - countedMs);
      spentMs += Math.max(tookMs, isSmall ? workMs.request : work.costMs);
      nowMs += tookMs;
    }
    // The queue lets one flow's jobs follow each other up to a counted cost, and calls that a run. If
    // they take longer than they count, that run would otherwise last for many rounds.
    queue.endRun();
    this.#isScheduled = false;
    if (!queue.isEmpty) this.#schedule();
  }

  #measure(account: CallAccount | undefined, work: () => void, begunMs: number): number {
    const countedMs = account?.countedMs ?? 0;
    this.#isRunning = true;
    try {
      work();
    } finally {
      this.#isRunning = false;
    }
    const tookMs = this.#clock.nowMs() - begunMs;
    account?.worked(tookMs);
    if (account?.isFirst && countedMs < firstCallMsMax)
      this.#firstCallsMs += Math.min(account.countedMs, firstCallMsMax) - countedMs;
    return tookMs;
  }
}
