/**
 * Makes reads linearizable with ReadIndex rounds. All reads that arrive during a round share the
 * next one. Source: Raft thesis 6.4; etcd server/etcdserver/v3_server.go linearizableReadLoop.
 */
import type { ReadIndexResult, ReadState } from "../../core/raft/index.ts";
import type { Index } from "../../core/types.ts";
import type { Cancel, Clock } from "../../ports/index.ts";
import { EtcdError } from "../../proto/index.ts";
import type { Caller } from "../caller.ts";

export type ReadReply = (error: EtcdError | undefined) => void;

interface ReadIndexOptions {
  readonly clock: Clock;
  /** Asks Raft; the answer comes back through `confirmed`. */
  readonly readIndex: (context: Uint8Array) => ReadIndexResult;
  readonly appliedIndex: () => Index;
  /** A round that is not confirmed by then fails with Timeout. */
  readonly timeoutMs: number;
  /** 64 random bits, so that a late answer from before a restart matches no current round. */
  readonly seed: bigint;
  readonly onSlow: () => void;
  readonly onFailed: () => void;
}

/** An unanswered request is repeated after this long, as in etcd. */
const retryMs = 500;

interface WaitingRead {
  readonly reply: ReadReply;
  readonly caller?: Caller | undefined;
}

interface Round {
  /**
   * One for each request, and an answer to any confirms the round. A leader of etcd before 3.7 would
   * count late heartbeat responses for a repeated context, and so confirm other members' stale reads.
   */
  readonly contexts: Buffer[];
  reads: WaitingRead[];
  readonly deadlineMs: number;
  cancelRetry: Cancel;
}

export class ReadIndexRounds {
  readonly #deps: ReadIndexOptions;
  #waiting: WaitingRead[] = [];
  #scheduled = false;
  #round: Round | undefined;
  /** Reads that wait for their index to be applied, in ascending order. */
  #confirmed: { readonly index: Index; reads: WaitingRead[] }[] = [];
  #nextContext: bigint;
  #closed = false;

  constructor(options: ReadIndexOptions) {
    this.#deps = options;
    this.#nextContext = options.seed;
  }

  /** Calls back once this member has applied everything that was committed before this call. */
  wait(reply: ReadReply, caller?: Caller): void {
    if (this.#closed) {
      reply(new EtcdError("Stopped"));
      return;
    }
    this.#waiting.push({ reply, caller });
    if (this.#round !== undefined || this.#scheduled) return;
    this.#scheduled = true;
    this.#deps.clock.soon(() => this.#begin());
  }

  /**
   * Calls back once this member has applied `index`, without contacting the leader. The returned
   * function cancels the wait without calling back.
   */
  waitApplied(index: Index, timeoutMs: number, reply: ReadReply): Cancel {
    if (this.#closed || index <= this.#deps.appliedIndex()) {
      reply(this.#closed ? new EtcdError("Stopped") : undefined);
      return () => undefined;
    }
    let done = false;
    const once: ReadReply = (error) => {
      if (done) return;
      done = true;
      cancel();
      reply(error);
    };
    const cancel = this.#deps.clock.after(timeoutMs, () => {
      this.#forget(once);
      once(new EtcdError("TimeoutWaitAppliedIndex"));
    });
    this.#insert(index, [{ reply: once }]);
    return () => {
      if (done) return;
      done = true;
      cancel();
      this.#forget(once);
    };
  }

