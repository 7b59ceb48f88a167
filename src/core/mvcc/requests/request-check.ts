/**
 * Validates requests before they are proposed: empty keys, contradictory fields, operation limits
 * and overlapping writes (etcd's server/etcdserver/api/v3rpc/key.go). The API layer calls these
 * checks. The store does not repeat them for entries from the log.
 */

import { toLatin1 } from "../../../lib/bytes/bytes.ts";
import { TextSet } from "../../../lib/collections/text-map.ts";
import type { KeyRange } from "../key-index/key-tree.ts";
import type {
  DeleteRangeRequest,
  MvccErrorCode,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from "../types.ts";
import { SortOrder, SortTarget } from "../types.ts";

/** Undefined if the request is valid. */
type CheckResult = MvccErrorCode | undefined;

export function checkRange(request: RangeRequest): CheckResult {
  if (request.key.length === 0) return "ErrEmptyKey";
  if (!within(request.sortOrder, SortOrder.Descend)) return "ErrInvalidSortOption";
  if (!within(request.sortTarget, SortTarget.Value)) return "ErrInvalidSortOption";
  return undefined;
}

export function checkPut(request: PutRequest): CheckResult {
  if (request.key.length === 0) return "ErrEmptyKey";
  if (request.ignoreValue && request.value.length > 0) return "ErrValueProvided";
  if (request.ignoreLease && request.lease !== 0n) return "ErrLeaseProvided";
  return undefined;
}

export function checkDeleteRange(request: DeleteRangeRequest): CheckResult {
  return request.key.length === 0 ? "ErrEmptyKey" : undefined;
}

/**
 * Checks a txn with all that is nested in it. Each level may have `maxTxnOps` minus what the levels
 * above it used. A key may be written once, except in branches that exclude each other.
 */
export function checkTxn(request: TxnRequest, maxTxnOps: number): CheckResult {
  const turns = checkTxnInTurns(request, maxTxnOps);
  for (;;) {
    const { done, value } = turns.next();
    if (done) return value;
  }
}

/** Like `checkTxn`. A txn with more than about `keysOfTurn` operations takes several turns. */
export function* checkTxnInTurns(
  request: TxnRequest,
  maxTxnOps: number,
  keysOfTurn = Number.POSITIVE_INFINITY,
): Generator<undefined, CheckResult, void> {
  const pace = new Pace(keysOfTurn);
  const failed = checkOperations(request, maxTxnOps, pace);
  if (failed !== undefined) return failed;
  for (const ops of [request.success, request.failure]) {
    const canCollide = ops.length > 1 || ops[0]?.requestTxn !== undefined;
    if (canCollide && (yield* collectWrites(ops, pace)) === undefined) return "ErrDuplicateKey";
  }
  return undefined;
}

class Pace {
  readonly #keysOfTurn: number;
  #keys = 0;

  constructor(keysOfTurn: number) {
    this.#keysOfTurn = keysOfTurn;
  }

  add(keys: number): void {
    this.#keys += keys;
  }

  /** Counts keys. Returns true if the turn is used up: the caller must yield. */
  take(keys: number): boolean {
    this.#keys += keys;
    if (this.#keys <= this.#keysOfTurn) return false;
    this.#keys = 0;
    return true;
  }
}

/** True if both branches contain only ranges. Such a txn needs no proposal. */
export const isTxnReadonly = (request: TxnRequest): boolean =>
  request.success.every(isRange) && request.failure.every(isRange);

/** True when the txn may be answered from local data. */
export const isTxnSerializable = (request: TxnRequest): boolean =>
  request.success.every(isSerializableRange) && request.failure.every(isSerializableRange);

const isRange = (op: RequestOp): boolean => op.requestRange !== undefined;
const isSerializableRange = (op: RequestOp): boolean => op.requestRange?.serializable === true;

const within = (value: number, last: number): boolean =>
  Number.isInteger(value) && value >= 0 && value <= last;

function checkOperations(request: TxnRequest, budget: number, pace: Pace): CheckResult {
  const used = Math.max(request.compare.length, request.success.length, request.failure.length);
  if (used > budget) return "ErrTooManyOps";
  pace.add(used);
  if (request.compare.some((c) => c.key.length === 0)) return "ErrEmptyKey";
  for (const ops of [request.success, request.failure]) {
    for (const op of ops) {
      const failed = checkOperation(op, budget - used, pace);
      if (failed !== undefined) return failed;
    }
  }
  return undefined;
}

function checkOperation(op: RequestOp, budget: number, pace: Pace): CheckResult {
  if (op.requestRange !== undefined) return checkRange(op.requestRange);
  if (op.requestPut !== undefined) return checkPut(op.requestPut);
  if (op.requestDeleteRange !== undefined) return checkDeleteRange(op.requestDeleteRange);
  if (op.requestTxn !== undefined) return checkOperations(op.requestTxn, budget, pace);
  return "ErrKeyNotFound";
}

interface Writes {
  readonly puts: TextSet;
  readonly deletes: DeleteSet;
}

/**
 * The keys that a list of operations may put and delete; undefined if two of them collide. The
 * order matters in corner cases and is etcd's: this level's deletes, then each nested txn against
 * what is known so far, then this level's puts.
 */
function* collectWrites(
  ops: readonly RequestOp[],
  pace: Pace,
): Generator<undefined, Writes | undefined, void> {
  if (pace.take(ops.length)) yield;
  const deletes = new DeleteSet();
  for (const { requestDeleteRange } of ops) {
    if (requestDeleteRange !== undefined) deletes.add(deletedRange(requestDeleteRange));
  }
  const puts = new TextSet();
  for (const { requestTxn } of ops) {
    if (requestTxn === undefined) continue;
    const success = yield* collectWrites(requestTxn.success, pace);
    const failure = success && (yield* collectWrites(requestTxn.failure, pace));
    if (success === undefined || failure === undefined) return undefined;
    for (const key of success.puts) {
      if (puts.has(key) || deletes.covers(key)) return undefined;
      puts.add(key);
      if (pace.take(1)) yield;
    }
    for (const key of failure.puts) {
      const elsewhere = puts.has(key) && !success.puts.has(key);
      if (elsewhere || deletes.covers(key)) return undefined;
      puts.add(key);
      if (pace.take(1)) yield;
    }
    deletes.addAll(success.deletes);
    deletes.addAll(failure.deletes);
  }
  for (const { requestPut } of ops) {
    if (requestPut === undefined) continue;
    const key = toLatin1(requestPut.key);
    if (puts.has(key) || deletes.covers(key)) return undefined;
    puts.add(key);
  }
  return { puts, deletes };
}

/**
 * Like etcd, takes the range end literally. An end of "\0" deletes all keys from `key` on, but in
 * this check it gives an empty interval.
 */
function deletedRange(request: DeleteRangeRequest): KeyRange {
  const start = toLatin1(request.key);
  return { start, end: request.rangeEnd.length === 0 ? `${start}\0` : toLatin1(request.rangeEnd) };
}

/** A union of ranges, sorted and merged on demand. */
class DeleteSet {
  #ranges: KeyRange[] = [];
  #sorted = true;

  add(range: KeyRange): void {
    if (range.end! <= range.start) return;
    this.#ranges.push(range);
    this.#sorted = false;
  }

  addAll(other: DeleteSet): void {
    for (const range of other.#ranges) this.add(range);
  }

  covers(key: string): boolean {
    if (this.#ranges.length === 0) return false;
    if (!this.#sorted) this.#sort();
    let low = 0;
    let high = this.#ranges.length;
    while (low < high) {
      const mid = (low + high) >>> 1;
      if (this.#ranges[mid]!.start <= key) low = mid + 1;
      else high = mid;
    }
    return low > 0 && key < this.#ranges[low - 1]!.end!;
  }

  #sort(): void {
    this.#ranges.sort((a, b) => (a.start < b.start ? -1 : a.start > b.start ? 1 : 0));
    const merged: KeyRange[] = [];
    for (const range of this.#ranges) {
      const last = merged.at(-1);
      if (last !== undefined && range.start <= last.end!) {
        // biome-ignore lint/complexity/useMathMinMax: the operands are strings
        const end = range.end! > last.end! ? range.end : last.end;
        merged[merged.length - 1] = { start: last.start, end };
      } else {
        merged.push(range);
      }
    }
    this.#ranges = merged;
    this.#sorted = true;
  }
}
