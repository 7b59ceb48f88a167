// A member: the real code that sends and keeps the log, on a modelled Raft node, WAL and disk.

import type { SnapshotPiece } from "../../../../src/backup/stream.ts";
import type { Clock } from "../../../../src/ports/index.ts";
import { EtcdError, quoinpb, type rpcpb } from "../../../../src/proto/index.ts";
import { Archive } from "../../../../src/server/archive/archive.ts";
import { Holds } from "../../../../src/server/archive/holds.ts";
import { Actor, type WallClock } from "../world.ts";
import type { Cluster } from "./cluster.ts";
import { piecesOf } from "./snapshot.ts";

/** What a member's data directory holds, besides its part of the cluster's log. */
export interface DataDir {
  applied: number;
  /** The log has the entries after this index. */
  begin: number;
  held: readonly string[];
  past: readonly string[];
}

export interface Member {
  readonly id: bigint;
  readonly endpoint: string;
  readonly clock: WallClock;
  readonly dataDir: DataDir;
  /** Undefined while it is down. */
  run: MemberRun | undefined;
}

/** Accepts every call of the holds. They are taken from memory when the member ends. */
const nothing = async (): Promise<void> => {};
const disk = {
  remove: nothing,
  rename: nothing,
  syncDir: nothing,
  list: async () => [],
  open: async () => ({ writeDurably: nothing, close: nothing }),
};

/** One process of a member. */
export class MemberRun extends Actor {
  readonly archive: Archive;
  /** Ends the calls that are under way. */
  readonly calls = new Set<() => void>();
  readonly #cluster: Cluster;
  readonly #member: Member;
  #reachable: Promise<void> = Promise.resolve();
  #reachableMs = 0;
  #reads: (() => void)[] = [];
  #isOverBudget = false;

