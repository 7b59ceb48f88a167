/** A simple reference implementation of the key space. Every answer is checked against it. */
import { headKey, raiseV2Index } from "../../../src/core/v2store/index.ts";
import { fromLatin1, toLatin1 } from "../../../src/lib/bytes/bytes.ts";
import { quoinpb, rpcpb } from "../../../src/proto/index.ts";
import { type Lengths, QuotaModel } from "../../core/mvcc/tenants/model.ts";
import type { AuthModel } from "./auth-model.ts";

/** Keys and values are latin1 strings. */
export interface KeyState {
  readonly key: string;
  readonly value: string;
  readonly create: number;
  readonly mod: number;
  readonly version: number;
  readonly lease: bigint;
}

export interface ModelChange {
  readonly key: string;
  /** Undefined: deleted. */
  readonly now: KeyState | undefined;
  readonly before: KeyState | undefined;
}

export type Expected =
  | { readonly kind: "error"; readonly code: string }
  | { readonly kind: "put"; readonly revision: number; readonly prev: KeyState | undefined }
  | {
      readonly kind: "deleteRange";
      readonly revision: number;
      readonly deleted: number;
      readonly prevs: KeyState[];
    }
  | { readonly kind: "range"; readonly kvs: KeyState[] }
  | {
      readonly kind: "txn";
      readonly revision: number;
      readonly succeeded: boolean;
      readonly responses: Expected[];
    }
  | { readonly kind: "other"; readonly revision: number };

interface ModelLease {
  readonly ttl: number;
  readonly keys: Set<string>;
}

export class Model {
  readonly firstRevision: number;
  revision: number;
  compactRevision: number;
  /** Undefined if the run does not check permissions. */
  auth: AuthModel | undefined;
  /** Changes by revision, in order within it. */
  readonly changes: Record<number, ModelChange[]> = {};
  readonly leases = new Map<bigint, ModelLease>();
  readonly #leaseOf = new Map<string, bigint>();
  /** The members for which NOSPACE is raised. */
  readonly #alarms = new Set<bigint>();
  /** All states of a key, oldest first. */
  readonly #states = new Map<string, { revision: number; state: KeyState | undefined }[]>();
  /** Changes of the entry that is being applied. */
  #open: ModelChange[] = [];
  #handover = { index: 0, isClosed: false };

  readonly #quotas = new QuotaModel();

  /** The model of an old cluster begins without keys, at a compacted revision. */
  constructor(compactRevision = -1) {
    this.compactRevision = compactRevision;
    this.firstRevision = Math.max(1, compactRevision);
    this.revision = this.firstRevision;
  }

  /** The tenants with their usage and limits. */
  get tenants(): string {
    return this.#quotas.hasRules ? this.#quotas.describe(this.#lengths) : "";
  }

  /** Applies one entry's request and returns the expected result. */
  apply(r: rpcpb.InternalRaftRequest, index = 0): Expected {
    this.#open = [];
    const expected = r.handover ? this.#handOver(r.handover, index) : this.#run(r);
    if (this.#open.length > 0) {
      this.revision++;
      this.changes[this.revision] = this.#open;
    }
    return expected;
  }

  /** The key as of the end of a revision. */
  at(key: string, revision: number): KeyState | undefined {
    const states = this.#states.get(key) ?? [];
    for (let i = states.length - 1; i >= 0; i--) {
      const s = states[i];
      if (s !== undefined && s.revision <= revision) return s.state;
    }
    return undefined;
  }

