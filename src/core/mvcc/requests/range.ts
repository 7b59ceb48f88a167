/**
 * Executes a Range request (etcd's server/etcdserver/txn/range.go). Count, limit, filters and order
 * come from the index. Values are read only for returned keys, unless the request sorts by value.
 */
import { compareBytes } from "../../../lib/bytes/bytes.ts";
import { noLease } from "../../types.ts";
import type { KeyRange, VisitedKey } from "../key-index/key-tree.ts";
import { keyRangeOf } from "../key-index/key-tree.ts";
import type { RecordId, RevisionTable } from "../key-index/revision-table.ts";
import { decodeKeyValue, encodeKeyValue } from "../key-value.ts";
import {
  type MvccError,
  type RangeRequest,
  type RangeResult,
  SortOrder,
  SortTarget,
} from "../types.ts";
import type { TurnBudget } from "./in-turns.ts";
import type { Session } from "./session.ts";

interface FoundKey {
  /** Empty unless the request is `keysOnly`. Other rows are values, which include their key. */
  readonly key: Uint8Array;
  readonly record: RecordId;
}

/** A key with its numeric sort key. `rank` is its position when sorting by key, and 0 by value. */
export interface RankedKey extends FoundKey {
  readonly rank: number;
}

/** A slice of a range, in key order; `next` is where the rest begins, undefined at the end. */
interface RankedSlice {
  readonly keys: readonly RankedKey[];
  readonly visited: number;
  readonly next: string | undefined;
}

const noBytes = new Uint8Array(0);

/**
 * Whether the limit applies before sorting. With order NONE it does for every target: etcd takes
 * the first page by key, and then sorts that page ascending.
 */
export const isDefaultOrder = (r: RangeRequest): boolean =>
  r.sortOrder === SortOrder.None ||
  (r.sortTarget === SortTarget.Key && r.sortOrder === SortOrder.Ascend);

export const needsSort = (r: RangeRequest): boolean =>
  r.sortTarget !== SortTarget.Key || r.sortOrder === SortOrder.Descend;

export const hasRevisionFilters = (r: RangeRequest): boolean =>
  r.minModRevision !== 0 ||
  r.maxModRevision !== 0 ||
  r.minCreateRevision !== 0 ||
  r.maxCreateRevision !== 0;

/**
 * `compactRevision` is the lowest readable revision. If `session.missing` lists rows afterwards,
 * the result must be discarded.
 */
export function executeRange(
  session: Session,
  request: RangeRequest,
  compactRevision: number,
): RangeResult | MvccError {
  const { revision } = session;
  const at = readRevision(session, request, compactRevision);
  if (typeof at !== "number") return at;
  if (request.countOnly) {
    const count = session.tree.count(rangeOf(request), at);
    return { kind: "range", kvs: [], count, more: false, revision };
  }
  const limit = Math.max(0, request.limit);
  if (isPlain(request)) return plainRange(session, request, at, limit);
  const earlyLimit = isDefaultOrder(request) && !hasRevisionFilters(request) ? limit : 0;
  const single = request.rangeEnd.length === 0;
  let found = single
    ? findKey(session, request.key, at)
    : findRange(session, request, at, earlyLimit === 0 ? Number.POSITIVE_INFINITY : earlyLimit + 1);
  const partial = earlyLimit !== 0 && found.length > earlyLimit;
  const count = partial ? session.tree.count(rangeOf(request), at) : found.length;
  const { table } = session.tree;
  if (hasRevisionFilters(request)) found = found.filter((f) => passes(f.record, request, table));
  if (needsSort(request)) found = sort(session, found, request);
  const more = limit > 0 && found.length > limit;
  if (more) found.length = limit;
  return { kind: "range", kvs: rowsOf(session, found, request), count, more, revision };
}

const rangeOf = (r: RangeRequest): KeyRange => keyRangeOf(r.key, r.rangeEnd);

/** The main revision that a request reads at. */
export function readRevision(
  session: Session,
  request: RangeRequest,
  compactRevision: number,
): number | MvccError {
  if (request.revision > session.revision) return { kind: "error", code: "ErrFutureRev" };
  const at = request.revision <= 0 ? session.revision : request.revision;
  return at < compactRevision ? { kind: "error", code: "ErrCompacted" } : at;
}

/**
 * Finds the keys that are live at revision `at` and pass the request's filters, using only the
 * index. Visits what fits into `budget`. Ignores the request's revision, limit and order.
 * `before` is the number of keys that earlier slices found.
 */
export function rankKeys(
  session: Session,
  request: RangeRequest,
  at: number,
  range: KeyRange,
  budget: TurnBudget,
  before: number,
): RankedSlice {
  const { tree } = session;
  const { table } = tree;
  const isFiltered = hasRevisionFilters(request);
  const keys: RankedKey[] = [];
  let visited = 0;
  let next: string | undefined;
  tree.visitLive(range, at, (head, key) => {
    if (budget.ends(visited)) {
      next = key.text();
      return false;
    }
    visited++;
    const record = table.liveAt(head, at);
    if (record === 0) return true;
    if (isFiltered && !passes(record, request, table)) return true;
    const rank =
      request.sortTarget === SortTarget.Key
        ? before + keys.length
        : rankOf(record, request.sortTarget, table);
    keys.push({ key: request.keysOnly ? copyKey(session, key) : noBytes, record, rank });
    return true;
  });
  return { keys, visited, next };
}

