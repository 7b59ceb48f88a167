/**
 * The leader's side of v2 writes, for one term. It computes a batch from the applied state, appends it to the log
 * as one transaction, and waits for the result before it computes the next.
 */
import type { Member } from "../../core/membership/index.ts";
import type { Revision, Term } from "../../core/types.ts";
import { allExpiries, Batch, headKey, type V2Error } from "../../core/v2store/index.ts";
import { type EtcdErrorCode, rpcpb } from "../../proto/index.ts";
import { requestTimeoutMs } from "../options.ts";
import { historyBytesOf } from "./compaction.ts";
import type { VersionGate } from "./gate.ts";
import { serverError, type V2Host } from "./host.ts";
import {
  planExpiries,
  planSweep,
  planWrites,
  sizeOf,
  type WriteRequest,
  waitingBytesMax,
  waitingWritesMax,
} from "./plan.ts";
import { buildTxn } from "./transaction.ts";
import { type View, withView } from "./view.ts";

/** Called once for each write. Without an error, the events in the log tell whether the write took effect. */
type Settle = (error: V2Error | undefined) => void;

interface Queued extends WriteRequest {
  readonly settle: Settle;
  readonly deadlineMs: number;
}

interface BatchPlan<T> {
  readonly kind: "plan";
  readonly batch: Batch;
  /** The index key's mod revision in the state that the batch was computed from. */
  readonly base: Revision;
  readonly result: T;
}

interface GateClosed {
  readonly kind: "gateClosed";
  readonly members: readonly Member[];
}

/** "stale": the batch had no effect, and is to be computed again. */
type Outcome = "done" | "stale" | V2Error;

/** The log was not taking entries, or v3's authentication changed after the transaction was appended. */
const transient: ReadonlySet<EtcdErrorCode> = new Set([
  "NotLeader",
  "AuthOldRevision",
  "UserEmpty",
]);

export class Writer {
  readonly term: Term;
  readonly #host: V2Host;
  readonly #gate: VersionGate;
  /** Oldest first. The writes of the batch under way stay at the front until it has an outcome. */
  readonly #queue: Queued[] = [];
  #queuedBytes = 0;
  #isRunning = false;
  #isClosed = false;
  /** Whether the entries of earlier terms are applied. Until then, the gate and the alarms may be out of date. */
  #isCaughtUp = false;
  #isExpiryDue = false;
  #isSweepDue = false;
  /** Where the search for orphaned expiry keys goes on; undefined between two searches. */
  #sweepAt: string | undefined;
  /** A directory may have been removed since the last search began. */
  #mayHaveOrphans = true;
  /** Why writes are refused, as last logged. */
  #loggedCause: string | undefined;

  constructor(host: V2Host, gate: VersionGate) {
    this.term = host.node.term;
    this.#host = host;
    this.#gate = gate;
  }

  /** Once false, it stays false. */
  get leads(): boolean {
    const { node } = this.#host;
    return !this.#isClosed && node.isLeader && node.term === this.term;
  }

  submit({ id, write }: WriteRequest, settle: Settle): void {
    if (this.#queue.length >= waitingWritesMax || this.#queuedBytes >= waitingBytesMax) {
      settle(serverError("RequestTooManyRequests"));
      return;
    }
    const deadlineMs = this.#host.clock.nowMs() + requestTimeoutMs(this.#host.options);
    this.#queue.push({ id, write, settle, deadlineMs });
    this.#queuedBytes += sizeOf(write);
    this.#wake();
  }

  /** Removes expired nodes and some orphaned expiry keys. */
  tick(): void {
    this.#isExpiryDue = true;
    this.#isSweepDue = this.#mayHaveOrphans || this.#sweepAt !== undefined;
    this.#wake();
  }

  /** Gives up all writes. Their members send them to the next leader unless they took effect. */
  close(): void {
    this.#isClosed = true;
    this.#settle(this.#queue.length, () => undefined);
  }

