/** Sends the committed log to archivers, and keeps it for them (src/server/DESIGN.md#continuous-backup). */
import type { Entry, RawNode } from "../../core/raft/index.ts";
import { index, noMember } from "../../core/types.ts";
import type { Clock } from "../../ports/index.ts";
import { EtcdError, packEntries, quoinpb } from "../../proto/index.ts";
import type { Wal } from "../../storage/wal/index.ts";
import type { Applier } from "../apply/applier.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import type { Measures } from "../measures.ts";
import type { ReadIndexRounds } from "../raft/read-index.ts";
import { AppliedLog } from "./applied-log.ts";
import { archived, positionOf } from "./entries.ts";
import { type Holds, isHistoryId } from "./holds.ts";
import { Times } from "./times.ts";

interface ArchiveParts {
  readonly node: RawNode;
  readonly wal: Wal;
  readonly applier: Applier;
  readonly state: StateMachine;
  readonly rounds: ReadIndexRounds;
  readonly holds: Holds;
  readonly clock: Clock;
  readonly measures: Measures;
  readonly minLeaseTtlSeconds: number;
}

const streamsMax = 8;
/** Counts 64 bytes for each entry besides its data, so a batch takes a few milliseconds at most. */
const batchBytes = 1 << 20;
const periodsMs = { usual: 250, min: 10, max: 10_000 };
/** How often a follower with a hold asks for a read index, which bounds the times of its entries. */
const confirmEveryMs = 1000;

export class Archive {
  readonly holds: Holds;
  /** The number of open Follow streams. */
  streams = 0;
  readonly #deps: ArchiveParts;
  readonly #log: AppliedLog;
  /** Undefined until an archiver has come. A member that is not archived records nothing. */
  #times: Times | undefined;
  #commitIndex: number;
  /** Every entry that was committed before `ms` is at or below `index`. */
  #complete = { index: 0, ms: 0 };
  #isConfirming = false;
  #askedMs = Number.NEGATIVE_INFINITY;
  /** Ends the waits of streams: all of them, and those that wait for a read index. */
  readonly #waits = new Set<() => void>();
  readonly #confirmWaits = new Set<() => void>();
  #isStopped = false;

  constructor(options: ArchiveParts) {
    this.#deps = options;
    this.holds = options.holds;
    this.#log = new AppliedLog(options.node, options.wal);
    this.#commitIndex = options.node.commitIndex;
    if (!this.holds.isEmpty) this.#timesFromNow();
  }

