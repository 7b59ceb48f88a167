// The storm's check of responses and revisions accepts correct histories and names each fault.

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkOperations } from "../check-operations.ts";
import { findReversal } from "../check-order.ts";
import type { Change, History, Operation } from "../history.ts";
import { timelineOf } from "../timeline.ts";
import {
  a1,
  a2,
  answered,
  b1,
  changes,
  deleted,
  events,
  failed,
  finding,
  getAll,
  goodHistory,
  leased,
  put,
  row,
  watchOfAll,
  written,
} from "./histories.ts";

type Edit = (history: History) => unknown;

function check(edit: Edit): ReturnType<typeof checkOperations> {
  const history = goodHistory();
  edit(history);
  return checkOperations(history, timelineOf(history.recorded));
}

const add =
  (...operations: Operation[]): Edit =>
  (history) =>
    history.operations.push(...operations);

const fail =
  (index: number, kind: "unknown" | "refused"): Edit =>
  ({ operations }) =>
    operations.splice(index, 1, failed(operations[index]!, kind));

const record =
  (...more: Change[]): Edit =>
  (history) =>
    history.recorded.push(watchOfAll(7, events(...more)));

const both =
  (...edits: Edit[]): Edit =>
  (history) =>
    edits.map((edit) => edit(history));

const readAt = (revision: number): Operation =>
  answered(6000, { steps: [getAll], revision }, 6, [[a2, b1]]);
const again = row("a", "v2", 7, { create: 2, version: 3 });
const fresh = row("c", "v9", 7);
const guard = { key: "a", mod: 3, otherwise: [getAll] };

const correct: Record<string, Edit> = {
  "the history as it is": () => undefined,
  "writes without a response that took effect": both(...[0, 1, 2].map((i) => fail(i, "unknown"))),
  "a write without a response that had no effect": add(
    failed(answered(50, { steps: [put(fresh)] }, 0, []), "unknown"),
  ),
  "a read at an old revision": add(readAt(3)),
  "an old serializable read": add(
    answered(6000, { steps: [getAll], isSerializable: true }, 2, [[a1]]),
  ),
  "a refused read below a compaction": both(
    add(failed(readAt(3), "refused", "Compacted")),
    (history) => history.compactions.push({ revision: 4, callMs: 100 }),
  ),
  "an early end of a revoked lease": both(add(answered(100, { steps: [getAll] }, 6, [[a2]])), (h) =>
    Object.assign(h.leases[0]!, { revokeCallMs: 90, revokedRevision: 6 }),
  ),
};

for (const [name, edit] of Object.entries(correct)) {
  test(`checkOperations() accepts ${name}`, () => {
    const placed = check(edit);
    const writes = placed.filter(({ isWrite }) => isWrite).map(({ revision }) => revision);
    assert.deepEqual(writes.sort(), [2, 3, 4, 5, 6]);
    assert.equal(findReversal(placed), undefined);
  });
}

const faults: Record<string, [Edit, RegExp]> = {
  "a read of a deleted key": [add(answered(50, { steps: [getAll] }, 4, [[a2, b1]])), /result 1/],
  "a wrong read at an old revision": [add(readAt(2)), /differs from the state at revision 2/],
  "a wrong count": [add(answered(50, { steps: [{ ...getAll, limit: 1 }] }, 3, [[a2]])), /result 1/],
  "a wrong previous value": [
    ({ operations }) => operations.splice(0, 1, answered(10, { steps: [put(a1)] }, 2, [[b1]])),
    /result 1/,
  ],
  "a wrong branch": [add(answered(50, { guard, steps: [] }, 4, [[a2]], false)), /wrong branch/],
  "a lost write": [
    add(answered(50, { steps: [put(fresh)] }, 4, [[]])),
    /durability.*other changes/,
  ],
  "a lost last write": [add(answered(50, { steps: [put(fresh)] }, 7, [[]])), /does not have/],
  "two deletes of one version": [(h) => h.operations.push(h.operations[2]!), /one revision/],
  "an acknowledged write that is applied twice": [record(written(again, a2)), /applied twice/],
  "an unanswered write that is applied twice": [
    both(fail(1, "unknown"), record(written(again, a2))),
    /applied twice/,
  ],
  "a refused write that took effect": [fail(0, "refused"), /refused write/],
  "a put that nobody sent": [record(written(fresh)), /no request explains/],
  "a delete that nobody sent": [record(deleted(7, a2)), /no request explains/],
  "half of an unanswered transaction": [
    both(
      add(failed(answered(50, { steps: [put(fresh), put(row("d", "v8", 7))] }, 0, []), "unknown")),
      record(written(fresh)),
    ),
    /no request explains/,
  ],
  "a read refused without a compaction": [
    both(add(failed(readAt(3), "refused", "Compacted")), (history) =>
      history.compactions.push({ revision: 3, callMs: 100 }, { revision: 5, callMs: 7000 }),
    ),
    /available revision/,
  ],
  "a past revision called future": [add(failed(readAt(3), "refused", "FutureRev")), /available/],
  "a key that outlives its revoked lease": [
    (history) => Object.assign(history.leases[0]!, { revokedRevision: 5 }),
    /outlived/,
  ],
  "an expiry that deletes another key": [
    (history) => {
      history.operations.pop();
      history.recorded[0] = watchOfAll(2, events(...changes, deleted(6, a2)));
    },
    /exactly its keys/,
  ],
  "a put with a lease that has ended": [
    (history) => {
      const late = row("l", "v5", 7, { lease: leased.lease });
      add(answered(6000, { steps: [put(late)] }, 7, [[]]))(history);
      record(written(late), deleted(8, late))(history);
    },
    /did not exist/,
  ],
  "a gap in the revisions": [record(written(row("c", "v9", 8))), /reliable.*consecutive/],
  "a revision that goes back": [record(written(a1)), /ordered.*consecutive/],
};

for (const [name, [edit, text]] of Object.entries(faults)) {
  test(`checkOperations() reports ${name}`, () => {
    assert.throws(() => check(edit), finding(text));
  });
}

/** Each edit has right responses in a wrong order. The revisions are those of the two lines shown. */
const reversals: Record<string, [Edit, number[]]> = {
  "a stale read": [add(answered(25, { steps: [getAll] }, 2, [[a1]])), [3, 2]],
  "a read of a write that has not begun": [
    add(answered(5, { steps: [getAll] }, 2, [[a1]])),
    [2, 2],
  ],
  "a lease that expires early": [add(answered(2000, { steps: [getAll] }, 6, [[a2]])), [6, 6]],
};

for (const [name, [edit, revisions]] of Object.entries(reversals)) {
  test(`findReversal() shows ${name} in two operations`, () => {
    assert.deepEqual(
      findReversal(check(edit))?.map(({ revision }) => revision),
      revisions,
    );
  });
}
