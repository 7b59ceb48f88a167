/** Decides when a client's write is given to Raft (DESIGN.md#the-log). */
import {
  type Entry,
  EntryType,
  type Message,
  MessageType,
  type RawNode,
} from "../../core/raft/index.ts";
import { hexId, type MemberId } from "../../core/types.ts";
import { ChurnMap } from "../../lib/churn-map.ts";
import type { Clock } from "../../ports/index.ts";
import type { rpcpb } from "../../proto/index.ts";
import { leaseBytes } from "../apply/quota.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import { decodeLogged, type Pending } from "../requests.ts";
import type { Client, Tab } from "./client.ts";
import type { Clients } from "./clients.ts";
import { FairQueue, usualRunMs } from "./fair-queue.ts";
import { LogWindow } from "./window.ts";
import { Write } from "./write.ts";

/** Forwarded writes that may wait, each with its overhead. A leader cannot refuse more, so they pass. */
const forwardedBytesMax = 64 << 20;
const overheadBytes = 1024;
const forwardersMax = 1024;
/** The quota counts each row's key: a revision. */
const rowKeyBytes = 17;

interface AdmissionOptions {
  readonly isFair: boolean;
  readonly node: RawNode;
  readonly state: StateMachine;
  readonly clients: Clients;
  readonly clock: Clock;
  readonly timeoutMs: number;
  /** Undefined: the window follows the log's round trip. */
  readonly windowMs: number | undefined;
}

/** What admission calls in the parts that are built on it. */
interface AdmissionLinks {
  readonly propose: (data: Uint8Array) => void;
  readonly step: (messages: readonly Message[]) => void;
  readonly applier: { readonly backlog: number; readonly heldMs: number };
}

/** When applying an entry began and ended, and how much of that time was work. */
export interface ApplyTimes {
  readonly begunMs: number;
  readonly endedMs: number;
  readonly busyMs: number;
}

export class Admission {
  readonly #deps: AdmissionOptions;
  #links!: AdmissionLinks;
  readonly #queue = new FairQueue<Write>(usualRunMs);
  /** A leader has one. A follower has one for each user that entries name, because the leader chooses among them. */
  readonly #windows = new Map<string, LogWindow>();
  /** A follower counts as one connection for each user and order of size, so that small writes pass large ones. */
  readonly #forwarders = new Map<string, Client>();
  #forwardedBytes = 0;
  /** Forwarded writes that Raft has, by their entry's buffer. */
  readonly #forwarded = new ChurnMap<Uint8Array, Write>();
  /** Those that it is about to get, as one message for each follower. */
  readonly #outgoing = new Map<MemberId, Message & { entries: Entry[] }>();
  /** The totals before the entry that is being applied. */
  readonly #before = { bytes: 0, leases: 0 };

  constructor(options: AdmissionOptions) {
    this.#deps = options;
  }

  /** Must be called once, before any other method. */
  connect(links: AdmissionLinks): void {
    this.#links = links;
  }

