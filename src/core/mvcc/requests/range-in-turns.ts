/** Runs a long range over several event-loop turns, with the same result as `executeRange`. */
import { compareBytes, emptyBytes } from "../../../lib/bytes/bytes.ts";
import { SortedRuns } from "../../../lib/collections/sorted-runs.ts";
import type { KeyRange, KeyTree } from "../key-index/key-tree.ts";
import { keyRangeOf } from "../key-index/key-tree.ts";
import { decodeKeyValue } from "../key-value.ts";
import {
  type InTurns,
  type MvccError,
  type RangeRequest,
  type RangeResult,
  SortOrder,
  SortTarget,
} from "../types.ts";
import { settled, type TurnBudget } from "./in-turns.ts";
import {
  bareRow,
  executeRange,
  hasRevisionFilters,
  isDefaultOrder,
  needsSort,
  type RankedKey,
  rankKeys,
  readRevision,
  withoutValue,
} from "./range.ts";
import type { Session } from "./session.ts";

/** The row and its value are set only when sorting by value. */
interface Ranked extends RankedKey {
  readonly encoded?: Uint8Array;
  readonly value?: Uint8Array;
}

/** The part of the result that is expensive to build. */
type Rows = Pick<RangeResult, "kvs" | "more">;

/** Counting this many changed keys costs as much as reading one. */
const countsOfKey = 32;
/** The estimate of a count stops here, well above what one turn takes. */
const countsEstimatedMax = 1 << 16;
/** Moving this many rows in a merge costs as much as reading one. */
const movesOfKey = 10;

/** About how many keys a range visits. `revision` is the current one. */
export function visitsOfRange(tree: KeyTree, r: RangeRequest, revision: number): number {
  if (r.rangeEnd.length === 0) return 1;
  const range = keyRangeOf(r.key, r.rangeEnd);
  if (!r.countOnly && limitBefore(r) === 0) return tree.most(range);
  const changed = tree.changed(range, r.revision > 0 ? r.revision : revision, countsEstimatedMax);
  const rows = r.countOnly ? 1 : Math.min(tree.most(range), r.limit);
  return rows + Math.floor(changed.keys / countsOfKey);
}

/** The limit if it applies before sorting, otherwise 0. */
const limitBefore = (r: RangeRequest): number =>
  isDefaultOrder(r) && !hasRevisionFilters(r) ? Math.max(0, r.limit) : 0;

export function* rangeInTurns(
  session: Session,
  request: RangeRequest,
  compactRevision: number,
  budget: TurnBudget,
): InTurns<RangeResult | MvccError> {
  if (request.rangeEnd.length === 0) {
    const result = yield* settled(session, () => executeRange(session, request, compactRevision));
    yield* budget.spend(1);
    return result;
  }
  const at = readRevision(session, request, compactRevision);
  if (typeof at !== "number") return at;
  const isByKey = !needsSort(request) && !hasRevisionFilters(request);
  const rows = request.countOnly
    ? { kvs: [], more: false }
    : yield* (isByKey ? byKey : sorted)(session, request, at, budget);
  const isWhole = isByKey && !rows.more && !request.countOnly;
  const count = isWhole ? rows.kvs.length : yield* counted(session.tree, request, at, budget);
  return { kind: "range", ...rows, count, revision: session.revision };
}

/** Only the parts of the range that changed after `at` cost anything. */
function* counted(
  tree: KeyTree,
  request: RangeRequest,
  at: number,
  budget: TurnBudget,
): InTurns<number> {
  let { start, end } = keyRangeOf(request.key, request.rangeEnd);
  let count = 0;
  for (;;) {
    const { keys, next } = tree.changed({ start, end }, at, budget.left * countsOfKey);
    count += tree.count({ start, end: next ?? end }, at);
    yield* budget.spend(1 + Math.floor(keys / countsOfKey));
    if (next === undefined) return count;
    start = next;
  }
}

function* byKey(
  session: Session,
  request: RangeRequest,
  at: number,
  budget: TurnBudget,
): InTurns<Rows> {
  const wanted = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY;
  const kvs: Uint8Array[] = [];
  let range = keyRangeOf(request.key, request.rangeEnd);
  for (;;) {
    const left = wanted - kvs.length;
    const slice = yield* settled(session, () =>
      sliceByKey(session, request, range, at, left, budget),
    );
    for (const encoded of slice.kvs) {
      kvs.push(encoded);
      budget.keep(encoded);
    }
    yield* budget.spend(Math.max(1, slice.visited));
    if (slice.next === undefined || slice.more) return { kvs, more: slice.more };
    range = { start: slice.next, end: range.end };
  }
}