function copyKey(session: Session, key: VisitedKey): Uint8Array {
  const copy = key.bytes();
  session.bytes += copy.length;
  return copy;
}

/** The rows as the request wants them, with their values or without. */
const rowsOf = (
  session: Session,
  found: readonly FoundKey[],
  request: RangeRequest,
): readonly Uint8Array[] =>
  request.keysOnly ? withoutValues(session, found, request) : valuesOf(session, found);

/** Whether the request is a range in key order without filters. */
const isPlain = (r: RangeRequest): boolean =>
  r.rangeEnd.length > 0 && !needsSort(r) && !hasRevisionFilters(r);

/** The fast path for plain ranges. Allocates no intermediate object per row. */
function plainRange(session: Session, r: RangeRequest, at: number, limit: number): RangeResult {
  const range = rangeOf(r);
  const { tree } = session;
  const { table } = tree;
  const kvs: Uint8Array[] = [];
  let found = 0;
  let more = false;
  tree.visitLive(range, at, (head, key) => {
    const record = table.liveAt(head, at);
    if (record === 0) return true;
    if (limit > 0 && found === limit) {
      more = true;
      return false;
    }
    if (session.maybeCut()) return false;
    found++;
    const bytes = r.keysOnly ? bareRow(session, key.borrow(), record) : session.value(record);
    if (bytes !== undefined) kvs.push(bytes);
    return true;
  });
  const count = more ? tree.count(range, at) : found;
  return { kind: "range", kvs, count, more, revision: session.revision };
}

function findKey(session: Session, key: Uint8Array, at: number): FoundKey[] {
  const { tree } = session;
  const record = tree.table.liveAt(tree.locate(key), at);
  return record !== 0 ? [{ key, record }] : [];
}

function findRange(session: Session, r: RangeRequest, at: number, most: number): FoundKey[] {
  const { table } = session.tree;
  const found: FoundKey[] = [];
  session.tree.visitLive(rangeOf(r), at, (head, key) => {
    const record = table.liveAt(head, at);
    if (record === 0) return true;
    if (session.maybeCut()) return false;
    found.push({ key: r.keysOnly ? copyKey(session, key) : noBytes, record });
    return found.length < most;
  });
  return found;
}

function passes(record: RecordId, r: RangeRequest, table: RevisionTable): boolean {
  const mod = table.main(record);
  const create = table.create(record);
  return (
    (r.maxModRevision === 0 || mod <= r.maxModRevision) &&
    (r.minModRevision === 0 || mod >= r.minModRevision) &&
    (r.maxCreateRevision === 0 || create <= r.maxCreateRevision) &&
    (r.minCreateRevision === 0 || create >= r.minCreateRevision)
  );
}

/** Stable in both directions: equal elements stay in key order, as etcd's do in short lists. */
function sort(session: Session, found: FoundKey[], r: RangeRequest): FoundKey[] {
  const sign = r.sortOrder === SortOrder.Descend ? -1 : 1;
  if (r.sortTarget === SortTarget.Key) return found.reverse();
  if (r.sortTarget === SortTarget.Value) return sortByValue(session, found, sign);
  const { table } = session.tree;
  const rank = (f: FoundKey): number => rankOf(f.record, r.sortTarget, table);
  return found.sort((a, b) => sign * (rank(a) - rank(b)));
}

/** The row's numeric sort key, or 0 if the target is not numeric. */
function rankOf(
  record: RecordId,
  target: RangeRequest["sortTarget"],
  table: RevisionTable,
): number {
  if (target === SortTarget.Mod) return table.main(record);
  if (target === SortTarget.Create) return table.create(record);
  return target === SortTarget.Version ? table.version(record) : 0;
}

function sortByValue(session: Session, found: FoundKey[], sign: number): FoundKey[] {
  const valued = found.map((f) => {
    const bytes = session.value(f.record);
    return { found: f, value: bytes === undefined ? noBytes : decodeKeyValue(bytes).value };
  });
  valued.sort((a, b) => sign * compareBytes(a.value, b.value));
  return valued.map((v) => v.found);
}

function valuesOf(session: Session, found: readonly FoundKey[]): Uint8Array[] {
  const kvs: Uint8Array[] = [];
  for (const { record } of found) {
    const bytes = session.value(record);
    if (bytes !== undefined) kvs.push(bytes);
  }
  return kvs;
}

/**
 * keys_only. etcd answers it from its index, without the lease, unless the order is by value: then
 * only the value is emptied.
 */
function withoutValues(
  session: Session,
  found: readonly FoundKey[],
  r: RangeRequest,
): readonly Uint8Array[] {
  if (r.sortTarget === SortTarget.Value) {
    return valuesOf(session, found).map(withoutValue);
  }
  return found.map(({ key, record }) => bareRow(session, key, record));
}

/** A KeyValue from the index alone, without value and lease. */
export function bareRow(session: Session, key: Uint8Array, record: RecordId): Uint8Array {
  const { table } = session.tree;
  session.bytes += key.length;
  const create = table.create(record);
  const main = table.main(record);
  return encodeKeyValue(key, create, main, table.version(record), noBytes, noLease);
}

/** Strips a value that was read only for sorting. */
export function withoutValue(encoded: Uint8Array): Uint8Array {
  const { key, createRevision, modRevision, version, lease } = decodeKeyValue(encoded);
  return encodeKeyValue(key, createRevision, modRevision, version, noBytes, lease);
}