  /** Keys in [start, end) as of the end of a revision, in order. */
  range(start: string, end: string, revision: number): KeyState[] {
    const found: KeyState[] = [];
    for (const key of [...this.#states.keys()].sort()) {
      const state = key >= start && key < end ? this.at(key, revision) : undefined;
      if (state !== undefined) found.push(state);
    }
    return found;
  }

  /** All keys as of the end of a revision, in order. */
  all(revision: number): KeyState[] {
    return this.range("", "\u0100", revision);
  }

  /** Changes of keys in [start, end) in revisions [from, to], each with its revision. */
  events(
    start: string,
    end: string,
    from: number,
    to: number,
  ): (ModelChange & { revision: number })[] {
    const found: (ModelChange & { revision: number })[] = [];
    const first = Math.max(from, this.firstRevision);
    for (let revision = first; revision <= Math.min(to, this.revision); revision++) {
      for (const c of this.changes[revision] ?? []) {
        if (c.key >= start && c.key < end) found.push({ ...c, revision });
      }
    }
    return found;
  }

  /** Of the alarms, only NOSPACE is modelled, and it does not refuse transactions here. */
  #run(r: rpcpb.InternalRaftRequest): Expected {
    const ofKeys = r.put ?? r.deleteRange ?? r.txn ?? r.compaction;
    const ofLeases = r.leaseGrant ?? r.leaseRevoke ?? r.leaseCheckpoint;
    if (this.#handover.isClosed && (ofKeys ?? ofLeases)) return error("Closed");
    if (r.alarm?.action === rpcpb.AlarmAction.ACTIVATE) this.#alarms.add(r.alarm.memberId);
    if (r.alarm?.action === rpcpb.AlarmAction.DEACTIVATE) this.#alarms.delete(r.alarm.memberId);
    if (this.#alarms.size > 0 && (r.put ?? r.leaseGrant) !== undefined) return error("NoSpace");
    const refused = this.auth?.apply(r, (id) => this.leases.get(id)?.keys ?? []);
    if (refused !== undefined) return error(refused);
    if (r.put !== undefined) {
      const ops = [rpcpb.newRequestOp({ requestPut: r.put })];
      return this.#putError(r.put) ?? this.#quotaError(ops, false) ?? this.#put(r.put);
    }
    if (r.quota !== undefined) this.#quotas.set(r.quota);
    if (r.deleteRange !== undefined) return this.#delete(r.deleteRange);
    if (r.txn !== undefined) return this.#txn(r.txn);
    if (r.compaction !== undefined) return this.#compact(r.compaction.revision);
    if (r.leaseGrant !== undefined) {
      const { id, ttl } = r.leaseGrant;
      if (this.leases.has(id)) return error("LeaseExist");
      this.leases.set(id, { ttl, keys: new Set() });
    } else if (r.leaseRevoke !== undefined) {
      const lease = this.leases.get(r.leaseRevoke.id);
      if (lease === undefined) return error("LeaseNotFound");
      this.leases.delete(r.leaseRevoke.id);
      for (const key of [...lease.keys].sort()) this.#set(key, undefined);
    }
    return { kind: "other", revision: this.#after };
  }

  #handOver({ set, after, revisionBump }: quoinpb.HandoverRequest, index: number): Expected {
    if (after < this.#handover.index) return error("HandoverChanged");
    this.#handover = { index, isClosed: set?.phase === quoinpb.HandoverPhase.CLOSED };
    if (revisionBump > 0) {
      this.compactRevision = this.revision + revisionBump;
      const head = this.#now(headKey);
      this.revision += head === undefined ? revisionBump : revisionBump - 1;
      const value = head && raiseV2Index(fromLatin1(head.value), revisionBump);
      if (value) this.#put(rpcpb.newPutRequest({ key: fromLatin1(headKey), value }));
    }
    return { kind: "other", revision: this.#after };
  }

  /** The revision that answers of this entry carry. */
  get #after(): number {
    return this.revision + (this.#open.length > 0 ? 1 : 0);
  }

  #now(key: string): KeyState | undefined {
    return this.#states.get(key)?.at(-1)?.state;
  }

  #set(key: string, now: KeyState | undefined): void {
    const before = this.#now(key);
    const old = this.#leaseOf.get(key);
    if (old !== undefined) this.leases.get(old)?.keys.delete(key);
    this.#leaseOf.delete(key);
    if (now !== undefined && now.lease !== 0n) {
      this.#leaseOf.set(key, now.lease);
      this.leases.get(now.lease)?.keys.add(key);
    }
    let states = this.#states.get(key);
    if (states === undefined) {
      states = [];
      this.#states.set(key, states);
    }
    states.push({ revision: this.revision + 1, state: now });
    this.#open.push({ key, now, before });
  }

  #putError(r: rpcpb.PutRequest): Expected | undefined {
    return r.lease !== 0n && !this.leases.has(r.lease) ? error("LeaseNotFound") : undefined;
  }

  get #lengths(): Lengths {
    return new Map(this.all(this.revision).map(({ key, value }) => [key, value.length]));
  }

