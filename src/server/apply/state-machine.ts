/**
 * Applies requests to keys, leases, membership and alarms, and writes their rows. It is
 * deterministic: the same log gives the same state on every Quoin or etcd member. Source: etcd
 * server/etcdserver/apply/.
 */
import { Lessor } from "../../core/lease/index.ts";
import { type Cluster, clusterFromRows, type MembershipRow } from "../../core/membership/index.ts";
import {
  type CompactResult,
  type Crc32c,
  type History,
  type InTurns,
  KvStore,
  type LongWrite,
  type Missing,
  type MvccError,
  type OpResult,
  type RowRef,
  type TxnOptions,
} from "../../core/mvcc/index.ts";
import type { ClusterId, Index, LeaseId, Revision, Term } from "../../core/types.ts";
import { headKey } from "../../core/v2store/index.ts";
import { assert } from "../../lib/assert.ts";
import { SortedRuns } from "../../lib/collections/sorted-runs.ts";
import type { Cancel, Clock, Logger, Random } from "../../ports/index.ts";
import { EtcdError, leasepb, quoinpb, type quotapb, rpcpb } from "../../proto/index.ts";
import type { Backend, BackendView } from "../../storage/backend/index.ts";
import { alarmOfRow, leaseOfRow, V2IndexFinder } from "../../storage/snapshot/index.ts";
import {
  type AuthApplied,
  AuthMachine,
  defaultTokenTtlMs,
  RememberedTokens,
  type Tokens,
} from "../auth/index.ts";
import { Measures } from "../measures.ts";
import { Alarms } from "./alarms.ts";
import { changesData } from "./closed.ts";
import { etcdError } from "./core-errors.ts";
import { nextHandover } from "./handover.ts";
import { historyOf } from "./history.ts";
import { hasServed, nextIdentity } from "./identity.ts";
import { OverQuota } from "./over-quota.ts";
import { refusedByAlarm } from "./quota.ts";
import { loadRules, rowAfter, rowAfterWrite } from "./stored-quotas.ts";

/** The result of an applied request. The caller knows which kind to expect. */
export type Applied =
  | OpResult
  | CompactResult
  | AuthApplied
  | { readonly kind: "leaseGranted"; readonly id: LeaseId; readonly ttl: number }
  | { readonly kind: "alarms"; readonly alarms: readonly rpcpb.AlarmMember[] }
  | {
      readonly kind: "handover";
      readonly handover: quoinpb.Handover;
      readonly bump: CompactResult | undefined;
    }
  | { readonly kind: "done"; readonly revision: Revision };

export type ApplyOutcome = Applied | Missing | EtcdError;

interface StateMachineOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly backend: Backend;
  readonly cluster: Cluster;
  /** ceil(1.5 x election timeout). */
  readonly minLeaseTtlSeconds: number;
  /** How often a leader records the remaining TTLs of long leases. Undefined means never. */
  readonly leaseCheckpointSeconds?: number | undefined;
  readonly crc32c: Crc32c;
  readonly logger: Logger;
  /** The provider chosen by --auth-token. Default: simple tokens. */
  readonly tokens?: Tokens | undefined;
  readonly measures?: Measures | undefined;
  /** Keys that one turn of the loop visits; undefined: 1000. */
  readonly keysOfTurn?: number | undefined;
  /** Bytes of keys and values that one turn handles; undefined: 4 MiB. */
  readonly bytesOfTurn?: number | undefined;
  readonly watchScanBytes?: number | undefined;
  readonly watchQueueBytes?: number | undefined;
}

/** About 1 ms of reading or 3 ms of deleting (src/server/DESIGN.md#the-event-loop). */
const defaultKeysOfTurn = 1000;
/** About 2 ms of copying into fresh memory. */
const defaultBytesOfTurn = 4 << 20;