  /** A write of this member's client. `applied` or `failed` must follow. */
  submit(pending: Pending, tab: Tab): void {
    const write = new Write(
      tab.client,
      { tab },
      pending,
      keysOf(pending.request, this.#deps.state),
    );
    pending.write = write;
    this.#add(write);
    // Behind another write of its connection, it changes nothing.
    if (tab.client.log.first === write) this.release();
  }

  /** Keeps the writes that followers forward to this leader, and returns the rest of the messages. */
  sift(messages: readonly Message[]): readonly Message[] {
    const { isFair, node } = this.#deps;
    if (!isFair || !node.isLeader || !messages.some(isProposal)) return messages;
    const rest = messages.flatMap((message) => {
      if (!isProposal(message)) return message;
      const entries = message.entries.filter((entry) => !this.#keep(message, entry));
      return entries.length > 0 ? { ...message, entries } : [];
    });
    this.release();
    return rest;
  }

  /** The forwarded write that this entry is, if any. It has the decoded request. */
  forwardedAs(data: Uint8Array): Write | undefined {
    return this.#forwarded.size > 0 ? this.#forwarded.get(data) : undefined;
  }

  /** An entry of this member's client is about to be applied. */
  applying(): void {
    this.#before.bytes = this.#writtenBytes();
    this.#before.leases = this.#deps.state.lessor.count;
  }

  applied(write: Write, { begunMs, endedMs, busyMs }: ApplyTimes): void {
    const { tab } = write.source;
    if (tab !== undefined) {
      const leases = this.#deps.state.lessor.count - this.#before.leases;
      tab.worked(busyMs);
      tab.visited(write.keys);
      tab.grew(this.#writtenBytes() - this.#before.bytes + leases * leaseBytes, leases);
    }
    if (write.state !== "admitted") return;
    if (this.#deps.isFair) {
      this.#queue.correct(write.client.log, write.measured(endedMs - begunMs) - write.chargedMs);
    }
    this.#end(write, begunMs);
  }

  failed(write: Write): void {
    this.#end(write, undefined);
  }

  /** Gives Raft the writes for which there is room. Call it whenever there may be more room. */
  release(): void {
    const { node } = this.#deps;
    const queue = this.#queue;
    while (!queue.isEmpty && node.takesProposals) {
      const head = queue.head as Write;
      let write = this.#mayGo(head) ? head : undefined;
      // Other users have windows of their own.
      if (this.#windows.size > 1 || this.#windowNameOf(head) !== "")
        write ??= queue.findHead(this.#mayGo);
      if (write === undefined && queue.endRun()) continue;
      if (write === undefined) break;
      queue.take(write.state === "over" ? 0 : write.expectedMs, write.client.log);
      if (write.state !== "over") this.#admit(write);
    }
    this.#stepOutgoing();
  }

  /** There is a new leader, so writes under way may be lost. A former leader passes on those that followers have forwarded. */
  leaderChanged(): void {
    const { node } = this.#deps;
    for (const window of this.#windows.values()) this.#forget(window);
    if (!node.isLeader) {
      for (const write of this.#queue.remove(({ source }) => source.message !== undefined)) {
        this.#send(write);
        this.failed(write);
      }
    }
    this.release();
  }

  /** Call this periodically, after pending requests have expired. */
  sweep(): void {
    const { node, clock } = this.#deps;
    const nowMs = clock.nowMs();
    const isOver = ({ state, source }: Write): boolean =>
      state === "over" || (source.message !== undefined && source.expiresMs <= nowMs);
    for (const write of this.#queue.remove(isOver)) this.failed(write);
    // Raft drops proposals without a word, and they would fill the window until their timeout.
    const mayBeLost = node.takesProposals && this.#links.applier.backlog === 0;
    for (const [user, window] of this.#windows) {
      const found = window.check();
      if (found === "stalled" && mayBeLost) this.#forget(window);
      else if (found === "idle" && user !== "") this.#windows.delete(user);
    }
    this.release();
  }

  #add(write: Write): void {
    const { client } = write;
    client.writes++;
    client.user.writes++;
    if (!this.#deps.isFair) {
      write.state = "admitted";
      client.admitted++;
      this.#send(write);
      return;
    }
    const { takesProposals } = this.#deps.node;
    if (takesProposals && this.#queue.isEmpty && this.#mayGo(write)) {
      this.#queue.serve(client.log, write.expectedMs);
      this.#admit(write);
    } else if (takesProposals && this.#mayJump(write)) {
      this.#queue.correct(client.log, write.expectedMs);
      this.#admit(write);
    } else this.#queue.push(client.log, write);
  }

  /** One small write of each user passes the queue, so that a user's debt does not hold up its quiet connections. */
  #mayJump(write: Write): boolean {
    const { writes, user } = write.client;
    if (writes > 1 || user.passing > 0) return false;
    write.window = this.#windowOf(write);
    write.lane = "passing";
    return write.window.letsPass(write.expectedMs);
  }

  /** Whether the write can leave the queue. If it is to be admitted, it then has its window and lane. */
  readonly #mayGo = (write: Write): boolean => {
    if (write.state === "over") return true;
    const window = this.#windowOf(write);
    let lane = window.laneFor(write.expectedMs, write.client.admitted === 0);
    if (lane === undefined) {
      const nowMs = this.#deps.clock.nowMs();
      window.probeIfDue(nowMs);
      if (this.#links.applier.backlog > 0 || !window.hasRoomInSilence(nowMs)) return false;
      lane = "window";
    }
    write.window = window;
    write.lane = lane;
    return true;
  };

  #windowNameOf({ request }: Write): string {
    return this.#deps.node.isLeader ? "" : (request.header?.username ?? "");
  }

  #windowOf(write: Write): LogWindow {
    const user = this.#windowNameOf(write);
    let window = this.#windows.get(user);
    if (window === undefined) {
      window = new LogWindow(() => this.#links.applier.heldMs, this.#deps.windowMs);
      this.#windows.set(user, window);
    }
    return window;
  }

  #admit(write: Write): void {
    this.#stopWaiting(write);
    write.state = "admitted";
    write.client.admitted++;
    if (write.lane === "passing") write.client.user.passing++;
    write.chargedMs = write.expectedMs;
    write.enteredMs = this.#deps.clock.nowMs();
    write.window?.enter(write);
    this.#send(write);
    if (write.source.message === undefined) return;
    // A transport may deliver one buffer twice.
    const twin = this.#forwarded.get(write.data);
    if (twin !== undefined) this.failed(twin);
    this.#forwarded.set(write.data, write);
  }

  #send({ source: { message }, data }: Write): void {
    if (message === undefined) {
      this.#links.propose(data);
      return;
    }
    const outgoing = this.#outgoing.get(message.from) ?? { ...message, entries: [] as Entry[] };
    this.#outgoing.set(message.from, outgoing);
    outgoing.entries.push({ index: 0, term: 0, type: EntryType.Normal, data } as Entry);
  }

  #stepOutgoing(): void {
    if (this.#outgoing.size === 0) return;
    const messages = [...this.#outgoing.values()];
    this.#outgoing.clear();
    this.#links.step(messages);
  }

  #stopWaiting({ source, data }: Write): void {
    if (source.message !== undefined) this.#forwardedBytes -= data.byteLength + overheadBytes;
  }

  #end(write: Write, appliedMs: number | undefined): void {
    const { client, state } = write;
    if (state === "over") return;
    write.state = "over";
    client.writes--;
    client.user.writes--;
    if (state === "waiting") this.#stopWaiting(write);
    else {
      client.admitted--;
      if (write.lane === "passing") client.user.passing--;
      write.window?.leave(write, appliedMs ?? this.#deps.clock.nowMs(), appliedMs !== undefined);
      if (write.source.message !== undefined) this.#forwarded.delete(write.data);
    }
  }

  #forget(window: LogWindow): void {
    for (const write of this.#forwarded.values()) if (write.window === window) this.failed(write);
    window.forget(this.#deps.clock.nowMs());
  }

  /** False for an entry that passes at once. */
  #keep(message: Message, { type, data }: Entry): boolean {
    if (type !== EntryType.Normal || this.#forwardedBytes >= forwardedBytesMax) return false;
    const request = clientWriteOf(data);
    if (request === undefined) return false;
    const { state, clock, timeoutMs } = this.#deps;
    const keys = keysOf(request, state);
    const size = Math.floor(Math.log10(1 + keys + data.byteLength / 1024));
    const client = this.#forwarder(message.from, request.header?.username ?? "", size);
    this.#forwardedBytes += data.byteLength + overheadBytes;
    const source = { message, expiresMs: clock.nowMs() + timeoutMs };
    this.#add(new Write(client, source, { request, data }, keys));
    return true;
  }

  #forwarder(from: MemberId, name: string, size: number): Client {
    const key = `${from} ${size} ${name}`;
    let client = this.#forwarders.get(key);
    if (client === undefined || client.user.isDropped) {
      if (this.#forwarders.size >= forwardersMax) this.#forwarders.clear();
      client = this.#deps.clients.create(name, `member ${hexId(from)}`);
      this.#forwarders.set(key, client);
    }
    client.user.isUsed = true;
    return client;
  }

  #writtenBytes(): number {
    const { puts, putBytes, deletes } = this.#deps.state.kv.counts;
    return putBytes + (puts + deletes) * rowKeyBytes;
  }
}

const isProposal = ({ type }: Message): boolean => type === MessageType.MsgProp;

/** Undefined for all that a member may propose by itself, and for bytes that the applier will refuse. */
function clientWriteOf(data: Uint8Array): rpcpb.InternalRaftRequest | undefined {
  try {
    const request = decodeLogged(data);
    const { put, txn, deleteRange, leaseGrant } = request;
    return (put ?? txn ?? deleteRange ?? leaseGrant) === undefined ? undefined : request;
  } catch {
    return undefined;
  }
}

function keysOf(request: rpcpb.InternalRaftRequest, { kv, lessor }: StateMachine): number {
  const { put, txn, deleteRange, leaseRevoke } = request;
  if (put !== undefined) return 1;
  if (txn !== undefined) return Math.ceil(kv.visits({ txn }));
  if (deleteRange !== undefined) return kv.visits({ deleteRange });
  return leaseRevoke === undefined ? 0 : lessor.keyCount(leaseRevoke.id);
}
