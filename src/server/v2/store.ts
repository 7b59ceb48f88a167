/** The v2 store of one member: what the HTTP API, the peer port and the applier call. */
import type { Term } from "../../core/types.ts";
import {
  headKey,
  isBelow,
  reservedKeys,
  unusedRanges,
  type V2Error,
  type V2Listing,
  type V2Read,
  type V2Write,
} from "../../core/v2store/index.ts";
import { capsKey } from "../../lib/keys/reserved-keys.ts";
import type { rpcpb } from "../../proto/index.ts";
import type { Caller } from "../caller.ts";
import { V2Compaction } from "./compaction.ts";
import type { ForwardAnswer, Forwarded } from "./forwarding.ts";
import { VersionGate } from "./gate.ts";
import { serverError, type V2Host } from "./host.ts";
import { Listings } from "./listing.ts";
import { PendingWrites, type WriteReply } from "./pending-writes.ts";
import {
  failureCounter,
  newCounters,
  successCounters,
  type V2Stats,
  writesByAction,
} from "./stats.ts";
import { eventsOf, isV2Txn } from "./transaction.ts";
import { decoding, View, withView } from "./view.ts";
import { type V2Watch, type V2WatchRequest, type V2WatchSink, Watchers } from "./watchers.ts";
import { Writer } from "./writer.ts";

export class V2Store {
  readonly #host: V2Host;
  readonly #gate: VersionGate;
  readonly #pending: PendingWrites;
  readonly #listings: Listings;
  readonly #watchers: Watchers;
  readonly #compaction: V2Compaction;
  readonly #counters = newCounters();
  /** Changes under each root that `rootChanges` was asked about. */
  readonly #rootChanges = new Map<string, number>();
  /** The part of the gets in `#counters` that were recursive. */
  #recursiveGets = 0;
  #writer: Writer | undefined;
  #isStopped = false;

  constructor(host: V2Host) {
    this.#host = host;
    this.#gate = new VersionGate(host);
    this.#pending = new PendingWrites(host, () => this.#currentWriter());
    this.#listings = new Listings(host);
    this.#watchers = new Watchers(host);
    this.#compaction = new V2Compaction(host);
  }