  /** Runs `f` once this member has applied `index`, however long that takes. A stop drops it. */
  whenApplied(index: Index, f: () => void): void {
    if (index <= this.#deps.appliedIndex()) f();
    else this.#insert(index, [{ reply: (error) => error ?? f() }]);
  }

  /** Like `waitApplied`, but also calls back once a read index shows that `index` was not committed before this call. */
  waitIfCommitted(index: Index, timeoutMs: number, reply: ReadReply): Cancel {
    const caller = { ended: false };
    const once: ReadReply = (error) => {
      caller.ended = true;
      reply(error);
    };
    const cancelWait = this.waitApplied(index, timeoutMs, once);
    const confirmed: ReadReply = (error) => {
      if (error !== undefined || caller.ended) return;
      cancelWait();
      once(undefined);
    };
    if (!caller.ended) this.wait(confirmed, caller);
    return () => {
      caller.ended = true;
      cancelWait();
    };
  }

  /** Takes the read indexes that Raft has confirmed. */
  confirmed(states: readonly ReadState[]): void {
    for (const state of states) {
      const round = this.#round;
      if (!round?.contexts.some((context) => context.equals(state.context))) continue;
      round.cancelRetry();
      this.#round = undefined;
      this.#insert(state.index, round.reads);
      this.applied(this.#deps.appliedIndex());
      if (this.#waiting.length > 0) this.#begin();
    }
  }

  /** Releases the reads that were waiting for this index or a lower one. */
  applied(index: Index): void {
    while (this.#confirmed.length > 0 && (this.#confirmed[0]?.index ?? 0) <= index) {
      for (const { reply } of this.#confirmed.shift()?.reads ?? []) reply(undefined);
    }
  }

  /** Fails the current round, because the former leader may never confirm it. */
  leaderChanged(): void {
    const round = this.#round;
    if (round === undefined) return;
    this.#fail(round, new EtcdError("LeaderChanged"));
  }

  /** Fails the reads whose callers have left. Without a leader, or while applying lags, they would pile up. */
  dropAbandoned(): void {
    const abandoned: WaitingRead[] = [];
    const stays = (read: WaitingRead): boolean => {
      if (!read.caller?.ended) return true;
      abandoned.push(read);
      return false;
    };
    this.#waiting = this.#waiting.filter(stays);
    if (this.#round !== undefined) this.#round.reads = this.#round.reads.filter(stays);
    for (const group of this.#confirmed) group.reads = group.reads.filter(stays);
    this.#confirmed = this.#confirmed.filter(({ reads }) => reads.length > 0);
    const error = new EtcdError("Canceled");
    for (const { reply } of abandoned) reply(error);
  }

  close(): void {
    this.#closed = true;
    const error = new EtcdError("Stopped");
    this.#round?.cancelRetry();
    const all = [this.#round?.reads ?? [], ...this.#confirmed.map((c) => c.reads)];
    this.#round = undefined;
    this.#confirmed = [];
    for (const { reply } of [...all.flat(), ...this.#waiting.splice(0)]) reply(error);
  }

  #insert(index: Index, reads: WaitingRead[]): void {
    let at = this.#confirmed.length;
    while (at > 0 && (this.#confirmed[at - 1]?.index ?? 0) > index) at--;
    this.#confirmed.splice(at, 0, { index, reads });
  }

  #forget(reply: ReadReply): void {
    const at = this.#confirmed.findIndex((c) => c.reads[0]?.reply === reply);
    if (at >= 0) this.#confirmed.splice(at, 1);
  }

  #begin(): void {
    this.#scheduled = false;
    if (this.#closed) return;
    if (this.#waiting.length === 0 || this.#round !== undefined) return;
    const round: Round = {
      contexts: [],
      reads: this.#waiting,
      deadlineMs: this.#deps.clock.nowMs() + this.#deps.timeoutMs,
      cancelRetry: () => undefined,
    };
    this.#waiting = [];
    this.#round = round;
    this.#ask(round);
  }

  #ask(round: Round): void {
    round.cancelRetry = this.#deps.clock.after(retryMs, () => {
      if (this.#round !== round) return;
      if (this.#deps.clock.nowMs() >= round.deadlineMs) {
        this.#fail(round, new EtcdError("Timeout"));
        return;
      }
      this.#deps.onSlow();
      this.#ask(round);
    });
    const context = Buffer.alloc(8);
    context.writeBigUInt64BE(this.#nextContext);
    this.#nextContext = BigInt.asUintN(64, this.#nextContext + 1n);
    round.contexts.push(context);
    this.#deps.readIndex(context);
  }

  #fail(round: Round, error: EtcdError): void {
    this.#deps.onFailed();
    round.cancelRetry();
    this.#round = undefined;
    for (const { reply } of round.reads) reply(error);
    if (this.#waiting.length > 0) this.#begin();
  }
}