  #wake(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#host.clock.soon(() => void this.#run().catch(this.#host.onFatal));
  }

  /** Expiries and writes take turns, so that neither starves the other. */
  async #run(): Promise<void> {
    while (this.leads && !this.#isCaughtUp) this.#isCaughtUp = await this.#linearize();
    if (this.#isExpiryDue) await this.#expire();
    if (this.#isSweepDue) await this.#sweep();
    if (this.#queue.length > 0) await this.#write();
    this.#isRunning = false;
    if (!this.leads) this.close();
    else if (this.#isExpiryDue || this.#queue.length > 0) this.#wake();
  }

  async #write(): Promise<void> {
    const nowMs = this.#host.clock.nowMs();
    const late = this.#queue.findLastIndex(({ deadlineMs }) => deadlineMs <= nowMs) + 1;
    this.#settle(late, () => serverError("Timeout"));
    const plan = await this.#plan((batch) => planWrites(batch, this.#queue));
    if (plan?.kind === "error") this.#settle(this.#queue.length, () => plan);
    if (plan?.kind !== "plan") return;
    const outcome = await (plan.batch.isEmpty ? this.#confirm(plan) : this.#commit(plan));
    if (outcome === "stale") return;
    const refusals = plan.result;
    this.#settle(refusals.length, (i) => (outcome === "done" ? refusals[i] : outcome));
  }

  async #expire(): Promise<void> {
    this.#isExpiryDue = false;
    const plan = await this.#plan(planExpiries);
    if (plan?.kind !== "plan" || plan.batch.isEmpty) return;
    // More nodes may be due than one batch holds.
    if ((await this.#commit(plan)) === "done") this.#isExpiryDue = true;
  }

  async #sweep(): Promise<void> {
    this.#isSweepDue = false;
    if (this.#sweepAt === undefined) this.#mayHaveOrphans = false;
    this.#sweepAt ??= allExpiries.start;
    const start = this.#sweepAt;
    const plan = await this.#plan((batch, view) => planSweep(batch, view, start));
    if (plan?.kind !== "plan") return;
    if (plan.batch.isEmpty || (await this.#commit(plan)) === "done") this.#sweepAt = plan.result;
  }

  /** Computes a batch. Resolves to an error while v2 may not write, and to undefined once the term is over. */
  async #plan<T>(
    fill: (batch: Batch, view: View) => T,
  ): Promise<BatchPlan<T> | V2Error | undefined> {
    const { state, clock } = this.#host;
    const compute = (view: View): BatchPlan<T> | GateClosed => {
      const members = this.#gate.unconfirmed(view);
      if (members.length > 0) return { kind: "gateClosed", members };
      const batch = new Batch(view, clock.wallMs());
      const result = fill(batch, view);
      // A store that has never been written stays empty.
      if (batch.index > 0) this.#gate.record(batch);
      return { kind: "plan", batch, base: view.modRevision(headKey), result };
    };
    while (this.leads) {
      if (state.alarms.has(rpcpb.AlarmType.NOSPACE)) return this.#refuse(serverError("NoSpace"));
      const plan = await this.#read(compute);
      if (plan.kind !== "gateClosed") {
        this.#loggedCause = undefined;
        return plan;
      }
      const refusal = await this.#gate.ask(plan.members);
      if (refusal !== undefined) return this.#refuse(refusal);
    }
    return undefined;
  }

  #refuse(error: V2Error): V2Error {
    const { cause } = error;
    if (cause !== this.#loggedCause) {
      this.#host.logger.warn("v2 refuses all writes, and no v2 key expires", { cause });
    }
    this.#loggedCause = cause;
    return error;
  }

  /** The transaction's comparison also proves that the batch's refusals were computed from the current tree. */
  #commit({ batch, base }: BatchPlan<unknown>): Promise<Outcome> {
    // Members rely on this check: a write enters the log only in the term that it was sent for.
    if (!this.leads) return Promise.resolve("stale");
    const { append, clock, options } = this.#host;
    const changes = batch.finish(historyBytesOf(options));
    if (changes.removed !== undefined) this.#mayHaveOrphans = true;
    for (const path of batch.foreignPaths) {
      this.#host.logger.warn("a v2 key will not expire, because v3 has overwritten it", { path });
    }
    return new Promise((resolve) => {
      append(buildTxn(changes, base), (error, result) => {
        if (error === undefined) resolve(result?.succeeded ? "done" : "stale");
        else if (!transient.has(error.code)) resolve(serverError(error.code));
        else clock.after(options.heartbeatMs, () => resolve("stale"));
      });
    });
  }

  /** A batch of refusals writes nothing. It stands if a linearizable read finds the tree unchanged. */
  async #confirm({ base }: BatchPlan<unknown>): Promise<Outcome> {
    if (!(await this.#linearize())) return "stale";
    if (this.#host.state.isClosed) return serverError("Closed");
    const current = await this.#read((view) => view.modRevision(headKey));
    return current === base ? "done" : "stale";
  }

  /** Resolves to true once everything that was committed before this call is applied here. */
  #linearize(): Promise<boolean> {
    return new Promise((resolve) =>
      this.#host.rounds.wait((error) => resolve(error === undefined)),
    );
  }

  #read<T>(compute: (view: View) => T): Promise<T | V2Error> {
    return new Promise((resolve) => withView(this.#host.state, compute, resolve));
  }

  #settle(count: number, errorOf: (position: number) => V2Error | undefined): void {
    for (const [i, { write, settle }] of this.#queue.splice(0, count).entries()) {
      this.#queuedBytes -= sizeOf(write);
      settle(errorOf(i));
    }
  }
}
