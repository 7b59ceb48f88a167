/** Sends the committed log to archivers, and keeps it for them (src/server/archive/DESIGN.md). */
import type { RawNode } from "../../core/raft/index.ts";
import { index, noMember } from "../../core/types.ts";
import type { Clock } from "../../ports/index.ts";
import { EtcdError, quoinpb } from "../../proto/index.ts";
import { isHistoryId } from "../../storage/snapshot/index.ts";
import type { Wal } from "../../storage/wal/index.ts";
import type { Applier } from "../apply/applier.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import type { Measures } from "../measures.ts";
import type { ReadIndexRounds } from "../raft/read-index.ts";
import { AppliedLog } from "./applied-log.ts";
import { packed } from "./entries.ts";
import type { Holds } from "./holds.ts";
import { earliestOf, type Reading, readClocks, Times } from "./times.ts";

/** The archive's format for a log that only a reader with quotas replays correctly. */
const quotasFormat = 2;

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
  readonly electionMs: number;
}

const streamsMax = 8;
/** Counts 64 bytes for each entry besides its data, so a batch takes a few milliseconds at most. */
const batchBytes = 1 << 20;
const periodsMs = { usual: 250, min: 10, max: 10_000 };
/** How often a follower with a hold asks for a read index, which bounds the times of its entries. */
const confirmEveryMs = 1000;
/** The steps of a stop with open streams take at most this long each, and 2 s together. */
const stopMs = { others: 300, confirm: 300, send: 1400 };

export class Archive {
  readonly holds: Holds;
  /** The open Follow streams, each with the index of the last entry that it has read. */
  readonly #streams = new Set<{ readIndex: number }>();
  readonly #deps: ArchiveParts;
  readonly #log: AppliedLog;
  /** Undefined until an archiver has come. A member that is not archived records nothing. */
  #times: Times | undefined;
  #commitIndex: number;
  /** Every entry that was committed before `at` is at or below `index`. */
  #complete: { readonly index: number; readonly at: Reading } | undefined;
  #isConfirming = false;
  #askedMs = Number.NEGATIVE_INFINITY;
  /** Ends the waits of streams: all of them, and those that wait for a read index. */
  readonly #waits = new Set<() => void>();
  readonly #confirmWaits = new Set<() => void>();
  /** When Raft's loop last ran, by the monotonic clock. */
  #awakeMs: number;
  /** Another leader may have committed the entries up to this index while this process stood still. */
  #doubtedIndex = 0;
  /** The applied log no longer grows. */
  #isStopped = false;
  /** The log can no longer be read. */
  #isClosed = false;
  #onNoStream: (() => void) | undefined;

  constructor(options: ArchiveParts) {
    this.#deps = options;
    this.holds = options.holds;
    this.#log = new AppliedLog(options.node, options.wal);
    this.#commitIndex = options.node.commitIndex;
    this.#awakeMs = options.clock.nowMs();
    if (!this.holds.isEmpty) this.#timesFromNow();
  }

  /** The number of open Follow streams. */
  get streams(): number {
    return this.#streams.size;
  }