export class StateMachine {
  readonly kv: KvStore;
  readonly lessor: Lessor;
  /** Leases granted and revoked since the start, for the metrics page. */
  readonly leaseCounts = { granted: 0, revoked: 0 };
  readonly overQuota = new OverQuota();
  readonly cluster: Cluster;
  readonly alarms: Alarms;
  readonly auth: AuthMachine;
  /** Replaced when a snapshot is installed. */
  backend: Backend;
  /** Its index is 0 if no entry has set it. It is replaced, never changed. */
  handover: quoinpb.Handover = quoinpb.newHandover({});
  /** True exactly while the handover's phase is CLOSED. */
  isClosed = false;
  /** Each is called when `isClosed` has changed, which may be in the middle of a unit. */
  readonly #onClosedChange = new Set<() => void>();
  readonly keysOfTurn: number;
  readonly bytesOfTurn: number;
  readonly #clock: Clock;
  readonly #crc32c: Crc32c;
  readonly #logger: Logger;
  readonly #measures: Measures;
  /** Called when a watcher has to catch up. The callback must only schedule that work. */
  onWatchWork: () => void = () => undefined;
  #restoring: (() => void)[] | undefined;

  constructor(options: StateMachineOptions) {
    this.keysOfTurn = options.keysOfTurn ?? defaultKeysOfTurn;
    this.bytesOfTurn = options.bytesOfTurn ?? defaultBytesOfTurn;
    this.#clock = options.clock;
    this.#crc32c = options.crc32c;
    this.#logger = options.logger;
    this.#measures = options.measures ?? new Measures();
    this.backend = options.backend;
    this.cluster = options.cluster;
    this.alarms = new Alarms();
    this.lessor = new Lessor({
      minTtlSeconds: options.minLeaseTtlSeconds,
      checkpointIntervalSeconds: options.leaseCheckpointSeconds ?? 0,
      random: () => options.random.bits64(),
    });
    this.kv = new KvStore({
      values: {
        get: (main, sub) => this.backend.get(main, sub),
        put: (main, sub, tombstone, bytes) => this.backend.put(main, sub, tombstone, bytes),
        replaced: (main, sub) => this.backend.replaced(main, sub),
      },
      leases: this.lessor,
      crc32c: options.crc32c,
      onWatchWork: () => this.onWatchWork(),
      bytesOfTurn: this.bytesOfTurn,
      watchScanBytes: options.watchScanBytes,
      watchQueueBytes: options.watchQueueBytes,
    });
    const { clock, logger, random } = options;
    this.auth = new AuthMachine({
      clock,
      logger,
      tokens: options.tokens ?? new RememberedTokens(defaultTokenTtlMs, (n) => random.below(n)),
      leases: this.lessor,
      backend: () => this.backend,
    });
  }

  /** While this is true, the state is incomplete and must not be read. */
  get restoring(): boolean {
    return this.#restoring !== undefined;
  }

  /** Whether a quota for a prefix was ever set. Older software must then stay away from this state. */
  get hasQuotas(): boolean {
    return this.backend.meta.quotas !== undefined;
  }

  /** Calls `f` whenever the cluster closes or reopens. Returns how to stop that. */
  onClosedChange(f: () => void): Cancel {
    this.#onClosedChange.add(f);
    return () => void this.#onClosedChange.delete(f);
  }

