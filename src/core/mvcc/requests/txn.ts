/**
 * Transactions: every branch, nested ones too, is chosen before anything is written; then the chosen
 * operations are checked; then they run in order and see each other's writes (etcd's
 * server/etcdserver/txn/txn.go).
 */
import { compareBytes, emptyBytes } from "../../../lib/bytes/bytes.ts";
import { noLease } from "../../types.ts";
import type { KeyRange } from "../key-index/key-tree.ts";
import { keyRangeOf } from "../key-index/key-tree.ts";
import type { RecordId } from "../key-index/revision-table.ts";
import { decodeKeyValue } from "../key-value.ts";
import {
  type Compare,
  CompareResult,
  CompareTarget,
  type MvccError,
  type MvccErrorCode,
  type OpResult,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  type TxnRequest,
  type TxnResult,
} from "../types.ts";
import type { TurnBudget } from "./in-turns.ts";
import { executeDelete, executePut } from "./mutate.ts";
import { executeRange } from "./range.ts";
import type { Session } from "./session.ts";

/** A txn whose branch is known, with the plans of the txns among its operations, in order. */
export interface TxnPlan {
  readonly succeeded: boolean;
  readonly ops: readonly RequestOp[];
  readonly nested: readonly TxnPlan[];
}

/** Chooses all branches. If `session.missing` lists rows afterwards, discard the plan. */
export function planTxn(session: Session, request: TxnRequest): TxnPlan {
  let succeeded = true;
  for (const compare of request.compare) {
    if (!holds(session, compare)) {
      succeeded = false;
      break;
    }
  }
  const ops = succeeded ? request.success : request.failure;
  const nested: TxnPlan[] = [];
  for (const { requestTxn } of ops) {
    if (requestTxn === undefined) continue;
    nested.push(isReached(requestTxn, nested) ? planTxn(session, requestTxn) : unreached);
  }
  return { succeeded, ops, nested };
}

/** The plan of a txn whose `onlyIf` does not hold. */
export const unreached: TxnPlan = { succeeded: false, ops: [], nested: [] };

export function isReached({ onlyIf }: TxnRequest, siblings: readonly TxnPlan[]): boolean {
  if (onlyIf === undefined) return true;
  const sibling = siblings[onlyIf.sibling]!;
  return sibling !== unreached && sibling.succeeded === onlyIf.succeeded;
}

/** The first error among the chosen operations. If there is none, executing them cannot fail. */
export function checkPlan(
  session: Session,
  plan: TxnPlan,
  compactRevision: number,
): MvccErrorCode | undefined {
  let nested = 0;
  for (const op of plan.ops) {
    let code: MvccErrorCode | undefined;
    if (op.requestRange !== undefined) {
      code = checkRevision(op.requestRange, session.beginRevision, compactRevision);
    } else if (op.requestPut !== undefined) {
      code = checkPutState(session, op.requestPut);
    } else if (op.requestTxn !== undefined) {
      code = checkPlan(session, plan.nested[nested++]!, compactRevision);
    }
    if (code !== undefined) return code;
  }
  return undefined;
}

/** The lease must exist. With ignoreValue or ignoreLease, the key must exist too. */
export function checkPutState(session: Session, request: PutRequest): MvccErrorCode | undefined {
  if (request.lease !== noLease && !session.hasLease(request.lease)) return "ErrLeaseNotFound";
  if (!request.ignoreValue && !request.ignoreLease) return undefined;
  return session.live(request.key) === 0 ? "ErrKeyNotFound" : undefined;
}

/** Runs a checked plan. A nested txn's header has no revision in etcd, hence 0. */
export function executePlan(
  session: Session,
  plan: TxnPlan,
  compactRevision: number,
  skipRanges: boolean,
  top: boolean,
): TxnResult | MvccError {
  const responses: OpResult[] = [];
  let nested = 0;
  for (const op of plan.ops) {
    if (session.maybeCut()) break;
    let result: OpResult | MvccError;
    if (op.requestRange !== undefined) {
      result = skipRanges
        ? skippedRange(session)
        : executeRange(session, op.requestRange, compactRevision);
    } else if (op.requestPut !== undefined) {
      result = executePut(session, op.requestPut, skipRanges);
    } else if (op.requestDeleteRange !== undefined) {
      result = executeDelete(session, op.requestDeleteRange, skipRanges);
    } else if (op.requestTxn !== undefined) {
      result = executePlan(session, plan.nested[nested++]!, compactRevision, skipRanges, false);
    } else {
      continue;
    }
    if (result.kind === "error") return result;
    responses.push(result);
  }
  const revision = top ? session.revision : (0 as typeof session.revision);
  return { kind: "txn", succeeded: plan.succeeded, responses, revision };
}