/** Visits what fits into `budget`. `more` is true if a key follows the `wanted` ones. */
function sliceByKey(
  session: Session,
  request: RangeRequest,
  range: KeyRange,
  at: number,
  wanted: number,
  budget: TurnBudget,
): Rows & { readonly visited: number; readonly next: string | undefined } {
  const { tree } = session;
  const { table } = tree;
  const kvs: Uint8Array[] = [];
  let found = 0;
  let visited = 0;
  let more = false;
  let next: string | undefined;
  tree.visitLive(range, at, (head, key) => {
    if (budget.ends(visited)) {
      next = key.text();
      return false;
    }
    visited++;
    const record = table.liveAt(head, at);
    if (record === 0) return true;
    more = found === wanted;
    if (more) return false;
    found++;
    const encoded = request.keysOnly
      ? bareRow(session, key.borrow(), record)
      : session.value(record);
    if (encoded !== undefined) kvs.push(encoded);
    return true;
  });
  return { kvs, more, visited, next };
}

function* sorted(
  session: Session,
  request: RangeRequest,
  at: number,
  budget: TurnBudget,
): InTurns<Rows> {
  const { limit } = request;
  const before = limitBefore(request);
  let left = before > 0 ? before + 1 : Number.POSITIVE_INFINITY;
  const moves = movesOfKey * budget.keys;
  const runs = new SortedRuns<Ranked>(orderOf(request), limit > 0 ? limit + 1 : undefined, {
    moves,
    // A comparison may read the whole value.
    movesOf: (row) => 1 + (moves * (row.value?.length ?? 0)) / (movesOfKey * budget.bytes),
  });
  let range: KeyRange | undefined = keyRangeOf(request.key, request.rangeEnd);
  let found = 0;
  while (range !== undefined && left > 0) {
    const slice = rankKeys(session, request, at, range, budget, found);
    const keys = slice.keys.slice(0, left);
    found += keys.length;
    left -= keys.length;
    if (request.sortTarget === SortTarget.Value) {
      yield* budget.spend(0);
      for (let from = 0; from < keys.length;) {
        const run = yield* mapSome(session, budget, keys, from, (key) => withValue(session, key));
        from += run.length;
        const visited = run.length;
        if (limit <= 0) for (const { encoded } of run) budget.keep(encoded ?? emptyBytes);
        yield* runs.add(run);
        yield* budget.spend(visited);
      }
      yield* budget.spend(Math.max(1, slice.visited) - keys.length);
    } else {
      yield* runs.add(keys);
      yield* budget.spend(Math.max(1, slice.visited));
    }
    range = slice.next === undefined ? undefined : { start: slice.next, end: range.end };
  }
  const rows = yield* runs.end();
  const more = limit > 0 && rows.length > limit;
  if (more) rows.length = limit;
  const kvs: Uint8Array[] = [];
  const encode = (row: Ranked): Uint8Array => rowOf(session, row, request);
  while (kvs.length < rows.length) {
    const some = yield* mapSome(session, budget, rows, kvs.length, encode);
    for (const row of some) {
      kvs.push(row);
      if (request.sortTarget !== SortTarget.Value) budget.keep(row);
    }
    yield* budget.spend(some.length);
  }
  return { kvs, more };
}

/** Maps as many rows from position `from` on as fit into `budget`, and fetches what `map` lacks. */
function mapSome<T>(
  session: Session,
  budget: TurnBudget,
  rows: readonly Ranked[],
  from: number,
  map: (row: Ranked) => T,
): InTurns<T[]> {
  return settled(session, () => {
    const mapped: T[] = [];
    for (let i = from; i < rows.length && !budget.ends(i - from); i++) mapped.push(map(rows[i]!));
    return mapped;
  });
}

function withValue(session: Session, { key, record, rank }: Ranked): Ranked {
  const encoded = session.value(record) ?? emptyBytes;
  return { key, record, rank, encoded, value: decodeKeyValue(encoded).value };
}

function rowOf(session: Session, { key, record, encoded }: Ranked, r: RangeRequest): Uint8Array {
  if (encoded === undefined) {
    return r.keysOnly ? bareRow(session, key, record) : (session.value(record) ?? emptyBytes);
  }
  if (!r.keysOnly) return encoded;
  session.bytes += key.length;
  return withoutValue(encoded);
}

function orderOf(r: RangeRequest): (a: Ranked, b: Ranked) => number {
  const sign = r.sortOrder === SortOrder.Descend ? -1 : 1;
  if (r.sortTarget === SortTarget.Value) {
    return (a, b) => sign * compareBytes(a.value ?? emptyBytes, b.value ?? emptyBytes);
  }
  return (a, b) => sign * (a.rank - b.rank);
}