  /** Call this before Raft's messages tell any other member of a new commit index. */
  committed(commitIndex: number): void {
    const before = this.#commitIndex;
    if (commitIndex <= before) return;
    this.#commitIndex = commitIndex;
    if (this.#times === undefined) return;
    // Only the leader of an entry's term knows that nobody has committed the entry earlier.
    const { node, clock } = this.#deps;
    if (node.isLeader && node.termAt(index(before + 1)) === node.term) {
      this.#times.notBefore(before, clock.wallMs());
    }
  }

  /** Call this after each unit of entries, before waiting reads are released. */
  applied(at: number): void {
    this.#times?.applied(at, this.#deps.state.kv.revision, this.#deps.clock.wallMs());
  }

  tick(): void {
    if (this.holds.isEmpty || this.#deps.node.isLeader) return;
    if (this.#deps.clock.nowMs() - this.#askedMs >= confirmEveryMs) this.#confirm();
  }

  /** Ends the streams with Stopped. Resolves when no file is being written. */
  stop(): Promise<void> {
    this.#isStopped = true;
    for (const end of this.#waits) end();
    return this.holds.idle();
  }

  /** Rejects with InvalidHistory, TooManyHistories, LogDiffers, Stopped or the disk's error. */
  async keep(request: quoinpb.KeepRequest): Promise<Omit<quoinpb.KeepResponse, "header">> {
    const { history, verify } = request;
    if (!isHistoryId(history)) throw new EtcdError("InvalidHistory");
    const { applier, node } = this.#deps;
    const wasHeld = this.holds.histories.includes(history);
    const refusal = verify && !request.release ? await this.#refusalOf(verify) : undefined;
    if (this.#isStopped) throw new EtcdError("Stopped");
    const { appliedIndex, appliedTerm } = applier;
    if (request.release || refusal === "LogDiffers") await this.holds.release(history);
    else {
      this.#timesFromNow();
      const from = request.index || appliedIndex;
      const hasEntry = from >= this.#log.begin && from <= appliedIndex;
      const isShown = request.index === 0 || (hasEntry && verify !== undefined && !refusal);
      await this.holds.renew(history, from, isShown);
    }
    if (refusal === "LogDiffers") throw new EtcdError(refusal);
    const known = await this.#log.position(appliedIndex);
    return {
      applied: known ?? { index: appliedIndex, term: appliedTerm, checksum: 0, prior: 0 },
      wasHeld,
      oldestIndex: Math.min(this.#log.begin + 1, applier.appliedIndex),
      isLeader: node.isLeader,
      ...{ ancestry: undefined, wallMs: 0, timedAfter: 0 },
    };
  }

  /**
   * Yields batches until the signal aborts. It reads nothing while the caller does not ask for the
   * next one. Throws LogCut, LogDiffers, LogNotApplied, RequestTooManyRequests, Stopped or the
   * disk's error.
   */
  async *follow(
    request: quoinpb.FollowRequest,
    signal: AbortSignal,
  ): AsyncGenerator<quoinpb.LogBatch> {
    if (this.streams >= streamsMax) throw new EtcdError("RequestTooManyRequests");
    const { usual, min, max } = periodsMs;
    const periodMs = Math.min(Math.max(request.periodMs || usual, min), max);
    const times = this.#timesFromNow();
    this.streams++;
    try {
      const after = request.after ?? quoinpb.newPosition();
      let last = await this.#show(request.ignoreChecksum ? { ...after, checksum: 0 } : after);
      while (!signal.aborted) {
        if (this.#isStopped) throw new EtcdError("Stopped");
        const goal = times.lastIndex;
        const batch = await this.#batch(last, times);
        last = batch.last as quoinpb.Position;
        yield batch;
        if (last.index < goal) await new Promise<void>((resolve) => this.#deps.clock.soon(resolve));
        else await this.#nextPeriod(periodMs, signal);
      }
    } finally {
      this.streams--;
    }
  }

  #timesFromNow(): Times {
    const { applier, state, clock } = this.#deps;
    const revision = state.restoring ? 0 : state.kv.revision;
    this.#times ??= new Times(applier.appliedIndex, revision, clock.wallMs());
    return this.#times;
  }

  /** Returns this member's position at the index of `theirs`, if the two agree. */
  async #show(theirs: quoinpb.Position): Promise<quoinpb.Position> {
    if (theirs.index > this.#deps.applier.appliedIndex) throw new EtcdError("LogNotApplied");
    const ours = await this.#log.position(theirs.index);
    if (ours === undefined) throw new EtcdError("LogCut");
    if (ours.term !== theirs.term) throw new EtcdError("LogDiffers");
    if (theirs.checksum === 0 || theirs.checksum === ours.checksum) return ours;
    throw new EtcdError(ours.checksum === 0 ? "LogCut" : "LogDiffers");
  }

  #refusalOf(theirs: quoinpb.Position): Promise<EtcdError["code"] | undefined> {
    return this.#show(theirs).then(
      () => undefined,
      (error: unknown) => (error instanceof EtcdError ? error.code : Promise.reject(error)),
    );
  }

  async #batch(before: quoinpb.Position, times: Times): Promise<quoinpb.LogBatch> {
    const after = before.index;
    const hasNews = after < times.lastIndex;
    const read = hasNews ? await this.#log.entries(after, times.lastIndex, batchBytes) : [];
    this.#deps.measures.turns?.doing("snapshot");
    const marks = times.between(after, after + read.length);
    const entries = read.slice(0, (marks.at(-1)?.index ?? after) - after);
    const last = hasNews ? positionOf(entries.at(-1) as Entry) : before;
    return {
      firstIndex: after + 1,
      entries: packEntries(entries.map(archived)),
      last,
      marks,
      completeMs: last.index >= this.#complete.index ? this.#complete.ms : 0,
      minLeaseTtl: this.#deps.minLeaseTtlSeconds,
      ...{ blanks: [], wallMs: 0, monotonicMs: 0 },
    };
  }

  /** Without a quorum the read index never comes, so a batch waits for it one period at most. */
  async #nextPeriod(periodMs: number, signal: AbortSignal): Promise<void> {
    await this.#wait(periodMs, signal);
    if (signal.aborted || this.#isStopped) return;
    this.#confirm();
    if (this.#isConfirming) await this.#wait(periodMs, signal, this.#confirmWaits);
  }

  /** Asks for a read index, unless one is under way. All streams share it. */
  #confirm(): void {
    const { node, clock, rounds, applier } = this.#deps;
    if (this.#isConfirming || node.leader === noMember) return;
    this.#isConfirming = true;
    this.#askedMs = clock.nowMs();
    const ms = clock.wallMs();
    rounds.wait((error) => {
      this.#isConfirming = false;
      if (error === undefined) {
        this.#complete = { index: applier.appliedIndex, ms };
        this.#times?.notBefore(applier.appliedIndex, ms);
      }
      for (const end of this.#confirmWaits) end();
    });
  }

  #wait(ms: number, signal: AbortSignal, alsoIn?: Set<() => void>): Promise<void> {
    return new Promise((resolve) => {
      if (signal.aborted || this.#isStopped) return resolve();
      const end = (): void => {
        cancel();
        signal.removeEventListener("abort", end);
        this.#waits.delete(end);
        alsoIn?.delete(end);
        resolve();
      };
      const cancel = this.#deps.clock.after(ms, end);
      signal.addEventListener("abort", end);
      this.#waits.add(end);
      alsoIn?.add(end);
    });
  }
}