  get stats(): V2Stats {
    return { ...this.#counters, watchers: this.#watchers.size };
  }

  /** Reads and writes by etcd's names for their actions, whether they succeeded or not. */
  get actions(): Readonly<Record<"reads" | "writes", Readonly<Record<string, number>>>> {
    const { getsSuccess, getsFail } = this.#counters;
    const getRecursive = this.#recursiveGets;
    const reads = { get: getsSuccess + getsFail - getRecursive, getRecursive };
    return { reads, writes: writesByAction(this.#counters) };
  }

  /** A number that changes whenever a node under `root` may have changed on this member. For caches. */
  rootChanges(root: string): number {
    if (!this.#rootChanges.has(root)) this.#rootChanges.set(root, 0);
    return this.#rootChanges.get(root) ?? 0;
  }

  /** Replies in this turn if the read is local and its rows are in memory. */
  get(read: V2Read, reply: (result: V2Listing | V2Error) => void, caller?: Caller): void {
    const counted = (result: V2Listing | V2Error): void => {
      if (result.kind === "error") this.#counters.getsFail++;
      else this.#counters.getsSuccess++;
      if (read.recursive) this.#recursiveGets++;
      reply(result);
    };
    const { rounds, state } = this.#host;
    const begin = (): void => {
      if (state.isClosed) reply(serverError("Closed"));
      else this.#listings.read(read, counted, caller);
    };
    if (!read.quorum) {
      begin();
      return;
    }
    rounds.wait((error) => {
      if (error === undefined) begin();
      else reply(serverError(error.code));
    }, caller);
  }

  /** Replies once this member has applied the write. After error 300 the write may still take effect. */
  write(write: V2Write, reply: WriteReply): void {
    if (this.#isStopped) {
      reply(serverError("Stopped"));
      return;
    }
    this.#pending.add(write, (result) => {
      if (result.kind === "error") this.#counters[failureCounter(write.action)]++;
      reply(result);
    });
  }

  watch(request: V2WatchRequest, sink: V2WatchSink): V2Watch {
    return this.#watchers.add(request, sink);
  }

  /** Computes another member's writes, if this member leads the term that they were sent for. */
  async serveForwarded({ term, requests }: Forwarded): Promise<ForwardAnswer> {
    const writer = this.#currentWriter();
    const outcomes = requests.map(
      (request) =>
        new Promise<V2Error | null>((resolve) => {
          if (writer?.term === term) writer.submit(request, (error) => resolve(error ?? null));
          else resolve(null);
        }),
    );
    const errors = await Promise.all(outcomes);
    return { commitIndex: this.#host.node.commitIndex, errors };
  }

  /** A transaction, of v2 or of any v3 client, has just taken its success branch. */
  txnApplied(txn: rpcpb.TxnRequest): void {
    if (!isV2Txn(txn)) return;
    const events = decoding(() => eventsOf(txn));
    if ("kind" in events) return;
    for (const event of events) {
      this.#counters[successCounters[event.action]]++;
      for (const root of this.#rootChanges.keys()) {
        if (isBelow(event.path, root)) this.#rootChanged(root);
      }
      this.#watchers.notify(event);
      this.#pending.eventApplied(event);
    }
  }

  /** The first entry of a term has been applied. */
  termApplied(term: Term): void {
    this.#pending.termApplied(term);
  }

  leaderChanged(): void {
    if (this.#writer?.leads === false) this.#writer.close();
    this.#pending.schedule();
  }

  closedChanged(): void {
    if (this.#host.state.isClosed) this.#watchers.failAll(serverError("Closed"));
  }

  steppedAside(): void {
    this.#watchers.failAll(serverError("SteppedAside"));
  }

  snapshotInstalled(): void {
    for (const root of this.#rootChanges.keys()) this.#rootChanged(root);
    this.#pending.snapshotInstalled();
    this.#watchers.snapshotInstalled();
  }

  /** Called twice a second. Without --enable-v2 and without v2 data it does nothing. */
  tick(): void {
    const { clock, options, state } = this.#host;
    this.#pending.expire(clock.nowMs());
    this.#pending.schedule();
    if (state.restoring || state.isClosed) return;
    const hasData = state.kv.lookUp(headKey) !== undefined;
    if (hasData) this.#currentWriter()?.tick();
    if (hasData && options.v2?.compacts) this.#compaction.tick();
    if (options.v2 !== undefined) this.#askVersions();
  }

  /** Logs how many keys v3 clients wrote under the prefix before it was reserved. */
  warnOfHiddenKeys(): void {
    const { state, logger } = this.#host;
    state.whenWhole(() => {
      const view = new View(state.kv);
      const ranges = view.modRevision(headKey) === 0 ? [reservedKeys] : unusedRanges;
      const found = ranges.reduce((sum, range) => sum + view.count(range), 0);
      const keys = found - Number(view.has(capsKey));
      if (keys === 0) return;
      logger.warn(
        "v3 keys that begin with sixteen 0xff bytes are hidden; see Reserved keys in docs/upgrade.md",
        { keys },
      );
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#writer?.close();
    this.#pending.failAll(serverError("Stopped"));
    this.#watchers.failAll(serverError("Stopped"));
  }

  /** Asks ahead of time, so that a member that is down at the first write does not keep the gate closed. */
  #askVersions(): void {
    withView(
      this.#host.state,
      (view) => this.#gate.unconfirmed(view),
      (members) => {
        if (Array.isArray(members) && members.length > 0) void this.#gate.ask(members);
      },
    );
  }

  #rootChanged(root: string): void {
    this.#rootChanges.set(root, this.rootChanges(root) + 1);
  }

  #currentWriter(): Writer | undefined {
    if (this.#writer?.leads) return this.#writer;
    this.#writer?.close();
    const leads = this.#host.node.isLeader && !this.#isStopped;
    this.#writer = leads ? new Writer(this.#host, this.#gate) : undefined;
    return this.#writer;
  }
}
