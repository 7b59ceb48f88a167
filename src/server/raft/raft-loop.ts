/**
 * Drives Raft: batches proposals, writes entries to the WAL, sends messages and passes committed
 * entries to the applier. For the required order, see src/server/raft/DESIGN.md#durability and `Ready`
 * in core/raft.
 */
import type {
  LogRead,
  Message,
  ProposeResult,
  RawNode,
  Ready,
  SoftState,
} from "../../core/raft/index.ts";
import { EntryType, MessageType } from "../../core/raft/index.ts";
import type { Index, MemberId } from "../../core/types.ts";
import { hexId, noMember } from "../../core/types.ts";
import { assert } from "../../lib/assert.ts";
import { errorOf } from "../../lib/caught.ts";
import type { Cancel, Clock, FaultPoint, Faults, Logger } from "../../ports/index.ts";
import type { Wal } from "../../storage/wal/index.ts";
import type { Applier } from "../apply/applier.ts";
import type { Measures } from "../measures.ts";
import type { Transport } from "../transport.ts";
import type { ReadIndexRounds } from "./read-index.ts";

export interface SlowDiskLimits {
  /** Entries are applied ahead of their sync while at most this much of the log waits for the disk. */
  readonly aheadBytes: number;
  /** A leader sends a follower this many appends before it needs an answer. */
  readonly aheadMessages: number;
  /** A follower ignores appends while it cannot apply, and has this much of the log in memory. */
  readonly logBytes: number;
}

export interface RaftLoopOptions {
  readonly node: RawNode;
  readonly wal: Wal;
  readonly clock: Clock;
  readonly faults: Faults;
  readonly logger: Logger;
  readonly applier: Applier;
  readonly tickMs: number;
  /** Set if the member goes on while its disk does not answer (src/server/sick-members/DESIGN.md). */
  readonly slowDiskLimits: SlowDiskLimits | undefined;
  readonly measures: Measures;
  readonly onFatal: (error: Error) => void;
}

/** What the loop calls in the parts that are built on it. */
export interface RaftLoopLinks {
  readonly transport: Transport;
  readonly reads: ReadIndexRounds;
  /** `lateMs` is how long the tick waited for the event loop. */
  readonly onTick: (lateMs: number) => void;
  /** Called with the commit index of a Ready, before its messages are sent. */
  readonly onCommit?: (index: number) => void;
  /** Leader or role changed. */
  readonly onSoftState: (state: SoftState) => void;
  /** Installs a received snapshot durably. */
  readonly installSnapshot: (ready: Ready) => Promise<void>;
  /** On a small disk, the cut that must finish before more entries are accepted, if any. */
  readonly overdueCut?: () => Promise<void> | undefined;
}

interface Saving {
  readonly rd: Ready;
  done: boolean;
}

/** Limit on messages held for a conf change. Older ones are dropped, which Raft tolerates. */
const heldLimit = 10_000;

/** Behind this many Readys that wait for the disk, one that has nothing for the disk is not kept. */
const stalledReadys = 1024;
/** Behind this many, a follower ignores appends, since it would have to keep an answer to each. */
const savingLimit = 16_384;

/** More entries than this in a Ready suggest that there is other work to do during its write. */
const aloneEntries = 1;

/** A follower forwards a batch in one message, which must fit into a peer's queue. */
const batchBytes = 4 << 20;

/** A replay reads this much of the WAL at a time. */
const replayBytes = 1 << 20;

function nextBatch(proposals: readonly Uint8Array[], from: number): readonly Uint8Array[] {
  let to = from;
  let bytes = 0;
  while (to < proposals.length && bytes < batchBytes) bytes += proposals[to++]?.byteLength ?? 0;
  return from === 0 && to === proposals.length ? proposals : proposals.slice(from, to);
}

