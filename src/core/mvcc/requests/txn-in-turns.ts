/** Runs long txns and deletes over several turns, with the same results as txn.ts and mutate.ts. */

import type { KeyRange, KeyTree } from "../key-index/key-tree.ts";
import { keyRangeOf } from "../key-index/key-tree.ts";
import type { QuotaGuard } from "../tenants/guard.ts";
import type {
  Compare,
  DeleteRangeRequest,
  DeleteResult,
  InTurns,
  MvccError,
  OpResult,
  PutRequest,
  TxnRequest,
  TxnResult,
} from "../types.ts";
import { settled, type TurnBudget } from "./in-turns.ts";
import { executePut } from "./mutate.ts";
import { rangeInTurns, visitsOfRange } from "./range-in-turns.ts";
import type { Session } from "./session.ts";
import {
  checkPlan,
  compareSlice,
  holds,
  holdsForNothing,
  isReached,
  skippedRange,
  type TxnPlan,
  unreached,
} from "./txn.ts";

export interface LongOperation {
  readonly session: Session;
  readonly compactRevision: number;
  readonly budget: TurnBudget;
  readonly skipRanges: boolean;
  readonly quotas: QuotaGuard | undefined;
  /** Stores the session's pending writes. Call it at least once per turn. */
  readonly handOn: () => void;
}

/** Deleting a key costs as much as reading this many. */
const keysOfDelete = 2;

/** A put or a compare of one key counts as half a key, so that a full batch of v2's writes still takes one turn. */
const keysOfPut = 1 / 2;

/** About how many keys a txn visits, whichever branch it takes. `revision` is the current one. */
export function visitsOfTxn(tree: KeyTree, request: TxnRequest, revision: number): number {
  let visits = 0;
  for (const { key, rangeEnd } of request.compare) {
    visits += rangeEnd.length > 0 ? tree.most(keyRangeOf(key, rangeEnd)) : keysOfPut;
  }
  for (const ops of [request.success, request.failure]) {
    for (const { requestRange, requestDeleteRange, requestTxn } of ops) {
      if (requestRange !== undefined) visits += visitsOfRange(tree, requestRange, revision);
      else if (requestDeleteRange !== undefined) visits += visitsOfDelete(tree, requestDeleteRange);
      else if (requestTxn !== undefined) visits += visitsOfTxn(tree, requestTxn, revision);
      else visits += keysOfPut;
    }
  }
  return visits;
}

export const visitsOfDelete = (tree: KeyTree, { key, rangeEnd }: DeleteRangeRequest): number =>
  rangeEnd.length === 0 ? 1 : tree.most(keyRangeOf(key, rangeEnd)) * keysOfDelete;

export function* txnInTurns(
  run: LongOperation,
  request: TxnRequest,
): InTurns<TxnResult | MvccError> {
  const plan = yield* planInTurns(run, request);
  const code =
    checkPlan(run.session, plan, run.compactRevision) ?? run.quotas?.checkTxn(request, plan);
  if (code !== undefined) return { kind: "error", code };
  return yield* planned(run, plan, true);
}

function* planInTurns(run: LongOperation, request: TxnRequest): InTurns<TxnPlan> {
  let succeeded = true;
  for (const compare of request.compare) {
    succeeded = yield* holdsInTurns(run, compare);
    if (!succeeded) break;
  }
  const ops = succeeded ? request.success : request.failure;
  const nested: TxnPlan[] = [];
  for (const { requestTxn } of ops) {
    if (requestTxn === undefined) continue;
    nested.push(isReached(requestTxn, nested) ? yield* planInTurns(run, requestTxn) : unreached);
  }
  return { succeeded, ops, nested };
}

function* holdsInTurns({ session, budget }: LongOperation, compare: Compare): InTurns<boolean> {
  if (compare.rangeEnd.length === 0) {
    const result = yield* settled(session, () => holds(session, compare));
    yield* budget.spend(1);
    return result;
  }
  let range: KeyRange = keyRangeOf(compare.key, compare.rangeEnd);
  let seen = false;
  for (;;) {
    const slice = yield* settled(session, () => compareSlice(session, compare, range, budget));
    seen ||= slice.seen;
    yield* budget.spend(Math.max(1, slice.visited));
    if (!slice.result) return false;
    if (slice.next === undefined) return seen || holdsForNothing(compare);
    range = { start: slice.next, end: range.end };
  }
}

