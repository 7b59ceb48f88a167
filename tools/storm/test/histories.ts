// A small correct history, which the tests of the storm's checkers damage in one place each.

import assert from "node:assert/strict";
import {
  type Change,
  Finding,
  type History,
  type KvRequest,
  newHistory,
  type Operation,
  type Row,
  type Step,
  type WatchMessage,
  type WatchSession,
} from "../history.ts";

export const row = (key: string, value: string, mod: number, rest: Partial<Row> = {}): Row => ({
  key,
  value,
  create: mod,
  mod,
  version: 1,
  lease: "",
  ...rest,
});

export const a1 = row("a", "v1", 2);
export const a2 = row("a", "v2", 3, { create: 2, version: 2 });
export const b1 = row("b", "v3", 3);
export const leased = row("l", "v4", 5, { lease: "7" });

export const written = (it: Row, previous?: Row): Change => ({
  revision: it.mod,
  key: it.key,
  row: it,
  previous,
});

export const deleted = (revision: number, previous: Row): Change => ({
  revision,
  key: previous.key,
  row: undefined,
  previous,
});

/** Revision 2 is a put, 3 a transaction, 4 a delete, 5 a put with a lease, and 6 its expiry. */
export const changes = [
  written(a1),
  written(a2, a1),
  written(b1),
  deleted(4, b1),
  written(leased),
  deleted(6, leased),
] as const;

export const put = ({ key, value, lease }: Row): Step => ({ kind: "put", key, value, lease });
export const getAll = { kind: "range", key: "", isPrefix: true, limit: 0 } as const;

/** An operation that takes one millisecond. `results` has the rows of each step. */
export function answered(
  callMs: number,
  request: KvRequest,
  revision: number,
  results: Row[][],
  succeeded = true,
): Operation {
  const counted = results.map((rows) => ({ rows, count: rows.length }));
  const outcome = { kind: "answer", revision, succeeded, results: counted } as const;
  return { member: "m1", callMs, returnMs: callMs + 1, request, outcome };
}

export const failed = (
  operation: Operation,
  kind: "unknown" | "refused",
  error = "Unavailable",
): Operation => ({ ...operation, outcome: { kind, error } });

export const events = (...all: Change[]): WatchMessage => ({
  atMs: 9000,
  kind: "events",
  changes: all,
});

export const watchOfAll = (startRevision: number, ...messages: WatchMessage[]): WatchSession => ({
  member: "m1",
  span: { key: "", isPrefix: true },
  startRevision,
  wantsPrevious: true,
  messages,
});

export function goodHistory(): History {
  const guard = { key: "a", mod: 2, otherwise: [getAll] };
  return {
    ...newHistory(),
    operations: [
      answered(10, { steps: [put(a1)] }, 2, [[]]),
      answered(20, { guard, steps: [put(a2), put(b1), getAll] }, 3, [[a1], [], [a2, b1]]),
      answered(30, { steps: [{ kind: "delete", key: "b", isPrefix: false }] }, 4, [[b1]]),
      answered(40, { steps: [put(leased)] }, 5, [[]]),
      answered(5000, { steps: [getAll] }, 6, [[a2]]),
    ],
    recorded: [watchOfAll(2, events(...changes))],
    leases: [{ id: "7", ttlSeconds: 2, grantCallMs: 35 }],
  };
}

/** A validator for `assert.throws`. `text` is matched against the rule and the summary. */
export const finding =
  (text: RegExp) =>
  (error: unknown): true => {
    assert.ok(error instanceof Finding, String(error));
    assert.match(`${error.rule}: ${error.message}`, text);
    return true;
  };