  constructor(cluster: Cluster, member: Member) {
    super(cluster.scene.world, member.endpoint, member.clock);
    this.#cluster = cluster;
    this.#member = member;
    const clock: Clock = {
      nowMs: () => this.monotonicMs(),
      wallMs: () => this.wallMs(),
      after: (ms, callback) => {
        const timer = this.world.after(ms, this, callback);
        return () => {
          timer.run = undefined;
        };
      },
      soon: (callback) => void this.world.after(0, this, callback),
    };
    const log = (message: string): void => this.world.note(this.name, message);
    const holds = new Holds({
      clock,
      disk,
      logger: { info: log, warn: log },
      snapDir: "snap",
      found: member.dataDir.held,
      past: member.dataDir.past,
      logBegin: () => member.dataDir.begin,
      bytesFrom: () => 0,
      allowedBytes: () => (this.#isOverBudget ? -1 : 0),
    } as never);
    // Members tick only once a second here, which must not count as a stall.
    const settings = { minLeaseTtlSeconds: 2, electionMs: 5000 };
    this.archive = new Archive({ ...this.#raft(), ...settings, holds, clock } as never);
  }

  /** The parts of a member that Archive reads. */
  #raft(): object {
    const cluster = this.#cluster;
    const member = this.#member;
    const { life } = cluster;
    const { dataDir } = member;
    const termAt = (index: number) =>
      index < dataDir.begin ? undefined : (life.log[index - 1]?.term ?? 0);
    const live = (getters: Record<string, () => unknown>, rest = {}): object => {
      for (const [name, get] of Object.entries(getters)) Object.defineProperty(rest, name, { get });
      return rest;
    };
    const read = ({ after, last }: { after: number; last: number }) =>
      after < dataDir.begin
        ? undefined
        : { term: termAt(after), entries: life.log.slice(after, last) };
    return {
      node: live(
        {
          commitIndex: () => dataDir.applied,
          isLeader: () => cluster.leader === member,
          leader: () => cluster.leader?.id ?? 0n,
          term: () => cluster.term,
        },
        {
          termAt,
          read,
          willRead: () => undefined,
          confState: () => ({ voters: cluster.members }),
          status: () => ({ firstIndex: dataDir.begin + 1, lastIndex: life.log.length }),
        },
      ),
      wal: live({ readableAfter: () => dataDir.begin }, { read: nothing }),
      applier: live({
        appliedIndex: () => dataDir.applied,
        appliedTerm: () => termAt(dataDir.applied),
      }),
      state: live(
        { handover: () => this.#handover },
        {
          kv: live({ revision: () => this.#header().revision }),
          backend: { meta: live({ identity: () => this.#identity }) },
        },
      ),
      rounds: { wait: (done: () => void) => this.#readIndex(done) },
      measures: {},
    };
  }

  /** Applies all that the cluster has committed. */
  catchUp(): void {
    const { length } = this.#cluster.life.log;
    if (this.#member.dataDir.applied < length) {
      this.archive.committed(length);
      this.#member.dataDir.applied = length;
      this.archive.applied(length);
    }
    for (const done of this.#reads.splice(0)) done();
  }

  /** Without a leader, it waits for the next one. */
  #readIndex(done: () => void): void {
    this.#reads.push(done);
    if (this.#cluster.leader) this.world.after(1, this, () => this.catchUp());
  }

  /** Drops the log that no hold needs. */
  cutLog(): void {
    const { dataDir } = this.#member;
    const marker = Math.max(0, dataDir.applied - 5);
    this.archive.holds.check(marker);
    dataDir.begin = Math.max(dataDir.begin, Math.min(marker, this.archive.holds.floor()));
  }

  loseHolds(): void {
    this.#isOverBudget = true;
    this.archive.holds.check(this.#member.dataDir.applied);
    this.#isOverBudget = false;
  }

  /** Clients get no answer for this long. The other members still do. */
  cutOff(ms: number): void {
    this.#reachable = this.world.sleep(ms);
    this.#reachableMs = this.world.nowMs + ms;
  }

  get isReachable(): boolean {
    return this.world.nowMs > this.#reachableMs;
  }

  whenReachable(): Promise<void> {
    return this.#reachable;
  }

  /** The data directory as a copy made now would have it. */
  copyDataDir(): DataDir {
    const { histories, past } = this.archive.holds;
    return { ...this.#member.dataDir, held: histories, past };
  }

  /** As Member.stop does it. */
  async stop(): Promise<void> {
    if (this.archive.streams > 0) await this.archive.catchUp();
    await this.archive.stop();
  }

  end(): void {
    Object.assign(this.#member.dataDir, this.copyDataDir());
    this.isDead = true;
    for (const drop of this.calls) drop();
  }

  #header(): rpcpb.ResponseHeader {
    const { id: clusterId, life, term: raftTerm } = this.#cluster;
    const { revision } = life.atIndex(this.#member.dataDir.applied);
    return { clusterId, memberId: this.#member.id, revision, raftTerm } as rpcpb.ResponseHeader;
  }

  status(): object {
    const header = this.#header();
    const { applied } = this.#member.dataDir;
    return {
      header,
      errors: this.#isClosed ? [new EtcdError("Closed").message] : [],
      isLearner: false,
      dbSize: 1000,
      raftTerm: header.raftTerm,
      leader: this.#cluster.leader?.id ?? 0n,
      raftIndex: applied,
      raftAppliedIndex: applied,
    };
  }

  memberList(): object {
    const { members, life } = this.#cluster;
    return {
      members: members.map(({ id, endpoint }, at) => ({
        id,
        name: endpoint,
        clientURLs: [`http://${life.address}-${at}`],
        peerURLs: [`${endpoint}:2380`],
      })),
    };
  }

  /** A member of a new cluster takes no calls before the first publication. */
  get isServing(): boolean {
    return !this.isDead && this.#cluster.life.hasServedAt(this.#member.dataDir.applied);
  }

  /** The revisions from before its life count as compacted. */
  hashKv(revision: number): object {
    const header = this.#header();
    const compactRevision = this.#compactRevision;
    if (revision > header.revision) throw new EtcdError("FutureRev");
    const state = this.#cluster.life.at(revision || header.revision);
    if (state === undefined || state.revision < compactRevision) throw new EtcdError("Compacted");
    return { header, hash: state.hash, compactRevision };
  }

  get #compactRevision(): number {
    const { states } = this.#cluster.life;
    const { applied } = this.#member.dataDir;
    return states.findLast((it, at) => at > 0 && it.index <= applied && !it.write)?.revision ?? 0;
  }

  get #identity(): quoinpb.Identity | undefined {
    return this.#cluster.life.identityAt(this.#member.dataDir.applied);
  }

  get #handover(): quoinpb.Handover {
    return this.#cluster.life.handoverAt(this.#member.dataDir.applied);
  }

  get #isClosed(): boolean {
    return this.#handover.phase === quoinpb.HandoverPhase.CLOSED;
  }

  async #linearize(): Promise<void> {
    if (this.#cluster.leader === undefined) throw new EtcdError("NoLeader");
    await new Promise<void>((done) => this.#readIndex(done));
  }

  async read(): Promise<object> {
    await this.#linearize();
    if (this.#isClosed) throw new EtcdError("Closed");
    return { header: this.#header() };
  }

  async handover(request: quoinpb.HandoverRequest): Promise<quoinpb.HandoverResponse> {
    await this.#linearize();
    if (request.set) this.#cluster.changeHandover(request);
    this.catchUp();
    return { header: this.#header(), handover: this.#handover };
  }

  async keep(request: quoinpb.KeepRequest): Promise<quoinpb.KeepResponse> {
    const { scene, life } = this.#cluster;
    if (!scene.ledger.histories.has(request.history))
      scene.ledger.histories.set(request.history, life);
    return { ...(await this.archive.keep(request)), header: this.#header() };
  }

  async *follow(
    request: quoinpb.FollowRequest,
    signal: AbortSignal,
    to: Actor,
  ): AsyncGenerator<quoinpb.FollowResponse> {
    for await (const batch of this.archive.follow(request, signal)) {
      this.#cluster.sent(batch, this, to);
      this.#cluster.streams.set(to, signal);
      const handover = this.#handover;
      yield { header: this.#header(), batch, handover: handover.index > 0 ? handover : undefined };
    }
  }

  /** As Maintenance.Snapshot sends it. */
  async snapshot(): Promise<{ pieces: SnapshotPiece[]; trailers: Map<string, string> }> {
    const { life } = this.#cluster;
    const { applied: index, held, past } = this.copyDataDir();
    const { hash, revision } = life.atIndex(index);
    const term = life.log[index - 1]?.term ?? 0;
    const hashes = life.states.flatMap((it) => (it.revision <= revision ? it.hash : []));
    const compactRevision = this.#compactRevision;
    const identity = this.#identity;
    const image = {
      life: life.id,
      hash,
      revision,
      index,
      term,
      hashes,
      takenMs: this.world.nowMs,
      compactRevision,
      handover: this.#handover,
      identity,
    };
    // An older release sends the position only if an archive knows its data.
    const hasPosition = identity !== undefined || held.length + past.length > 0;
    const { checksum, prior } = (hasPosition && (await this.archive.positionOfView(index))) || {};
    const always = { revision, index, term, "compact-revision": compactRevision, "hash-kv": hash };
    const known = {
      "time-ms": this.wallMs(),
      checksum,
      prior,
      id: identity?.id,
      keys: identity && hashes.length,
      histories: `${held}`,
      past: `${past}`,
    };
    const fields = [...Object.entries(always), ...Object.entries(known).filter(([, it]) => it)];
    const trailers = new Map(fields.map(([name, value]) => [`quoin-${name}`, String(value)]));
    return { pieces: piecesOf(image), trailers };
  }
}