export class RaftLoop {
  readonly #deps: RaftLoopOptions;
  #links!: RaftLoopLinks;
  readonly #node: RawNode;
  #proposals: Uint8Array[] = [];
  #scheduled = false;
  #stopped = false;
  /** Raft's log begins above the applied index, so Raft may have an outdated membership and must not run. */
  #isReplaying: boolean;
  #cancelTick: Cancel = () => undefined;
  #nextTickMs = 0;
  /** Readys on their way to the disk, oldest first. */
  readonly #saving: Saving[] = [];
  #lastSave: Promise<void> = Promise.resolve();
  #installing = 0;
  /** Writes that are queued behind an install. Later writes must not overtake them. */
  #waiting = 0;
  /** A follower's messages that wait for conf changes to be applied. */
  #held: Message[] = [];
  /** The forwarded writes that Raft dropped during this member's transfer of the leadership. */
  #kept: Uint8Array[] = [];
  #keepUntilMs = Number.NEGATIVE_INFINITY;
  #leader: MemberId = noMember;
  /** Number of sleeping failpoints. While any sleeps, Readys wait and ticks are skipped. */
  #asleep = 0;
  /** A failpoint sleeps between a Ready's write and its report to Raft. */
  #reportAsleep = false;

  constructor(options: RaftLoopOptions) {
    this.#deps = options;
    this.#node = options.node;
    const { leader, applied } = options.node.status();
    this.#leader = leader;
    this.#isReplaying = options.applier.appliedIndex < applied;
  }

  /** Must be called once, before any other method. */
  connect(links: RaftLoopLinks): void {
    this.#links = links;
  }

  get leader(): MemberId {
    return this.#leader;
  }

  /** The used share of the log's tightest limit on applying ahead. Each entry counts as an append of its own. */
  get aheadShare(): number {
    const { slowDiskLimits, wal } = this.#deps;
    if (slowDiskLimits === undefined) return 1;
    const unsynced = this.#node.commitIndex - this.#node.stableIndex;
    return Math.max(
      wal.pendingBytes / slowDiskLimits.aheadBytes,
      unsynced / slowDiskLimits.aheadMessages,
      this.#saving.length / savingLimit,
    );
  }