function* planned(
  run: LongOperation,
  plan: TxnPlan,
  isTop: boolean,
): InTurns<TxnResult | MvccError> {
  const { session, budget, skipRanges, compactRevision } = run;
  const responses: OpResult[] = [];
  let nested = 0;
  for (const op of plan.ops) {
    let result: OpResult | MvccError;
    if (op.requestRange !== undefined) {
      result = skipRanges
        ? skippedRange(session)
        : yield* rangeInTurns(session, op.requestRange, compactRevision, budget);
    } else if (op.requestPut !== undefined) {
      if (readsPrevious(op.requestPut)) yield* fetchPrevious(session, op.requestPut);
      result = executePut(session, op.requestPut, skipRanges);
      run.handOn();
      if (budget.take(1)) yield;
    } else if (op.requestDeleteRange !== undefined) {
      result = yield* deleteInTurns(run, op.requestDeleteRange);
    } else if (op.requestTxn !== undefined) {
      result = yield* planned(run, plan.nested[nested++]!, false);
    } else continue;
    if (result.kind === "error") return result;
    responses.push(result);
  }
  const revision = isTop ? session.revision : (0 as typeof session.revision);
  return { kind: "txn", succeeded: plan.succeeded, responses, revision };
}

const readsPrevious = (request: PutRequest): boolean =>
  request.prevKv || request.ignoreValue || request.ignoreLease;

const fetchPrevious = (session: Session, { key }: PutRequest): InTurns<void> =>
  settled(session, () => {
    const old = session.live(key);
    if (old !== 0) session.value(old);
  });

export function* deleteInTurns(
  run: LongOperation,
  request: DeleteRangeRequest,
): InTurns<DeleteResult> {
  const { session, budget } = run;
  const wantsPrevious = request.prevKv && !run.skipRanges;
  const prevKvs: Uint8Array[] = [];
  let deleted = 0;
  let range = keyRangeOf(request.key, request.rangeEnd);
  for (;;) {
    const slice = yield* settled(session, () =>
      sliceToDelete(session, range, wantsPrevious, budget),
    );
    for (const key of slice.keys) session.delete(key);
    for (const encoded of slice.prevKvs) prevKvs.push(encoded);
    run.handOn();
    deleted += slice.keys.length;
    yield* budget.spend(Math.max(1, slice.visited * keysOfDelete));
    if (slice.next === undefined) {
      return { kind: "deleteRange", deleted, prevKvs, revision: session.revision };
    }
    range = { start: slice.next, end: range.end };
  }
}

interface DeletedSlice {
  readonly keys: readonly string[];
  readonly prevKvs: readonly Uint8Array[];
  readonly visited: number;
  readonly next: string | undefined;
}

function sliceToDelete(
  session: Session,
  range: KeyRange,
  wantsPrevious: boolean,
  budget: TurnBudget,
): DeletedSlice {
  const keys: string[] = [];
  const prevKvs: Uint8Array[] = [];
  let visited = 0;
  let next: string | undefined;
  session.tree.visitLive(range, session.revision, (head, key) => {
    if (budget.ends(visited * keysOfDelete)) {
      next = key.text();
      return false;
    }
    visited++;
    const record = session.liveAt(head);
    if (record === 0) return true;
    const name = key.text();
    keys.push(name);
    session.bytes += name.length;
    const encoded = wantsPrevious ? session.value(record) : undefined;
    if (encoded !== undefined) prevKvs.push(encoded);
    return true;
  });
  return { keys, prevKvs, visited, next };
}

/** Deletes those of the keys that are alive, in the given order. */
export function* deleteKeysInTurns(
  run: LongOperation,
  keys: readonly string[],
): InTurns<DeleteResult> {
  const { session, budget } = run;
  let deleted = 0;
  for (let at = 0; at < keys.length;) {
    const begun = at;
    for (; at < keys.length && !budget.ends((at - begun) * keysOfDelete); at++) {
      const key = keys[at]!;
      session.bytes += key.length;
      if (session.delete(key)) deleted++;
    }
    run.handOn();
    yield* budget.spend((at - begun) * keysOfDelete);
  }
  return { kind: "deleteRange", deleted, prevKvs: [], revision: session.revision };
}
