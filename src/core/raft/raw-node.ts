// The public interface of the Raft state machine.

import { assert } from "../../lib/assert.ts";
import { emptyBytes } from "../../lib/bytes/bytes.ts";
import { type Index, type MemberId, noMember, type Term } from "../types.ts";
import { toConfState } from "./conf-change.ts";
import type { Config } from "./config.ts";
import { hup } from "./election.ts";
import { forward } from "./follower.ts";
import {
  acknowledgeSelf,
  appliedTo,
  applyConfChange,
  proposeConfChange,
  proposeNormal,
  requestRead,
  snapshotReported,
  unreachable,
} from "./leader.ts";
import { Raft } from "./raft.ts";
import type {
  DropReason,
  LogPart,
  LogRead,
  ProposeResult,
  ReadIndexResult,
  ReadState,
  Ready,
  SoftState,
  StepResult,
} from "./ready.ts";
import type { ProgressStatus, Status } from "./status.ts";
import { step, tick, transferRequest } from "./step.ts";
import {
  type ConfChangeV2,
  type ConfState,
  type Entry,
  EntryType,
  type HardState,
  type Message,
  MessageType,
} from "./types.ts";

/** A Ready being written, with this member's own votes, which count once it is durable. */
interface InFlight {
  readonly ready: Ready;
  readonly selfVotes: readonly Message[];
}

const noStates: readonly ReadState[] = [];
const noReads: readonly LogRead[] = [];

/**
 * One member of a Raft group. It has no clock, I/O or randomness of its own.
 *
 * Give it ticks, messages and proposals. After each batch of input, call `ready()` while
 * `hasReady()`, and handle each result as described at Ready. It keeps working while Readys are
 * written, until `appended` reports them durable. It behaves like etcd-io/raft 3.6 with async
 * storage writes, except for src/core/raft/DESIGN.md#differences-from-etcd.
 *
 * Calls must not be nested. They throw only if an invariant is broken.
 */
export class RawNode {
  readonly #raft: Raft;
  readonly #inFlight: InFlight[] = [];
  #softState: SoftState;
  #hardState: HardState;

  constructor(config: Config) {
    this.#raft = new Raft(config);
    this.#softState = this.#currentSoftState();
    // Start from the stored value, so that the first Ready persists any correction made at boot.
    this.#hardState = config.boot.hardState;
  }

  /** One tick of the logical clock; elections and heartbeats count in ticks. */
  tick(): void {
    const r = this.#raft;
    tick(r);
    r.retention.tick(r.log.applied);
    r.trimLog();
  }