  /** Starts ticking, begins to apply the log's committed entries, and calls `started`. A replay comes first. */
  start(started: () => void): void {
    if (this.#isReplaying) {
      this.#replay(started).catch((error: unknown) => {
        if (!this.#stopped) this.#deps.onFatal(errorOf(error));
      });
      return;
    }
    this.#nextTickMs = this.#deps.clock.nowMs() + this.#deps.tickMs;
    this.#armTick();
    this.pump();
    started();
  }

  /** Applies the committed entries that the boot has left on disk (src/server/raft/DESIGN.md#the-replay). */
  async #replay(started: () => void): Promise<void> {
    const { applier, wal } = this.#deps;
    const last = this.#node.status().applied;
    while (applier.appliedIndex < last) {
      const after = applier.appliedIndex;
      const part = await wal.read({ after, last, maxBytes: replayBytes });
      if (this.#stopped) return;
      assert(part !== undefined && part.entries.length > 0, `the log lacks entry ${after + 1}`);
      applier.enqueue(part.entries);
      applier.run();
      await applier.drained();
      // An applier that has failed keeps its backlog.
      if (this.#stopped || applier.backlog > 0) return;
    }
    this.#isReplaying = false;
    this.start(started);
  }

  /** Stops sending and writing. Resolves when the write in progress has ended. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#cancelTick();
    await this.#lastSave.catch(() => undefined);
  }

  /** Proposes an entry at the end of this turn; without a leader it waits for one. */
  propose(data: Uint8Array): void {
    this.#proposals.push(data);
    this.schedule();
  }

  /** Appends an entry to this leader's log now, or returns false. It never queues or forwards. */
  append(data: Uint8Array): boolean {
    if (!this.#node.isLeader) return false;
    this.schedule();
    return this.#node.propose([data]).kind !== "dropped";
  }

  proposeConfChange(data: Uint8Array): ProposeResult {
    const result = this.#node.proposeConfChange(EntryType.ConfChange, data);
    this.schedule();
    return result;
  }

  step(messages: readonly Message[]): void {
    if (this.#stopped || this.#isReplaying) return;
    const isFull = this.#isFull();
    for (const m of messages) {
      if (isFull && m.type === MessageType.MsgApp) continue;
      if (this.#node.step(m) === "dropped" && m.type === MessageType.MsgProp) this.#keep(m);
    }
    this.schedule();
  }

  /**
   * For `ms` from now, keeps the forwarded writes that Raft drops, and offers them again until Raft
   * takes them. They are in no log, so none can take effect twice.
   */
  keepForwarded(ms: number): void {
    this.#keepUntilMs = Math.max(this.#keepUntilMs, this.#deps.clock.nowMs() + ms);
  }

  #keep({ entries }: Message): void {
    if (this.#deps.clock.nowMs() >= this.#keepUntilMs) return;
    for (const { type, data } of entries) if (type === EntryType.Normal) this.#kept.push(data);
  }

  #isFull(): boolean {
    if (this.#saving.length >= savingLimit) return true;
    const { slowDiskLimits, applier } = this.#deps;
    return (
      slowDiskLimits !== undefined &&
      applier.backlog > 0 &&
      this.#node.logBytes > slowDiskLimits.logBytes
    );
  }

  /** Resolves when the log is durable up to the applied entry `index`. Undefined if it is already. */
  logged(index: Index): Promise<void> | undefined {
    return index <= this.#node.stableIndex ? undefined : this.#deps.wal.synced();
  }

  /** Schedules `pump` for the end of this turn. */
  schedule(): void {
    if (this.#scheduled || this.#stopped) return;
    this.#scheduled = true;
    this.#deps.clock.soon(() => {
      this.#scheduled = false;
      this.pump();
    });
  }

  /** Passes queued proposals to Raft and handles all its Readys. */
  pump(): void {
    if (this.#stopped || this.#isReplaying) return;
    this.#flushProposals();
    while (!this.#stopped && this.#asleep === 0 && this.#node.hasReady()) {
      this.#handle(this.#node.ready());
    }
  }

  /** Runs `f` after a failpoint's sleep, which pauses the whole Raft loop, as in etcd. */
  #after(sleep: Promise<undefined>, f: () => void): void {
    this.#asleep++;
    void sleep.then(() => {
      this.#asleep--;
      if (this.#stopped) return;
      f();
      this.pump();
    });
  }

  /** Sends the held messages once all committed conf changes are applied. */
  confChangesApplied(): void {
    if (this.#held.length === 0 || this.#deps.applier.pendingConfChanges > 0) return;
    this.#links.transport.send(this.#held.splice(0));
  }

  /**
   * A late timer counts as one tick, and waiting messages are delivered first. Otherwise a long
   * turn would look like silent peers (src/server/raft/DESIGN.md#ticks-and-elections).
   */
  #armTick(): void {
    const { clock, tickMs } = this.#deps;
    this.#cancelTick = clock.after(Math.max(1, this.#nextTickMs - clock.nowMs()), () => {
      clock.soon(() => {
        if (this.#stopped) return;
        const lateMs = clock.nowMs() - this.#nextTickMs;
        this.#noticeLate(lateMs);
        this.#nextTickMs = Math.max(this.#nextTickMs + tickMs, clock.nowMs() + tickMs / 2);
        if (this.#asleep === 0) {
          this.#node.tick();
          this.#links.onTick(lateMs);
          this.pump();
        }
        this.#armTick();
      });
    });
  }

  /** Warns of a leader's late tick, which delays its heartbeats (etcd raft.go, contention). */
  #noticeLate(lateMs: number): void {
    const { tickMs, measures, logger } = this.#deps;
    if (lateMs <= tickMs || !this.#node.isLeader || this.#node.confState().voters.length < 2)
      return;
    measures.lateHeartbeats++;
    logger.warn(
      "leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk",
      {
        "heartbeat-interval": `${tickMs}ms`,
        "expected-duration": `${2 * tickMs}ms`,
        "exceeded-duration": `${(lateMs - tickMs).toFixed(3)}ms`,
      },
    );
  }

  #flushProposals(): void {
    if (this.#kept.length > 0 && this.#deps.clock.nowMs() >= this.#keepUntilMs) this.#kept = [];
    if (this.#proposals.length + this.#kept.length === 0 || this.#leader === noMember) return;
    // This member has just lost leadership. Wait for the Ready that reports it, so that leader-only
    // proposals are withdrawn before the rest is forwarded.
    if (this.#leader === this.#node.id && !this.#node.isLeader) return;
    // Raft drops proposals during a leader transfer or with a full log. They stay queued and are
    // offered again at the next tick, until their requests time out.
    if (this.#kept.length > 0) this.#kept = this.#offer(this.#kept);
    this.#proposals = this.#offer(this.#proposals);
  }

  /** Proposes in batches until Raft drops one. Returns the proposals that it has not taken. */
  #offer(proposals: readonly Uint8Array[]): Uint8Array[] {
    let at = 0;
    while (at < proposals.length) {
      const batch = nextBatch(proposals, at);
      if (this.#node.propose(batch).kind === "dropped") break;
      at += batch.length;
    }
    return proposals.slice(at);
  }

  /** Proposals that Raft has not taken: there was no leader, or it dropped them. */
  unseenProposals(): ReadonlySet<Uint8Array> {
    return new Set(this.#proposals);
  }

  /** Removes queued proposals for which `keep` is false. */
  dropProposals(keep: (data: Uint8Array) => boolean): void {
    if (this.#proposals.length > 0) this.#proposals = this.#proposals.filter(keep);
  }

  #handle(rd: Ready): void {
    if (rd.softState !== undefined) this.#softState(rd.softState);
    if (rd.hardState !== undefined) this.#links.onCommit?.(rd.hardState.commit);
    if (rd.committed.length > 0) this.#deps.applier.enqueue(rd.committed);
    if (rd.readStates.length > 0) this.#links.reads.confirmed(rd.readStates);
    const sleep = this.#beforeSend(rd.messages, true);
    if (sleep === undefined) this.#carryOut(rd);
    else this.#after(sleep, () => this.#carryOut(rd));
    // Apply last, so that peers and disk work meanwhile.
    if (rd.committed.length > 0) this.#deps.applier.run();
  }

  /** Reads entries for a follower from the WAL. If that fails, the follower gets a snapshot. */
  async #readLog(read: LogRead): Promise<void> {
    const part = await this.#deps.wal.read(read).catch((error: unknown) => {
      this.#deps.logger.error("cannot read the log for a member; it gets a snapshot", {
        "remote-peer-id": hexId(read.to),
        error: String(error),
      });
      return undefined;
    });
    if (this.#stopped) return;
    this.#node.logRead(read, part);
    this.pump();
  }

  #carryOut(rd: Ready): void {
    this.#send(rd.messages);
    for (const read of rd.logReads) void this.#readLog(read);
    const nothing =
      rd.hardState === undefined && rd.entries.length === 0 && rd.snapshot === undefined;
    const sleep = this.#pass("raftBeforeSave", nothing);
    if (sleep === undefined) this.#save(rd, nothing);
    else this.#after(sleep, () => this.#save(rd, nothing));
  }

  /** Hits a failpoint and returns its sleep, if any. With `nothing` to do, hits it only if set. */
  #pass(name: FaultPoint, nothing = false): Promise<undefined> | undefined {
    const { faults } = this.#deps;
    if (nothing && faults.isSet?.(name) !== true) return undefined;
    const hit = faults.hit(name);
    return typeof hit === "object" ? hit : undefined;
  }

  /** Hits the failpoint before sending. A leader hits it for every Ready, as in etcd raft.go. */
  #beforeSend(messages: readonly Message[], isReady: boolean): Promise<undefined> | undefined {
    const nothing = messages.length === 0;
    if (this.#leader === this.#node.id) {
      return nothing && !isReady ? undefined : this.#pass("raftBeforeLeaderSend", nothing);
    }
    return nothing ? undefined : this.#pass("raftBeforeFollowerSend");
  }

  #softState(state: SoftState): void {
    this.#leader = state.leader;
    this.#links.onSoftState(state);
    if (state.leader !== noMember) this.#flushProposals();
  }

  /** Non-leaders hold messages until conf changes are applied (src/server/raft/DESIGN.md#durability). */
  #send(messages: readonly Message[]): void {
    if (messages.length === 0) return;
    const leading = this.#leader === this.#node.id;
    if (leading || (this.#held.length === 0 && this.#deps.applier.pendingConfChanges === 0)) {
      this.#deps.measures.traffic?.sent(messages);
      this.#links.transport.send(messages);
    } else {
      this.#held.push(...messages);
      if (this.#held.length > heldLimit) this.#held.splice(0, this.#held.length - heldLimit);
    }
  }

  #save(rd: Ready, nothing: boolean): void {
    if (nothing && this.#saving.length >= stalledReadys && this.#node.forget(rd)) return;
    const saving: Saving = { rd, done: nothing };
    this.#saving.push(saving);
    if (nothing) {
      this.#report();
      return;
    }
    // Entries after a snapshot must not reach the WAL before its marker.
    const behindInstall = this.#installing + this.#waiting > 0 && rd.snapshot === undefined;
    const save = behindInstall ? this.#writeBehind(rd) : this.#write(rd);
    if (save === undefined) {
      this.#saved(saving);
      return;
    }
    this.#lastSave = save.then(
      () => {
        this.#saved(saving);
        if (this.#asleep === 0) this.pump();
      },
      (error: unknown) => {
        this.#stopped = true;
        this.#deps.onFatal(errorOf(error));
      },
    );
  }

  #saved(saving: Saving): void {
    const report = (): void => {
      saving.done = true;
      this.#report();
    };
    const sleep = this.#pass("raftAfterSave");
    if (sleep === undefined) report();
    else this.#after(sleep, report);
  }

  /** Reports durable Readys to Raft in order, even if their writes finished out of order. */
  #report(): void {
    while (this.#saving[0]?.done === true && !this.#stopped && !this.#reportAsleep) {
      const { rd } = this.#saving.shift() as Saving;
      const sleep = this.#beforeSend(rd.afterAppend, false);
      if (sleep === undefined) this.#advance(rd);
      else this.#reportAfter(sleep, () => this.#advance(rd));
    }
  }

  #advance(rd: Ready): void {
    this.#send(rd.afterAppend);
    const sleep = this.#pass("raftBeforeAdvance");
    if (sleep === undefined) this.#node.appended(rd);
    else this.#reportAfter(sleep, () => this.#node.appended(rd));
  }

  /** Later Readys are reported after this one. */
  #reportAfter(sleep: Promise<undefined>, f: () => void): void {
    this.#reportAsleep = true;
    this.#after(sleep, () => {
      this.#reportAsleep = false;
      f();
      this.#report();
    });
  }

  /** Returns undefined if the Ready is durable already. */
  #write(rd: Ready): Promise<void> | undefined {
    if (rd.snapshot !== undefined) {
      this.#installing++;
      return this.#afterLast(() => this.#links.installSnapshot(rd)).finally(() => {
        this.#installing--;
      });
    }
    // A blocking write to a disk that hangs would keep the member from stepping aside.
    const slowDiskLimits = this.#node.hasPeers ? this.#deps.slowDiskLimits : undefined;
    const alone = rd.entries.length <= aloneEntries && slowDiskLimits === undefined;
    const saved = this.#deps.wal.save(rd.hardState, rd.entries, alone);
    // Only the report waits for the cut. The write cannot, since the cut needs its commit index.
    const cut = this.#links.overdueCut?.();
    if (cut !== undefined) return saved.then(() => cut);
    if (slowDiskLimits !== undefined && this.#deps.wal.pendingBytes <= slowDiskLimits.aheadBytes)
      this.#node.writing(rd);
    return this.#deps.wal.isSettled ? undefined : saved;
  }

  #writeBehind(rd: Ready): Promise<void> {
    this.#waiting++;
    return this.#afterLast(() => {
      this.#waiting--;
      return this.#write(rd);
    });
  }

  /** Runs `f` after the last write is durable, unless the loop has stopped. */
  #afterLast(f: () => Promise<void> | undefined): Promise<void> {
    return this.#lastSave.then(() => (this.#stopped ? undefined : f()));
  }
}