export const skippedRange = (session: Session): OpResult => ({
  kind: "range",
  kvs: [],
  count: 0,
  more: false,
  revision: session.revision,
});

export function checkRevision(
  request: RangeRequest,
  revision: number,
  compactRevision: number,
): MvccErrorCode | undefined {
  if (request.revision === 0) return undefined;
  if (request.revision > revision) return "ErrFutureRev";
  return request.revision < compactRevision ? "ErrCompacted" : undefined;
}

/**
 * A compare over a range must hold for every key in it. If there is no key, a value compare fails
 * and any other compare is made against zero.
 */
export function holds(session: Session, compare: Compare): boolean {
  if (compare.rangeEnd.length > 0) {
    const range = keyRangeOf(compare.key, compare.rangeEnd);
    const { seen, result } = compareSlice(session, compare, range);
    return seen ? result : holdsForNothing(compare);
  }
  const record = session.live(compare.key);
  return record === 0 ? holdsForNothing(compare) : holdsFor(session, compare, record);
}

interface ComparedSlice {
  readonly seen: boolean;
  readonly result: boolean;
  readonly visited: number;
  /** Where the rest begins, if there is any. */
  readonly next: string | undefined;
}

/** Compares the keys of a range, or as many as fit into `budget`. */
export function compareSlice(
  session: Session,
  compare: Compare,
  range: KeyRange,
  budget?: TurnBudget,
): ComparedSlice {
  let visited = 0;
  let seen = false;
  let result = true;
  let next: string | undefined;
  session.tree.visitLive(range, session.revision, (head, key) => {
    if (budget?.ends(visited)) {
      next = key.text();
      return false;
    }
    visited++;
    const record = session.liveAt(head);
    if (record === 0) return true;
    seen = true;
    result = holdsFor(session, compare, record);
    return result;
  });
  return { seen, result, visited, next };
}

export const holdsForNothing = (compare: Compare): boolean =>
  compare.target !== CompareTarget.Value && decide(compare, differenceToZero(compare));

/** Returns true if the value is not in memory. The whole operation is then run again. */
function holdsFor(session: Session, compare: Compare, record: RecordId): boolean {
  const { table } = session.tree;
  const { target } = compare;
  if (target === CompareTarget.Version) {
    return decide(compare, table.version(record) - (compare.version ?? 0));
  }
  if (target === CompareTarget.Create) {
    return decide(compare, table.create(record) - (compare.createRevision ?? 0));
  }
  if (target === CompareTarget.Mod) {
    return decide(compare, table.main(record) - (compare.modRevision ?? 0));
  }
  if (target !== CompareTarget.Value && target !== CompareTarget.Lease) return decide(compare, 0);
  const bytes = session.value(record);
  if (bytes === undefined) return true;
  const kv = decodeKeyValue(bytes);
  return decide(
    compare,
    target === CompareTarget.Value
      ? compareBytes(kv.value, compare.value ?? emptyBytes)
      : compareLeases(kv.lease, compare.lease ?? noLease),
  );
}

function differenceToZero(compare: Compare): number {
  if (compare.target === CompareTarget.Version) return -(compare.version ?? 0);
  if (compare.target === CompareTarget.Create) return -(compare.createRevision ?? 0);
  if (compare.target === CompareTarget.Mod) return -(compare.modRevision ?? 0);
  if (compare.target === CompareTarget.Lease) return compareLeases(0n, compare.lease ?? noLease);
  return 0;
}

/** Lease ids compare as signed numbers. */
const compareLeases = (a: bigint, b: bigint): number => (a < b ? -1 : a > b ? 1 : 0);

/** `difference` has the sign of the stored value minus the request's value. */
function decide(compare: Compare, difference: number): boolean {
  if (compare.result === CompareResult.Equal) return difference === 0;
  if (compare.result === CompareResult.NotEqual) return difference !== 0;
  if (compare.result === CompareResult.Greater) return difference > 0;
  if (compare.result === CompareResult.Less) return difference < 0;
  return true;
}