  /** Runs `f` now, or after the restore in progress. */
  whenWhole(f: () => void): void {
    if (this.#restoring === undefined) f();
    else this.#restoring.push(f);
  }

  /** Switches to another backend. Readers wait until it is restored and `replaced` has run. */
  async replace(
    backend: () => Promise<Backend>,
    history: History | undefined,
    clusterId: ClusterId,
    replaced: () => void,
  ): Promise<void> {
    const waiting = [...(this.#restoring ?? [])];
    this.#restoring = waiting;
    this.backend = await backend();
    await this.restore(clusterId, history);
    this.#restoring = undefined;
    replaced();
    for (const f of waiting) f();
  }

  /**
   * Loads rows into memory, up to the bytes of a turn. A pin stops compaction from removing them
   * meanwhile (src/server/kv/DESIGN.md#reads). If a snapshot is installed meanwhile, this resolves early
   * and the reader retries on the new state.
   */
  async fetch(rows: readonly RowRef[]): Promise<void> {
    const { backend, kv } = this;
    const pin = kv.pin(kv.compactRevision as Revision);
    try {
      await backend.prefetch(rows, this.bytesOfTurn);
    } catch (error) {
      if (backend === this.backend && !this.restoring) throw error;
    } finally {
      pin.release();
    }
  }

  /**
   * Rebuilds the state from the backend, leases before keys (src/server/boot/DESIGN.md#boot). If the
   * backend's history is already `known`, the revisions are not read.
   */
  async restore(clusterId: ClusterId, known?: History): Promise<void> {
    const { backend, kv, lessor } = this;
    lessor.reset();
    kv.reset();
    this.alarms.reset();
    for await (const rows of backend.scan("lease")) {
      for (const row of rows) lessor.restoreLease(leaseOfRow(row));
    }
    const history = known ?? (await historyOf(backend));
    for (const _ of kv.attachInTurns(history, this.keysOfTurn)) {
      await new Promise<void>((resolve) => this.#clock.soon(resolve));
    }
    kv.restore(history, { ...backend.meta, currentRevision: backend.meta.revision });
    if (backend.meta.quotas !== undefined) loadRules(kv, backend.meta.quotas);
    for await (const rows of backend.scan("alarm")) {
      for (const row of rows) this.alarms.activate(alarmOfRow(row));
    }
    await this.auth.restore(backend);
    await this.#restoreMembers(clusterId);
    this.#setHandover(backend.meta.handover ?? quoinpb.newHandover({}));
  }

  /**
   * Applies the request of the entry at index `at`. `waited` is true if a client waits for it here.
   *
   * The outcome "missing" had no effect: fetch the rows and call again. A long request returns a
   * generator and has no effect yet. Run one step per turn, and commit the backend after each.
   */
  apply(
    request: rpcpb.InternalRaftRequest,
    waited: boolean,
    at: number,
  ): ApplyOutcome | InTurns<ApplyOutcome> {
    if (this.isClosed && changesData(request)) return new EtcdError("Closed");
    const { auth } = this;
    const refused =
      refusedByAlarm(this.alarms, request) ??
      (auth.store.enabled ? auth.refuse(request) : undefined);
    if (refused !== undefined) return refused;
    const options = { skipRanges: !waited };
    if (request.put !== undefined) return this.#mvcc(this.kv.put(request.put, options));
    const { txn, deleteRange } = request;
    if (txn !== undefined) {
      const isLong = this.kv.visits({ txn }) > this.keysOfTurn;
      const outcome = isLong ? undefined : this.kv.ifSmall(() => this.kv.txn(txn, options));
      return outcome === undefined ? this.#inTurns({ txn }, options) : this.#mvcc(outcome);
    }
    if (deleteRange !== undefined) {
      const isLong = this.kv.visits({ deleteRange }) > this.keysOfTurn;
      const outcome = isLong
        ? undefined
        : this.kv.ifSmall(() => this.kv.deleteRange(deleteRange, options));
      return outcome === undefined ? this.#inTurns({ deleteRange }, options) : this.#mvcc(outcome);
    }
    if (request.leaseRevoke !== undefined) {
      const { id } = request.leaseRevoke;
      return this.hasManyKeys(id) ? this.#revokeInTurns(id) : this.#leaseRevoke(id);
    }
    if (request.leaseGrant !== undefined) return this.#leaseGrant(request.leaseGrant);
    if (request.compaction !== undefined) return this.#compact(request.compaction.revision);
    if (request.leaseCheckpoint !== undefined) {
      return this.#leaseCheckpoint(request.leaseCheckpoint.checkpoints);
    }
    if (request.alarm !== undefined) return this.#alarm(request.alarm);
    if (request.handover !== undefined) return this.#handOver(request.handover, at);
    if (request.quota !== undefined) return this.#setQuota(request.quota);
    if (request.clusterMemberAttrSet !== undefined) {
      const { memberId, memberAttributes, identity } = request.clusterMemberAttrSet;
      if (identity !== undefined) this.#claimIdentity(identity, at);
      // etcd stores these as JSON, which has U+FFFD for each byte that is not UTF-8.
      const attributes = {
        name: memberAttributes?.name.toWellFormed() ?? "",
        clientURLs: memberAttributes?.clientUrls.map((url) => url.toWellFormed()) ?? [],
      };
      this.persistMembers(this.cluster.setAttributes(memberId, attributes).rows);
      return this.#done();
    }
    if (request.downgradeInfoSet !== undefined) {
      const { enabled, ver } = request.downgradeInfoSet;
      const targetVersion = enabled ? ver : "";
      this.persistMembers(this.cluster.setDowngrade({ enabled, targetVersion }));
      return this.#done();
    }
    if (request.clusterVersionSet !== undefined) {
      this.#setClusterVersion(request.clusterVersionSet.ver);
      return this.#done();
    }
    // Anything else is an auth request. Reads and unknown requests change nothing.
    return auth.apply(request, at, waited) ?? new EtcdError("NotCapable");
  }

  /**
   * The record that this entry would leave. The entry's `after` is the index at which its proposer
   * compared the record, so only a later change refuses it. A member that ran an older release may
   * have missed an earlier change, and must still decide as the others do.
   */
  handoverAfter(request: quoinpb.HandoverRequest, index: number): quoinpb.Handover | EtcdError {
    const after = Math.min(request.after, this.handover.index);
    return nextHandover(
      this.handover,
      { ...request, after },
      { index, revision: this.kv.revision },
    );
  }

  /** Whether the keys of a lease are too many or too long for one turn. */
  hasManyKeys(id: LeaseId): boolean {
    if (this.lessor.keyCount(id) > this.keysOfTurn) return true;
    let bytes = 0;
    for (const key of this.lessor.attached(id)) bytes += key.length;
    return bytes > this.bytesOfTurn;
  }

  /** Sorts latin1 keys over several turns. `keys` must not change meanwhile. */
  *sortKeys(keys: Iterable<string>): Generator<undefined, string[], void> {
    const { keysOfTurn, bytesOfTurn } = this;
    const moves = 10 * keysOfTurn;
    const pace = { moves, movesOf: (key: string) => 1 + (moves * key.length) / bytesOfTurn };
    const sorted = new SortedRuns<string>((a, b) => (a < b ? -1 : 1), undefined, pace);
    let some: string[] = [];
    let bytes = 0;
    for (const key of keys) {
      bytes += key.length;
      if (some.push(key) < keysOfTurn && bytes < bytesOfTurn) continue;
      yield* sorted.add(some);
      some = [];
      bytes = 0;
      yield;
    }
    yield* sorted.add(some);
    return yield* sorted.end();
  }

  persistMembers(rows: readonly MembershipRow[]): void {
    for (const row of rows) {
      if (row.value === undefined) this.backend.deleteRow(row.bucket, row.key);
      else this.backend.putRow(row.bucket, row.key, row.value);
    }
  }

  /** Adds an applied entry to the first state, unless that has one (src/server/boot/DESIGN.md#the-first-state). */
  recordFirstRequest({ index, data }: { readonly index: Index; readonly data: Uint8Array }): void {
    const { firstState } = this.backend.meta;
    if (firstState === undefined || firstState.includes("&entry-")) return;
    const sum = this.#crc32c(data, 0).toString(16);
    this.backend.setMeta({ firstState: `${firstState}&entry-${index}=${sum}` });
  }

  /** Ends a unit. The backend writes it to the engine atomically, in the background. */
  commit(appliedIndex: Index, appliedTerm: Term): void {
    this.backend.setMeta({ appliedIndex, appliedTerm, revision: this.kv.revision });
    this.backend.commit();
    // Watchers that are behind still need replaced values, as events or as previous values.
    if (this.kv.watches.unsyncedCount === 0) this.backend.evictReplaced();
    if (this.backend.asleep !== undefined) this.#hold(this.backend.asleep);
  }

  /** Makes readers wait while a failpoint sleeps in the backend. */
  #hold(asleep: Promise<void>): void {
    if (this.#restoring !== undefined) return;
    const waiting: (() => void)[] = [];
    this.#restoring = waiting;
    void asleep.then(() => {
      if (this.#restoring !== waiting) return;
      this.#restoring = undefined;
      for (const f of waiting) f();
    });
  }

  #claimIdentity(claim: quoinpb.Identity, at: number): void {
    const { backend, cluster, kv } = this;
    const before = { index: at - 1, revision: kv.revision, hasServed: hasServed(cluster) };
    backend.setMeta({ identity: nextIdentity(backend.meta.identity, claim, before) });
  }

  #setClusterVersion(to: string): void {
    const short = (version: string): string => version.split(".").slice(0, 2).join(".");
    const from = this.cluster.clusterVersion;
    const initial = { "cluster-version": short(to) };
    if (from === undefined) this.#logger.info("set initial cluster version", initial);
    else this.#logger.info("updated cluster version", { from: short(from), to: short(to) });
    this.persistMembers(this.cluster.setClusterVersion(to));
  }

  /** Runs a long write. Its rows reach the engine in parts, which take effect together. */
  *#inTurns(write: LongWrite, options: TxnOptions): InTurns<ApplyOutcome> {
    const { backend, kv } = this;
    backend.beginParts((kv.revision + 1) as Revision);
    const result = yield* kv.writeInTurns(write, this.keysOfTurn, options);
    backend.endParts();
    return this.#mvcc(result);
  }

  *#revokeInTurns(id: LeaseId): InTurns<ApplyOutcome> {
    yield* this.#inTurns({ keys: yield* this.sortKeys(this.lessor.beginRevoke(id)) }, {});
    // The keys are deleted by now, so this removes only the lease.
    return this.#leaseRevoke(id);
  }

  *#setQuota(rule: quotapb.Rule): InTurns<ApplyOutcome> {
    const quotas = yield* rowAfter(this.kv, rule, this.keysOfTurn);
    if (quotas instanceof EtcdError) return quotas;
    this.backend.setMeta({ quotas });
    loadRules(this.kv, quotas);
    return this.#done();
  }