  /** Call this before Raft's messages tell any other member of a new commit index. */
  committed(commitIndex: number): void {
    const before = this.#commitIndex;
    if (commitIndex <= before) return;
    this.#commitIndex = commitIndex;
    if (this.#times === undefined) return;
    this.#noticeStall();
    if (before < this.#doubtedIndex) return;
    // Only the leader of an entry's term knows that nobody has committed the entry earlier.
    const { node, clock } = this.#deps;
    if (node.isLeader && node.termAt(index(before + 1)) === node.term) {
      this.#times.notBefore(before, readClocks(clock));
    }
  }

  /** Call this after each unit of entries, before waiting reads are released. */
  applied(at: number): void {
    const times = this.#times;
    if (times === undefined) return;
    const { state, clock } = this.#deps;
    const hasHandover = state.handover.index > times.lastIndex;
    times.applied(at, state.kv.revision, readClocks(clock));
    // Clients wait while a handover's entry is not stored.
    if (hasHandover) for (const end of this.#waits) end();
  }

  tick(): void {
    this.#noticeStall();
    if (this.holds.isEmpty || this.#deps.node.isLeader) return;
    if (this.#deps.clock.nowMs() - this.#askedMs >= confirmEveryMs) this.#confirm();
  }

  /**
   * Call this before `stop` if a stream is open, when the member acknowledges no more writes. It
   * tries to prove that the applied log is complete.
   */
  async catchUp(): Promise<void> {
    // If the whole cluster is stopping, the others acknowledge writes for a moment longer.
    if (!this.#isAlone) await this.#within(stopMs.others, () => undefined);
    await this.#within(stopMs.confirm, (done) => this.#askReadIndex(done));
  }

  /**
   * Call this when nothing more is applied. The streams send the rest of the log, and end with
   * Stopped. Resolves when they have ended or are too slow, and no file is being written.
   */
  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const end of this.#waits) end();
    if (this.streams > 0) {
      await this.#within(stopMs.send, (done) => {
        this.#onNoStream = done;
      });
    }
    this.#isClosed = true;
    await this.holds.idle();
  }

  /**
   * The position of a snapshot's last entry. Undefined if the log cannot be read,
   * which must not prevent a backup.
   */
  async positionOfView(at: number): Promise<quoinpb.Position | undefined> {
    return await this.#log.position(at).catch(() => undefined);
  }

  /** Rejects with InvalidHistory, TooManyHistories, LogDiffers, Stopped or the disk's error. */
  async keep(request: quoinpb.KeepRequest): Promise<Omit<quoinpb.KeepResponse, "header">> {
    const { history, verify } = request;
    if (!isHistoryId(history)) throw new EtcdError("InvalidHistory");
    const { applier, node, clock, state } = this.#deps;
    const wasHeld = this.holds.histories.includes(history);
    const refusal = verify && !request.release ? await this.#refusalOf(verify) : undefined;
    if (this.#isStopped) throw new EtcdError("Stopped");
    const { appliedIndex, appliedTerm } = applier;
    if (request.release) await this.holds.release(history);
    else if (refusal === "LogDiffers") await this.holds.lose(history);
    else {
      this.#timesFromNow();
      const from = request.index || appliedIndex;
      const hasEntry = from >= this.#log.begin && from <= appliedIndex;
      const isShown = request.index === 0 || (hasEntry && verify !== undefined && !refusal);
      await this.holds.renew(history, from, isShown);
    }
    if (refusal === "LogDiffers") throw new EtcdError(refusal);
    const known = await this.#log.position(appliedIndex);
    const { identity } = state.backend.meta;
    return {
      applied: known ?? { index: appliedIndex, term: appliedTerm, checksum: 0, prior: 0 },
      wasHeld,
      oldestIndex: Math.min(this.#log.begin + 1, applier.appliedIndex),
      isLeader: node.isLeader,
      ancestry: {
        held: this.holds.histories,
        past: [...this.holds.past],
        // The label key is a secret, and must not reach a manifest.
        identity: identity && { ...identity, labelKey: "" },
      },
      wallMs: clock.wallMs(),
      timedAfter: this.#times?.firstIndex ?? applier.appliedIndex,
    };
  }

  /**
   * Yields batches until the signal aborts. It reads nothing while the caller does not ask for the
   * next one. Throws LogCut, LogDiffers, LogNotApplied, ArchiverTooOld, RequestTooManyRequests,
   * Stopped or the disk's error.
   */
  async *follow(
    request: quoinpb.FollowRequest,
    signal: AbortSignal,
  ): AsyncGenerator<quoinpb.LogBatch> {
    if (this.streams >= streamsMax) throw new EtcdError("RequestTooManyRequests");
    const { usual, min, max } = periodsMs;
    const periodMs = Math.min(Math.max(request.periodMs || usual, min), max);
    const times = this.#timesFromNow();
    const stream = { readIndex: request.after?.index ?? 0 };
    this.#streams.add(stream);
    try {
      const after = request.after ?? quoinpb.newPosition();
      const theirs = request.ignoreChecksum ? { ...after, checksum: 0, prior: 0 } : after;
      let last = await this.#show(theirs);
      while (!signal.aborted) {
        if (this.#isClosed) throw new EtcdError("Stopped");
        const isFinal = this.#isStopped;
        const goal = times.lastIndex;
        const batch = await this.#batch(last, times);
        if (batch.format > request.format) throw new EtcdError("ArchiverTooOld");
        last = batch.last as quoinpb.Position;
        stream.readIndex = last.index;
        this.#announceReads();
        yield batch;
        const isBehind = last.index < goal || this.#owesHandover(last.index);
        if (isBehind) await new Promise<void>((resolve) => this.#deps.clock.soon(resolve));
        else if (isFinal) throw new EtcdError("Stopped");
        else await this.#nextPeriod(periodMs, signal, last.index);
      }
    } finally {
      this.#streams.delete(stream);
      this.#announceReads();
      if (this.streams === 0) this.#onNoStream?.();
    }
  }

  /** Keeps the next entries of the streams in memory, so that they need not be read from the WAL. */
  #announceReads(): void {
    this.#deps.node.willRead(Math.min(...Array.from(this.#streams, (it) => it.readIndex)));
  }

  #owesHandover(sent: number): boolean {
    const { index } = this.#deps.state.handover;
    return sent < index && index <= (this.#times?.lastIndex ?? 0);
  }

  get #isAlone(): boolean {
    const { node } = this.#deps;
    return node.isLeader && node.confState().voters.length === 1;
  }

  /** A leader that wakes up may read old acknowledgements before it hears of its successor. */
  #noticeStall(): void {
    const { node, clock, electionMs } = this.#deps;
    const nowMs = clock.nowMs();
    const isStall = nowMs - this.#awakeMs > electionMs / 2;
    if (isStall && node.isLeader && !this.#isAlone) this.#doubtedIndex = node.status().lastIndex;
    this.#awakeMs = nowMs;
  }

  #timesFromNow(): Times {
    const { applier, state, clock } = this.#deps;
    const revision = state.restoring ? 0 : state.kv.revision;
    this.#times ??= new Times(applier.appliedIndex, revision, readClocks(clock));
    return this.#times;
  }

  /** Returns this member's position at the index of `theirs`, if the two agree. */
  async #show(theirs: quoinpb.Position): Promise<quoinpb.Position> {
    if (theirs.index > this.#deps.applier.appliedIndex) throw new EtcdError("LogNotApplied");
    const ours = await this.#log.position(theirs.index);
    if (ours === undefined) throw new EtcdError("LogCut");
    const hasOtherPrior = ours.prior !== 0 && theirs.prior !== 0 && ours.prior !== theirs.prior;
    if (ours.term !== theirs.term || hasOtherPrior) throw new EtcdError("LogDiffers");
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
    const earlier = read[0] && (await this.#log.priorOf(read[0]));
    this.#deps.measures.turns?.doing("snapshot");
    const now = readClocks(this.#deps.clock);
    const marks = times.between(after, after + read.length, now);
    const sent = packed(read.slice(0, (marks.at(-1)?.index ?? after) - after), earlier);
    const last = sent.last ?? before;
    const complete = this.#complete;
    return {
      ...sent,
      ...now,
      firstIndex: after + 1,
      last,
      marks,
      completeMs: complete && last.index >= complete.index ? earliestOf(complete.at, now) : 0,
      minLeaseTtl: this.#deps.minLeaseTtlSeconds,
      format: this.#deps.state.hasQuotas ? quotasFormat : 0,
    };
  }

  /** Without a quorum the read index never comes, so a batch waits for it one period at most. */
  async #nextPeriod(periodMs: number, signal: AbortSignal, sent: number): Promise<void> {
    await this.#wait(periodMs, signal);
    if (signal.aborted || this.#isStopped || this.#owesHandover(sent)) return;
    this.#confirm();
    if (this.#isConfirming) await this.#wait(periodMs, signal, this.#confirmWaits);
  }

  /** Asks for a read index, unless one is under way. All streams share it. */
  #confirm(): void {
    const { node, clock } = this.#deps;
    if (this.#isConfirming || node.leader === noMember) return;
    this.#isConfirming = true;
    this.#askedMs = clock.nowMs();
    this.#askReadIndex(() => {
      this.#isConfirming = false;
      for (const end of this.#confirmWaits) end();
    });
  }

  #askReadIndex(done: () => void): void {
    const { clock, rounds, applier } = this.#deps;
    const at = readClocks(clock);
    rounds.wait((error) => {
      if (error === undefined) {
        this.#complete = { index: applier.appliedIndex, at };
        this.#times?.notBefore(applier.appliedIndex, at);
      }
      done();
    });
  }

  /** Resolves when `begin` calls back, or after `ms`. */
  #within(ms: number, begin: (done: () => void) => void): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.#deps.clock.after(ms, resolve);
      begin(() => {
        cancel();
        resolve();
      });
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
