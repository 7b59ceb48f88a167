/** The entry point of the multi-version store: reads, writes, compaction, hashes and restore. */
import { assert } from "../../lib/assert.ts";
import { type Revision, revision } from "../types.ts";
import { beginHash } from "./hash.ts";
import { CheckpointEncoder } from "./key-index/checkpoint.ts";
import { CompactionPass, removableRows } from "./key-index/compaction.ts";
import { firstRevision, History } from "./key-index/history.ts";
import { liveBytesOf } from "./key-index/revision-table.ts";
import { decodeKeyValue } from "./key-value.ts";
import { TurnBudget } from "./requests/in-turns.ts";
import { executeDelete, executePut } from "./requests/mutate.ts";
import { executeRange } from "./requests/range.ts";
import { rangeInTurns, visitsOfRange } from "./requests/range-in-turns.ts";
import { type KeyChange, Session } from "./requests/session.ts";
import { checkPlan, checkPutState, executePlan, planTxn } from "./requests/txn.ts";
import {
  deleteInTurns,
  deleteKeysInTurns,
  type LongOperation,
  txnInTurns,
  visitsOfDelete,
  visitsOfTxn,
} from "./requests/txn-in-turns.ts";
import { QuotaGuard } from "./tenants/guard.ts";
import type { QuotaRules } from "./tenants/rules.ts";
import { type SurveyOptions, survey, type TenantSurvey } from "./tenants/survey.ts";
import type * as api from "./types.ts";
import { WatchHub } from "./watch/hub.ts";

const nothingCompacted = -1;
/** The index takes the low byte of each character, so such a string would find another key. */
const beyondLatin1 = /[\u0100-\uffff]/;

/**
 * Starts empty. Every call is synchronous, and none is re-entrant. A "missing" or "error" result
 * means that nothing changed.
 */
export class KvStore {
  readonly #options: api.KvStoreOptions;
  #revision: Revision = firstRevision;
  #compactRevision = nothingCompacted;
  /** Everything up to here was physically compacted and reported. */
  #finishedCompactRevision = nothingCompacted;
  #pass: CompactionPass | undefined;
  readonly #pins = new Set<api.Pin>();
  #session: Session;
  #quotas: QuotaGuard | undefined;
  readonly #hub: WatchHub;
  readonly #bytesOfTurn: number;
  /** Totals since startup, for metrics. `putBytes` counts the encoded rows. */
  readonly counts = { puts: 0, putBytes: 0, deletes: 0, ranges: 0, txns: 0 };