  #quotaError(ops: readonly rpcpb.RequestOp[], isGuarded: boolean): Expected | undefined {
    const isRefused = this.#quotas.hasRules && this.#quotas.refuses(this.#lengths, ops, isGuarded);
    return isRefused ? error("NoSpace") : undefined;
  }

  #put(r: rpcpb.PutRequest): Expected {
    const key = toLatin1(r.key);
    const prev = this.#now(key);
    const mod = this.revision + 1;
    this.#set(key, {
      key,
      value: r.ignoreValue ? (prev?.value ?? "") : toLatin1(r.value),
      create: prev?.create ?? mod,
      mod,
      version: (prev?.version ?? 0) + 1,
      lease: r.lease,
    });
    return { kind: "put", revision: mod, prev: r.prevKv ? prev : undefined };
  }

  #inRange(key: Uint8Array, rangeEnd: Uint8Array): KeyState[] {
    const [start, end] = bounds(key, rangeEnd);
    return this.range(start, end, Number.MAX_SAFE_INTEGER);
  }

  #delete(r: rpcpb.DeleteRangeRequest): Expected {
    const prevs = this.#inRange(r.key, r.rangeEnd);
    for (const { key } of prevs) this.#set(key, undefined);
    const deleted = prevs.length;
    return { kind: "deleteRange", revision: this.#after, deleted, prevs: r.prevKv ? prevs : [] };
  }

  /** Supports only equality of value, create or mod revision. The workload uses no other compares. */
  #txn(r: rpcpb.TxnRequest): Expected {
    const succeeded = r.compare.every((c) => {
      const state = this.#now(toLatin1(c.key));
      if (c.value !== undefined) return state !== undefined && state.value === toLatin1(c.value);
      if (c.target === rpcpb.CompareTarget.CREATE) return (state?.create ?? 0) === c.createRevision;
      return (state?.mod ?? 0) === (c.modRevision ?? 0);
    });
    const ops = succeeded ? r.success : r.failure;
    for (const op of ops) {
      const refused = op.requestPut === undefined ? undefined : this.#putError(op.requestPut);
      if (refused !== undefined) return refused;
    }
    const overQuota = this.#quotaError(ops, r.compare.length > 0);
    if (overQuota !== undefined) return overQuota;
    const responses = ops.map((op): Expected => {
      if (op.requestPut !== undefined) return this.#put(op.requestPut);
      if (op.requestDeleteRange !== undefined) return this.#delete(op.requestDeleteRange);
      if (op.requestRange === undefined) throw new Error("an operation the model does not know");
      const { key, rangeEnd, sortTarget, limit } = op.requestRange;
      const kvs = this.#inRange(key, rangeEnd);
      if (sortTarget === rpcpb.SortTarget.CREATE) kvs.sort((a, b) => a.create - b.create);
      return { kind: "range", kvs: limit > 0 ? kvs.slice(0, limit) : kvs };
    });
    return { kind: "txn", revision: this.#after, succeeded, responses };
  }

  #compact(at: number): Expected {
    if (at <= this.compactRevision) return error("Compacted");
    if (at > this.revision) return error("FutureRev");
    this.compactRevision = at;
    return { kind: "other", revision: this.revision };
  }
}

const error = (code: string): Expected => ({ kind: "error", code });

/** A request's range as latin1 strings [start, end). */
export function bounds(key: Uint8Array, rangeEnd: Uint8Array): [string, string] {
  const start = toLatin1(key);
  return [start, rangeEnd.length === 0 ? `${start}\0` : toLatin1(rangeEnd)];
}