  /** Campaigns now, as if the election timeout had passed (without the wait, with pre-vote). */
  campaign(): void {
    hup(this.#raft, this.#raft.limits.preVote ? "preVote" : "election");
  }

  /**
   * Call when the connections to the leader broke. The follower then grants pre-votes without
   * waiting for the leader's lease. The leader's next message undoes this. Source: etcd-io/raft
   * MsgForgetLeader.
   */
  forgetLeader(): void {
    if (this.#raft.state === "follower") this.#raft.leader = noMember;
  }

  /**
   * Handles a message from a peer. The caller must have checked the cluster id and `to`. The
   * message is not copied and must not be modified afterwards.
   */
  step(m: Message): StepResult {
    if (m.from === this.#raft.id && m.type !== MessageType.MsgTransferLeader) return "local";
    return step(this.#raft, m);
  }

  /**
   * Proposes normal entries, which are accepted or dropped as a whole. A leader appends them, and
   * sends them with the next Ready. A follower forwards them in one message, which may be lost
   * silently. The bytes are not copied.
   */
  propose(datas: readonly Uint8Array[]): ProposeResult {
    assert(datas.length > 0, "propose() needs at least one entry");
    const r = this.#raft;
    if (r.state === "leader") return proposeNormal(r, datas);
    return this.#forward(datas.map((data) => proposalEntry(EntryType.Normal, data)));
  }

  /**
   * Proposes a conf change, encoded: type ConfChange or ConfChangeV2. A leader checks that no
   * other one is pending and that it would be valid; a follower forwards it, and a leader that
   * refuses a forwarded one appends an empty entry in its place (as etcd does).
   */
  proposeConfChange(type: EntryType, data: Uint8Array): ProposeResult {
    assert(type !== EntryType.Normal, "proposeConfChange() needs a conf change entry");
    const r = this.#raft;
    if (r.state === "leader") return proposeConfChange(r, type, data);
    return this.#forward([proposalEntry(type, data)]);
  }

  /**
   * Asks for a linearizable read point; the answer is a ReadState with these bytes in a later
   * Ready, or nothing if a message or the leadership got lost: ask again after a while. All reads
   * that wait at a leader share heartbeat rounds.
   */
  readIndex(context: Uint8Array): ReadIndexResult {
    const r = this.#raft;
    const m = r.message(MessageType.MsgReadIndex, r.id);
    m.term = 0 as Term;
    m.entries = [proposalEntry(EntryType.Normal, context)];
    if (r.state === "leader") return requestRead(r, m) ? "pending" : "tooMany";
    return r.state === "follower" && forward(r, m) ? "forwarded" : "noLeader";
  }

  /**
   * Transfers leadership to a voter (thesis 3.10). Proposals are dropped meanwhile, and the attempt
   * ends after an election timeout. A follower forwards the request. See Status.leadTransferee.
   */
  transferLeader(to: MemberId): void {
    transferRequest(this.#raft, to);
  }

  /**
   * To be called when a committed conf change is applied, before `applied` of its index; not
   * called when the server refuses it. A ConfChange goes through `asConfChangeV2`. Returns the
   * configuration now in force.
   */
  applyConfChange(cc: ConfChangeV2): ConfState {
    return applyConfChange(this.#raft, cc);
  }

  /** The configuration in force. */
  confState(): ConfState {
    return toConfState(this.#raft.tracker.config);
  }

  /** The last message to this peer was probably lost (its stream broke). */
  reportUnreachable(id: MemberId): void {
    unreachable(this.#raft, id);
  }

  /** A MsgSnap to this peer was delivered (`ok`) or failed; must come for every MsgSnap sent. */
  reportSnapshot(id: MemberId, ok: boolean): void {
    snapshotReported(this.#raft, id, ok);
  }

  /**
   * Completes one of `Ready.logReads`. Pass undefined if the entries are released or unreadable.
   * The follower then gets a snapshot.
   */
  logRead(read: LogRead, part: LogPart | undefined): void {
    this.#raft.logRead(read, part);
  }

  /** Whether `ready()` has any work to return. */
  hasReady(): boolean {
    const r = this.#raft;
    r.flush();
    return (
      r.messages.length > 0 ||
      r.log.hasWork() ||
      r.log.hasCommitted() ||
      r.afterAppend.length > 0 ||
      r.selfVotes.length > 0 ||
      r.readStates.length > 0 ||
      r.logReads.length > 0 ||
      this.#hardStateChanged() ||
      this.#softStateChanged()
    );
  }

  /** Takes the work that has piled up; each Ready must be reported by `appended`, in order. */
  ready(): Ready {
    const r = this.#raft;
    r.flush();
    const softState = this.#softStateChanged() ? this.#currentSoftState() : undefined;
    const hardState = this.#hardStateChanged() ? this.#currentHardState() : undefined;
    const before = this.#hardState;
    const { entries, snapshot } = r.log.take();
    const ready: Ready = {
      softState,
      hardState,
      entries,
      snapshot,
      messages: r.messages,
      afterAppend: r.afterAppend,
      committed: r.log.takeCommitted(),
      readStates: r.readStates.length > 0 ? r.readStates : noStates,
      logReads: r.logReads.length > 0 ? r.logReads : noReads,
      mustSync:
        entries.length > 0 ||
        snapshot !== undefined ||
        r.term !== before.term ||
        r.vote !== before.vote,
    };
    this.#inFlight.push({ ready, selfVotes: r.selfVotes });
    if (softState !== undefined) this.#softState = softState;
    if (hardState !== undefined) this.#hardState = hardState;
    r.messages = [];
    r.afterAppend = [];
    r.selfVotes = [];
    if (r.readStates.length > 0) r.readStates = [];
    if (r.logReads.length > 0) r.logReads = [];
    return ready;
  }

  /**
   * Reports that this Ready and all earlier ones are durable, and that its snapshot is installed.
   * This counts the member's own acknowledgement and vote, so a new Ready may follow.
   */
  appended(ready: Ready): void {
    const r = this.#raft;
    const oldest = this.#inFlight.shift();
    assert(oldest?.ready === ready, "Readys must be reported as appended in the order taken");
    r.log.settle();
    for (const m of oldest.selfVotes) step(r, m);
    acknowledgeSelf(r);
    r.trimLog();
  }

  /**
   * Reports that the write of this Ready and all earlier ones has begun. Its entries are then handed
   * out as soon as they are committed. The caller must not store their effects before `stableIndex`
   * or the write itself shows them durable (src/core/raft/DESIGN.md#applying-ahead).
   */
  writing(ready: Ready): void {
    this.#raft.log.writing(this.#inFlight.findLastIndex((pending) => pending.ready === ready));
  }

  /**
   * Returns true if this Ready needs no report by `appended`, because it is the newest and nothing in
   * it waits for the disk. The caller must then not report it.
   */
  forget(ready: Ready): boolean {
    const newest = this.#inFlight.at(-1);
    if (newest?.ready !== ready || newest.selfVotes.length + ready.afterAppend.length > 0) {
      return false;
    }
    if (ready.mustSync || ready.hardState !== undefined) return false;
    this.#inFlight.pop();
    this.#raft.log.untake();
    return true;
  }

  /** The state machine has applied all entries up to `index`. */
  applied(index: Index): void {
    appliedTo(this.#raft, index);
  }

  /** Drops applied, durable entries up to `index` from memory, even if a reader needs them. */
  compactTo(index: Index): void {
    this.#raft.log.trim(index);
  }

  /** Says that the caller will soon `read` the entries after `index`. Infinity withdraws that. */
  willRead(index: number): void {
    this.#raft.retention.callerAfter = index;
  }

  /** Reads entries of the log from memory. Undefined if some of them have left it. */
  read({ after, last, maxBytes }: Omit<LogRead, "to">): LogPart | undefined {
    const term = this.termAt(after);
    if (term === undefined) return undefined;
    const entries = last > after ? this.#raft.log.slice((after + 1) as Index, last, maxBytes) : [];
    return { term, entries };
  }

  /** The term of the entry at `index`, if that is still known. */
  termAt(index: Index): Term | undefined {
    const t = this.#raft.log.termAt(index);
    return t < 0 ? undefined : t;
  }

  status(): Status {
    const r = this.#raft;
    return {
      id: r.id,
      term: r.term,
      vote: r.vote,
      commit: r.log.committed,
      applied: r.log.applied,
      leader: r.leader,
      state: r.state,
      leadTransferee: r.leadTransferee,
      isLearner: r.isLearner,
      confState: this.confState(),
      firstIndex: r.log.firstIndex,
      lastIndex: r.log.lastIndex,
      stableIndex: r.log.stable,
      logBytes: r.log.bytes,
      progress: r.state === "leader" ? progressOf(r) : [],
    };
  }

  // Cheap views for the server's hot path; the same values as in `status()`.
  get id(): MemberId {
    return this.#raft.id;
  }
  get term(): Term {
    return this.#raft.term;
  }
  get leader(): MemberId {
    return this.#raft.leader;
  }
  get isLeader(): boolean {
    return this.#raft.state === "leader";
  }
  get logBytes(): number {
    return this.#raft.log.bytes;
  }
  get hasPeers(): boolean {
    return this.#raft.tracker.members.length > 1;
  }
  get commitIndex(): Index {
    return this.#raft.log.committed;
  }
  get appliedIndex(): Index {
    return this.#raft.log.applied;
  }
  get stableIndex(): Index {
    return this.#raft.log.stable;
  }

  #forward(entries: Entry[]): ProposeResult {
    const r = this.#raft;
    const dropped = (reason: DropReason): ProposeResult => ({ kind: "dropped", reason });
    if (r.state !== "follower") return dropped("noLeader");
    if (!r.limits.forwardProposals) return dropped("notLeader");
    const m = r.message(MessageType.MsgProp, r.leader);
    m.term = 0 as Term;
    m.entries = entries;
    return forward(r, m) ? { kind: "forwarded", to: r.leader } : dropped("noLeader");
  }

  #currentSoftState(): SoftState {
    return { leader: this.#raft.leader, state: this.#raft.state };
  }

  #softStateChanged(): boolean {
    const r = this.#raft;
    return r.leader !== this.#softState.leader || r.state !== this.#softState.state;
  }

  #currentHardState(): HardState {
    const r = this.#raft;
    return { term: r.term, vote: r.vote, commit: r.log.committed };
  }

  #hardStateChanged(): boolean {
    const r = this.#raft;
    const before = this.#hardState;
    return r.term !== before.term || r.vote !== before.vote || r.log.committed !== before.commit;
  }
}

const proposalEntry = (type: EntryType, data: Uint8Array): Entry => ({
  term: 0 as Term,
  index: 0 as Index,
  type,
  data: data.length === 0 ? emptyBytes : data,
});

const progressOf = (r: Raft): ProgressStatus[] =>
  r.tracker.members.map((pr) => ({
    id: pr.id,
    state: pr.state,
    match: pr.match,
    next: pr.next,
    learner: pr.isLearner,
    recentActive: pr.recentActive,
    paused: pr.isPaused(),
    reading: pr.reading !== undefined,
    inflight: pr.inflights.count,
    pendingSnapshot: pr.pendingSnapshot,
  }));