  constructor(options: api.KvStoreOptions) {
    this.#options = options;
    this.#bytesOfTurn = options.bytesOfTurn ?? Number.POSITIVE_INFINITY;
    this.#session = this.#newSession(new History());
    this.#hub = new WatchHub(options.values, {
      tree: () => this.#session.tree,
      revision: () => this.#revision,
      compactRevision: () => this.#compactRevision,
      pin: (at) => this.#pin(at),
      onWork: () => options.onWatchWork?.(),
      bytesOfTurn: this.#bytesOfTurn,
      scanBytes: options.watchScanBytes ?? Number.POSITIVE_INFINITY,
      queueBytes: options.watchQueueBytes ?? 32 * 1024 * 1024,
    });
  }

  /** Main revision of the last write; 1 for an empty store. */
  get revision(): Revision {
    return this.#revision;
  }

  /** Revision of the last compaction, -1 before any; reads below it are refused. */
  get compactRevision(): number {
    return this.#compactRevision;
  }

  /** The number of keys at the current revision. */
  get keyCount(): number {
    return this.#session.tree.live;
  }

  /** See `KeyTree.liveRowBytes`. */
  get liveRowBytes(): number {
    return this.#session.tree.liveRowBytes;
  }

  /** Leaves out the empty key that marks a bump. The revision must be readable or pinned. */
  keyCountAt(revision: Revision): number {
    return this.#session.tree.count({ start: "\0", end: undefined }, revision);
  }

  /** The memory that the index uses. Released blocks do not count, because it reuses them. */
  get indexBytes(): number {
    const { table, pages } = this.#session.tree;
    return table.pool.usedBytes + pages.pool.usedBytes + pages.tails.pool.usedBytes;
  }

  get watches(): WatchHub {
    return this.#hub;
  }

  /** Undefined without a rule. */
  get quotas(): QuotaGuard | undefined {
    return this.#quotas;
  }

  /** From now on, puts and txns can fail with ErrNoSpace. Call it again after `restore`. */
  setQuotas(rules: QuotaRules, reserveStarts: ReadonlyMap<string, number>): void {
    const { tree } = this.#session;
    this.#quotas = rules.all.length > 0 ? new QuotaGuard(tree, rules, reserveStarts) : undefined;
  }

  /** It also sees the finished part of a long write. */
  surveyTenants(options: SurveyOptions): Generator<undefined, TenantSurvey, void> {
    return survey(this.#session.tree, options);
  }

  /** The bytes of a key and its value, or 0 if there is none. */
  liveBytes(key: Uint8Array): number {
    const record = this.#begin().live(key);
    return record === 0 ? 0 : this.#session.tree.table.bytes(record);
  }

  /** Reads a range in this turn. Errors: ErrCompacted, ErrFutureRev. */
  range(request: api.RangeRequest): api.Outcome<api.RangeResult> {
    const session = this.#begin();
    this.counts.ranges++;
    return this.#finish(session, executeRange(session, request, this.#compactRevision));
  }

  /** The encoded KeyValue of one key (latin1) at the head; undefined if there is none. Not in `counts`. */
  lookUp(key: string): Uint8Array | api.Missing | undefined {
    const session = this.#begin();
    const record = session.live(key);
    if (record === 0 || beyondLatin1.test(key)) return undefined;
    return session.value(record) ?? session.missing.answer();
  }

  /** Estimates the keys that a request visits. From about a thousand, run it in turns. */
  visits(request: api.LongRequest): number {
    const { tree } = this.#session;
    if (request.range !== undefined) return visitsOfRange(tree, request.range, this.#revision);
    if (request.deleteRange !== undefined) return visitsOfDelete(tree, request.deleteRange);
    return request.txn === undefined ? 0 : visitsOfTxn(tree, request.txn, this.#revision);
  }

  /**
   * Runs one call of `range`, `txn` or `deleteRange` within the bytes of a turn. Returns undefined
   * if it needs more. Nothing has changed then, and the request must run in turns.
   */
  ifSmall<T>(operation: () => T): T | undefined {
    const session = this.#session;
    const { ranges, txns } = this.counts;
    session.bytesMax = this.#bytesOfTurn;
    const outcome = operation();
    session.bytesMax = Number.POSITIVE_INFINITY;
    if (!session.missing.isCut) return outcome;
    Object.assign(this.counts, { ranges, txns });
    return undefined;
  }

  /**
   * Like `range`, but visits about `keysOfTurn` keys and `bytesOfTurn` bytes per turn. Reads at the
   * revision of the first turn. Abandon it if the store is reset.
   */
  *rangeInTurns(
    request: api.RangeRequest,
    keysOfTurn: number,
    gatherer?: api.Gatherer,
  ): api.InTurns<api.RangeResult | api.MvccError> {
    const read = (run: LongOperation) =>
      rangeInTurns(run.session, request, run.compactRevision, run.budget);
    const result = yield* this.#inTurns(keysOfTurn, true, read, gatherer);
    // Only now, because a read that is abandoned may run again.
    this.counts.ranges++;
    return result;
  }

  /** Like `rangeInTurns`, for a read-only txn. */
  *readInTurns(
    request: api.TxnRequest,
    keysOfTurn: number,
    gatherer?: api.Gatherer,
  ): api.InTurns<api.TxnResult | api.MvccError> {
    const read = (run: LongOperation) => txnInTurns(run, request);
    const result = yield* this.#inTurns(keysOfTurn, false, read, gatherer);
    this.counts.txns++;
    return result;
  }

  /**
   * Like `txn`, `deleteRange` or `deleteKeys`, in turns. The write takes effect atomically in its
   * last turn. Until then readers see the previous state, and no other write may run. It cannot be
   * abandoned.
   */
  *writeInTurns(
    request: api.LongWrite,
    keysOfTurn: number,
    options?: api.TxnOptions,
  ): api.InTurns<api.OpResult | api.MvccError> {
    const { txn, deleteRange, keys } = request;
    if (txn !== undefined) this.counts.txns++;
    this.#hub.beginWrite();
    const begun = this.#revision;
    let hasWritten = false;
    const result = yield* this.#inTurns<api.OpResult | api.MvccError>(
      keysOfTurn,
      options?.skipRanges === true,
      function* (run) {
        let result: api.OpResult | api.MvccError;
        if (txn !== undefined) result = yield* txnInTurns(run, txn);
        else if (deleteRange !== undefined) result = yield* deleteInTurns(run, deleteRange);
        else result = yield* deleteKeysInTurns(run, keys ?? []);
        run.handOn();
        hasWritten = run.session.hasWritten;
        return result;
      },
    );
    assert(result.kind !== "error" || !hasWritten, "a checked txn failed after it had written");
    assert(this.#revision === begun, "another operation has written meanwhile");
    if (hasWritten) this.#revision = (begun + 1) as Revision;
    this.#hub.endWrite(hasWritten ? this.#revision : undefined);
    return result;
  }

  /** Runs in a separate session at the current revision, pinned against physical compaction. */
  *#inTurns<T>(
    keysOfTurn: number,
    skipRanges: boolean,
    run: (run: LongOperation) => api.InTurns<T>,
    gatherer?: api.Gatherer,
  ): api.InTurns<T> {
    const { values, leases } = this.#options;
    const session = new Session(this.#session.tree, values, leases);
    session.begin(this.#revision);
    const compactRevision = this.#compactRevision;
    const pin = this.#pin(Math.max(compactRevision, firstRevision) as Revision);
    const budget = new TurnBudget(session, keysOfTurn, this.#bytesOfTurn, gatherer);
    const handOn = (): void => {
      for (const { key } of this.#count(session.handOn())) this.#hub.touch(key);
    };
    try {
      return yield* run({
        session,
        compactRevision,
        budget,
        skipRanges,
        handOn,
        quotas: this.#quotas,
      });
    } finally {
      pin.release();
    }
  }

  /** Errors: ErrLeaseNotFound, ErrKeyNotFound (ignoreValue/ignoreLease without a key). */
  put(request: api.PutRequest, options?: api.TxnOptions): api.Outcome<api.PutResult> {
    const session = this.#begin();
    const code = checkPutState(session, request) ?? this.#quotas?.checkPut(request);
    if (code !== undefined) return { kind: "error", code };
    return this.#finish(session, executePut(session, request, options?.skipRanges === true));
  }

  deleteRange(
    request: api.DeleteRangeRequest,
    options?: api.TxnOptions,
  ): api.Outcome<api.DeleteResult> {
    const session = this.#begin();
    return this.#finish(session, executeDelete(session, request, options?.skipRanges === true));
  }

  /** Read-only or writing. Errors: those of its operations, found before anything is written. */
  txn(request: api.TxnRequest, options?: api.TxnOptions): api.Outcome<api.TxnResult> {
    this.counts.txns++;
    const session = this.#begin();
    const plan = planTxn(session, request);
    if (!session.missing.none) return session.missing.answer();
    const code =
      checkPlan(session, plan, this.#compactRevision) ?? this.#quotas?.checkTxn(request, plan);
    if (code !== undefined) return { kind: "error", code };
    const skipRanges = options?.skipRanges === true;
    const result = executePlan(session, plan, this.#compactRevision, skipRanges, true);
    assert(
      result.kind !== "error" || session.changes.length === 0,
      "a checked txn failed after it had written",
    );
    return this.#finish(session, result);
  }

  /** Deletes these keys (latin1) in one revision, in the given order: a lease revoke. */
  deleteKeys(keys: readonly string[]): api.DeleteResult {
    const session = this.#begin();
    let deleted = 0;
    for (const key of keys) if (session.delete(key)) deleted++;
    const revision = session.revision;
    this.#commit(session);
    return { kind: "deleteRange", deleted, prevKvs: [], revision };
  }

  /** Takes effect on reads at once. Errors: ErrCompacted (not above the last), ErrFutureRev. */
  compact(at: number): api.CompactResult | api.MvccError {
    if (at <= this.#compactRevision) return { kind: "error", code: "ErrCompacted" };
    if (at > this.#revision) return { kind: "error", code: "ErrFutureRev" };
    const previous = this.#compactRevision;
    this.#hub.beforeCompaction(at);
    this.#compactRevision = revision(at);
    return { kind: "compact", revision: this.#revision, previous };
  }

  /**
   * Skips to the revision `to`, which gets these encoded rows, and compacts there. No watcher may be
   * open, because a synced one would not notice.
   */
  bump(to: Revision, rows: readonly Uint8Array[]): api.CompactResult {
    assert(to > this.#revision, "a bump must raise the revision");
    const { tree } = this.#session;
    for (const [sub, row] of rows.entries()) {
      const { key, value, createRevision, version } = decodeKeyValue(row);
      tree.locate(key);
      tree.push(to, sub, false, createRevision, version, liveBytesOf(key, value));
      this.#options.values.put(to, sub, false, row);
    }
    this.#revision = to;
    return this.compact(to) as api.CompactResult;
  }

  /** Advances physical compaction by about `budget` keys, and returns the rows to delete. */
  compactStep(budget: number): api.CompactStep {
    if (this.#pass === undefined) {
      const target = this.#compactTarget();
      if (target <= this.#finishedCompactRevision) {
        return { rows: [], finished: undefined, idle: true };
      }
      this.#pass = new CompactionPass(this.#session.tree, target as Revision);
    }
    const pass = this.#pass;
    const rows = pass.step(budget);
    if (!pass.done) return { rows, finished: undefined, idle: false };
    this.#pass = undefined;
    this.#finishedCompactRevision = pass.target;
    return { rows, finished: pass.target, idle: false };
  }

  /** The rows that a running compaction has taken out of the index, and not returned yet. */
  detachedRows(budget: number): Iterable<api.CompactedRow[]> {
    return this.#pass?.detachedRows(budget) ?? [];
  }

  /**
   * In slices, the rows that a compaction at `to` would remove, and one at `from` would not. Call it
   * only while no compaction is unfinished. Abandon it if the store is reset.
   */
  *removable(from: number, to: number, budget: number): Generator<api.CompactedRow[], void, void> {
    const pin = this.#pin(Math.max(this.#compactRevision, firstRevision) as Revision);
    try {
      yield* removableRows(this.#session.tree, from, to, budget);
    } finally {
      pin.release();
    }
  }

  /** Starts encoding the index at the current revision. Undefined while a compaction is unfinished. */
  beginCheckpoint(): CheckpointEncoder | undefined {
    const compactRevision = this.#compactRevision;
    if (Math.max(this.#finishedCompactRevision, 0) < compactRevision) return undefined;
    const { tree } = this.#session;
    const { leases } = this.#options;
    const pin = this.#pin(Math.max(compactRevision, firstRevision) as Revision);
    return new CheckpointEncoder({ tree, leases, revision: this.#revision, compactRevision, pin });
  }

  /** Pins a revision (default: current) against physical compaction. */
  pin(at: Revision = this.#revision): api.Pin {
    assert(at >= this.#compactRevision, "pin of a compacted revision");
    return this.#pin(at);
  }

  #pin(at: Revision): api.Pin {
    const pin: api.Pin = { revision: at, release: () => void this.#pins.delete(pin) };
    this.#pins.add(pin);
    return pin;
  }

  /**
   * Begins HashKV at revision `at` (0 = current). Errors: ErrCompacted, ErrFutureRev. To hash a
   * backend view, pass the view's `compactRevision`, and take a pin before opening the view.
   */
  hashKv(at: number, compactRevision = this.#compactRevision): api.HashJob | api.MvccError {
    if (at > 0 && at < compactRevision) return { kind: "error", code: "ErrCompacted" };
    if (at > this.#revision) return { kind: "error", code: "ErrFutureRev" };
    return this.#hash(at <= 0 ? this.#revision : revision(at), compactRevision, false);
  }

  /**
   * Begins the per-compaction hash that etcd compares between members. Call it before the next
   * `compactStep`, with the compaction's CompactResult.previous and revision. Undefined if the
   * previous compaction is not finished.
   */
  hashCompaction(previous: number, at = this.#compactRevision): api.HashJob | undefined {
    const busy = this.#pass !== undefined || this.#finishedCompactRevision !== previous;
    return busy || at <= previous ? undefined : this.#hash(at as Revision, previous, true);
  }

  /** Stops physical compaction at the scheduled revision `at`, even if later ones are scheduled. */
  holdCompaction(at: number): api.Pin {
    assert(at <= this.#compactRevision, "holdCompaction() above the compact revision");
    return this.#pin(revision(at));
  }

  #hash(at: Revision, compactRevision: number, compaction: boolean): api.HashJob {
    return beginHash({
      revision: at,
      compactRevision,
      compaction,
      currentRevision: this.#revision,
      tree: this.#session.tree,
      crc32c: this.#options.crc32c,
      pin: this.#pin(Math.max(compactRevision, firstRevision) as Revision),
    });
  }

  /** Clears the store before `restore`. Watchers stay, but are unsynced and paused until then. */
  reset(): void {
    this.#hub.beforeReset();
    this.#session = this.#newSession(new History());
    this.#revision = firstRevision;
    this.#compactRevision = nothingCompacted;
    this.#finishedCompactRevision = nothingCompacted;
    this.#pass = undefined;
    this.#quotas = undefined;
    this.#pins.clear();
  }

  /**
   * Takes ownership of `history`, sets the revisions from `meta`, and attaches keys to the leases
   * that exist. Do not add to `history` afterwards.
   */
  restore(history: History, meta: api.RestoreMeta): void {
    this.#session = this.#newSession(history);
    const lowest = meta.isCompactedAtZero ? 0 : nothingCompacted;
    const orNone = (at: number): number => (at > 0 ? at : lowest);
    const finished = orNone(meta.finishedCompactRevision);
    const scheduled = orNone(meta.scheduledCompactRevision);
    this.#finishedCompactRevision = finished;
    this.#compactRevision = Math.max(finished, scheduled);
    const floor = Math.max(this.#compactRevision, meta.currentRevision);
    this.#revision = revision(Math.max(history.revision, floor));
    for (const [key, lease] of history.leases) {
      if (this.#options.leases.has(lease)) this.#options.leases.attach(lease, key);
    }
    this.#hub.restored();
  }

  /**
   * Does the part of `restore` that attaches keys to leases, `keysOfTurn` keys per step. Run it to
   * its end before `restore`.
   */
  *attachInTurns({ leases }: History, keysOfTurn: number): Generator<undefined, void, void> {
    let count = 0;
    for (const [key, lease] of leases) {
      if (this.#options.leases.has(lease)) this.#options.leases.attach(lease, key);
      if (++count % keysOfTurn === 0) yield;
    }
    leases.clear();
  }

  #newSession({ tree }: History): Session {
    const { values, leases } = this.#options;
    return new Session(tree, values, leases);
  }

  #begin(): Session {
    this.#session.begin(this.#revision);
    return this.#session;
  }

  /** Commits the operation, or rolls it back if it failed or lacks values. */
  #finish<T extends api.OpResult>(session: Session, result: T | api.MvccError): api.Outcome<T> {
    if (result.kind !== "error" && session.missing.none) {
      this.#commit(session);
      return result;
    }
    session.rollback();
    return result.kind === "error" ? result : session.missing.answer();
  }

  #commit(session: Session): void {
    if (session.changes.length === 0) return;
    const changes = this.#count(session.handOn());
    this.#revision = (this.#revision + 1) as Revision;
    this.#hub.notify(this.#revision, changes);
  }

  #count(changes: readonly KeyChange[]): readonly KeyChange[] {
    for (const c of changes) {
      if (c.tombstone) this.counts.deletes++;
      else {
        this.counts.puts++;
        this.counts.putBytes += c.bytes.length;
      }
    }
    return changes;
  }

  #compactTarget(): number {
    let target = this.#compactRevision;
    for (const pin of this.#pins) target = Math.min(target, pin.revision);
    return target;
  }
}