  #mvcc(outcome: OpResult | MvccError | Missing): ApplyOutcome {
    if (outcome.kind === "missing") return outcome;
    this.overQuota.count(this.kv);
    const quotas = rowAfterWrite(this.kv);
    if (quotas !== undefined) this.backend.setMeta({ quotas });
    return outcome.kind === "error" ? etcdError(outcome.code) : outcome;
  }

  #compact(revision: number): ApplyOutcome {
    const outcome = this.kv.compact(revision);
    if (outcome.kind === "error") return etcdError(outcome.code);
    this.backend.setMeta({ scheduledCompactRevision: revision as Revision });
    if (revision === 0) this.backend.setMeta({ isCompactedAtZero: true });
    return outcome;
  }

  #leaseGrant(request: rpcpb.LeaseGrantRequest): ApplyOutcome {
    const outcome = this.lessor.grant(request.id, request.ttl, this.#clock.nowMs());
    if (outcome.kind === "error") return etcdError(outcome.code);
    this.leaseCounts.granted++;
    const { lease } = outcome;
    this.#measures.leaseTtl.observe(Number(lease.ttl));
    this.backend.putRow("lease", leaseKey(lease.id), leasepb.encodeLease(lease));
    return { kind: "leaseGranted", id: lease.id, ttl: lease.ttl };
  }

  #leaseRevoke(id: LeaseId): ApplyOutcome {
    const outcome = this.lessor.revoke(id);
    if (outcome.kind === "error") return etcdError(outcome.code);
    this.leaseCounts.revoked++;
    if (outcome.keys.length > 0) this.kv.deleteKeys(outcome.keys);
    this.backend.deleteRow("lease", leaseKey(id));
    return this.#done();
  }

  #leaseCheckpoint(checkpoints: readonly rpcpb.LeaseCheckpoint[]): ApplyOutcome {
    for (const c of checkpoints) {
      const lease = this.lessor.checkpoint(c.id, c.remainingTtl, this.#clock.nowMs());
      if (lease === undefined) continue;
      this.backend.putRow("lease", leaseKey(c.id), leasepb.encodeLease(lease));
    }
    return this.#done();
  }

  #alarm(request: rpcpb.AlarmRequest): ApplyOutcome {
    const { memberId, alarm, action } = request;
    const key = rpcpb.newAlarmMember({ memberId, alarm });
    if (action === rpcpb.AlarmAction.GET) {
      return { kind: "alarms", alarms: this.alarms.list(alarm) };
    }
    if (action === rpcpb.AlarmAction.ACTIVATE) {
      if (alarm === rpcpb.AlarmType.NONE) return { kind: "alarms", alarms: [] };
      this.alarms.activate(key);
      this.backend.putRow("alarm", rpcpb.encodeAlarmMember(key), new Uint8Array(0));
      return { kind: "alarms", alarms: [key] };
    }
    // An unknown action changes nothing.
    if (action !== rpcpb.AlarmAction.DEACTIVATE) return { kind: "alarms", alarms: [] };
    if (!this.alarms.deactivate(key)) return { kind: "alarms", alarms: [] };
    this.backend.deleteRow("alarm", rpcpb.encodeAlarmMember(key));
    return { kind: "alarms", alarms: [key] };
  }

  #handOver(request: quoinpb.HandoverRequest, index: number): ApplyOutcome {
    const handover = this.handoverAfter(request, index);
    if (handover instanceof EtcdError) return handover;
    const bump = request.revisionBump > 0 ? this.#bump(request.revisionBump) : undefined;
    if (bump?.kind === "missing") return bump;
    if (handover.phase === quoinpb.HandoverPhase.CLOSED) {
      // Whichever cluster goes on then gives every lease its full TTL.
      const counted = this.lessor.records().filter(({ remainingTtl }) => remainingTtl > 0);
      this.#leaseCheckpoint(counted.map(({ id }) => ({ id, remainingTtl: 0 })));
    }
    this.backend.setMeta({ handover });
    this.#setHandover(handover);
    return { kind: "handover", handover, bump };
  }

  /** Writes the rows that a restore with this bump would write. */
  #bump(by: number): CompactResult | Missing {
    const found = this.kv.lookUp(headKey);
    const v2Index = new V2IndexFinder();
    if (found instanceof Uint8Array) v2Index.add(found);
    else if (found !== undefined) return found;
    const revision = (this.kv.revision + by) as Revision;
    this.backend.setMeta({ scheduledCompactRevision: revision });
    return this.kv.bump(revision, v2Index.bumpRows(revision, by));
  }

  #setHandover(handover: quoinpb.Handover): void {
    if (handover.index === this.handover.index) return;
    this.handover = handover;
    const { phase, id, standby, index, revision } = handover;
    const fields = {
      phase: Object.keys(quoinpb.HandoverPhase)[phase],
      id,
      standby,
      index,
      revision,
    };
    this.#logger.info("the handover has a new state", fields);
    if (this.isClosed === (phase === quoinpb.HandoverPhase.CLOSED)) return;
    this.isClosed = !this.isClosed;
    for (const f of [...this.#onClosedChange]) f();
  }

  #done(): ApplyOutcome {
    return { kind: "done", revision: this.kv.revision };
  }

  async #restoreMembers(clusterId: ClusterId): Promise<void> {
    const rows = await scanMembers(this.backend);
    if (rows.length === 0) return;
    const state = clusterFromRows(clusterId, rows);
    assert(state.ok, `cannot parse the membership rows: ${state.ok ? "" : state.error}`);
    this.cluster.replace(state.value);
  }
}

function leaseKey(id: LeaseId): Uint8Array {
  const key = Buffer.alloc(8);
  key.writeBigInt64BE(id);
  return key;
}

/** Reads the membership rows from the backend. */
export async function scanMembers(backend: Pick<BackendView, "scan">): Promise<MembershipRow[]> {
  const rows: MembershipRow[] = [];
  for (const bucket of ["members", "members_removed", "cluster"] as const) {
    for await (const chunk of backend.scan(bucket)) {
      for (const [key, value] of chunk) rows.push({ bucket, key, value });
    }
  }
  return rows;
}
