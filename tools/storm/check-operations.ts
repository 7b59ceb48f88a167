// Checks that every response agrees with the timeline, and that every revision has exactly one cause.

import { isDeepStrictEqual } from "node:util";
import {
  type Answer,
  Finding,
  type History,
  mayBeCompacted,
  type Operation,
  type Step,
  showChange,
  showList,
  showOperation,
  showRow,
  showTime,
} from "./history.ts";
import type { Timeline } from "./timeline.ts";

/** A write that made a revision, or a read that saw it, with the time in which that happened. */
export interface Placed {
  readonly revision: number;
  readonly isWrite: boolean;
  readonly callMs: number;
  /** Infinite without a response. */
  readonly returnMs: number;
  readonly show: () => string;
}

const never = Number.POSITIVE_INFINITY;
const everything = { key: "", isPrefix: true };

/**
 * Throws a Finding. Returns the operations whose order in time remains to be checked. Their
 * revisions count from 1 at the start of the history.
 */
export function checkOperations(history: History, timeline: Timeline): Placed[] {
  const placed: Placed[] = [];
  const writers = new Map<number, Operation>();
  for (const operation of history.operations) {
    const { outcome, request } = operation;
    if (outcome.kind === "refused") checkRefusal(operation, outcome.error, history);
    if (outcome.kind !== "answer") continue;
    const isWrite = checkAnswer(operation, outcome, timeline);
    const rival = writers.get(outcome.revision);
    if (isWrite && rival !== undefined) {
      const lines = [rival, operation].map(showOperation);
      throw new Finding("responses", "two writes were acknowledged with one revision", lines);
    }
    if (isWrite) writers.set(outcome.revision, operation);
    if (!request.isSerializable) placed.push(place(operation, outcome.revision, isWrite));
  }
  const causes = new Causes(history, timeline);
  for (let revision = history.start + 1; revision <= timeline.revision; revision++) {
    if (!writers.has(revision)) placed.push(causes.claim(revision));
  }
  checkRevocations(history, timeline);
  return placed.map((it) => ({ ...it, revision: it.revision - history.start + 1 }));
}

const place = (operation: Operation, revision: number, isWrite: boolean): Placed => ({
  revision,
  isWrite,
  callMs: operation.callMs,
  returnMs: operation.outcome.kind === "answer" ? operation.returnMs : never,
  show: () => showOperation(operation),
});

/** The load reads only at revisions that it has seen, so none of them is in the future. */
function checkRefusal(operation: Operation, error: string, history: History): void {
  const { revision = never } = operation.request;
  const isWrong =
    error === "FutureRev" ||
    (error === "Compacted" && !mayBeCompacted(history, revision, operation.returnMs));
  if (!isWrong) return;
  const lines = [showOperation(operation)];
  throw new Finding("responses", "a read of an available revision was refused", lines);
}

/** Returns whether the operation made a revision. */
function checkAnswer(operation: Operation, answer: Answer, timeline: Timeline): boolean {
  const { request } = operation;
  const fail = (rule: string, summary: string, ...lines: string[]): never => {
    throw new Finding(rule, summary, [showOperation(operation), ...lines]);
  };
  if (answer.revision > timeline.revision) {
    const last = `the last revision is ${timeline.revision}`;
    fail("durability", "a response has a revision that the store does not have", last);
  }
  const steps = answer.succeeded ? request.steps : (request.guard?.otherwise ?? []);
  const isWrite = steps.some(
    ({ kind }, i) => kind === "put" || (kind === "delete" && answer.results[i]?.count !== 0),
  );
  const base = request.revision ?? answer.revision - (isWrite ? 1 : 0);
  const effect = timeline.run(request, base);
  if (effect.succeeded !== answer.succeeded) {
    const held = `revision ${base} has ${showRow(timeline.row(request.guard?.key ?? "", base))}`;
    fail("responses", "a transaction took the wrong branch", held);
  }
  const changes = timeline.changesOf(answer.revision);
  if (isWrite && !isDeepStrictEqual(effect.changes, changes)) {
    const lines = difference(changes, effect.changes, showChange);
    fail("durability", "the revision of an acknowledged write has other changes", ...lines);
  }
  for (const [i, expected] of effect.results.entries()) {
    const got = answer.results[i];
    if (isDeepStrictEqual(got, expected)) continue;
    const lines = isDeepStrictEqual(got?.rows, expected.rows)
      ? [`got count ${got?.count}`, `expected count ${expected.count}`]
      : difference(got?.rows ?? [], expected.rows, showRow);
    fail("responses", `result ${i + 1} differs from the state at revision ${base}`, ...lines);
  }
  return isWrite;
}

/** Shows the first items that differ. */
function difference<T>(
  got: readonly T[],
  expected: readonly T[],
  show: (item: T | undefined) => string,
): string[] {
  const first = got.findIndex((item, i) => !isDeepStrictEqual(item, expected[i]));
  const at = first < 0 ? got.length : first;
  return [`got ${show(got[at])}`, `expected ${show(expected[at])}`];
}

const stepsOf = ({ request }: Operation): Step[] => [
  ...request.steps,
  ...(request.guard?.otherwise ?? []),
];

/**
 * Finds the cause of revisions that no response names. A put is identified by its value. In the
 * storm's load, all requests that only delete a given key are equal, so the earliest one is taken.
 * Keys with a lease are deleted only by the end of their lease.
 */
class Causes {
  readonly #history: History;
  readonly #timeline: Timeline;
  readonly #byValue = new Map<string, Operation>();
  /** The requests of unknown outcome that have no revision yet, earliest first. */
  readonly #open: Set<Operation>;
  readonly #endedLeases = new Set<string>();

  constructor(history: History, timeline: Timeline) {
    this.#history = history;
    this.#timeline = timeline;
    for (const operation of history.operations) {
      for (const step of stepsOf(operation)) {
        if (step.kind === "put") this.#byValue.set(step.value, operation);
      }
    }
    const unknown = history.operations.filter(({ outcome }) => outcome.kind === "unknown");
    this.#open = new Set(unknown.sort((a, b) => a.callMs - b.callMs));
  }

  claim(revision: number): Placed {
    const changes = this.#timeline.changesOf(revision);
    const shown = showList(changes, showChange);
    const written = changes.find(({ row }) => row !== undefined)?.row;
    const lease = changes[0]?.previous?.lease ?? "";
    if (written === undefined && lease !== "") return this.#endOfLease(lease, revision);
    const writer = written && this.#byValue.get(written.value);
    if (writer?.outcome.kind === "refused") {
      throw new Finding("responses", "a refused write took effect", [showOperation(writer), shown]);
    }
    if (writer !== undefined && !this.#open.has(writer)) {
      const span = { key: written!.key, isPrefix: false };
      const all = this.#timeline.changesFrom(span, this.#history.start);
      const same = [...all].filter(({ row }) => row?.value === written!.value);
      const lines = [showOperation(writer), ...same.map(showChange)];
      throw new Finding("at most once", "a write was applied twice", lines);
    }
    const cause = (writer === undefined ? [...this.#open] : [writer]).find(({ request }) =>
      isDeepStrictEqual(this.#timeline.run(request, revision - 1).changes, changes),
    );
    if (cause === undefined) {
      const lines = [...(writer ? [showOperation(writer)] : []), shown];
      throw new Finding("at most once", "no request explains the changes of a revision", lines);
    }
    this.#open.delete(cause);
    return place(cause, revision, true);
  }

  /** A lease may end once its TTL has passed since the grant, or once a client revokes it. */
  #endOfLease(id: string, revision: number): Placed {
    const changes = this.#timeline.changesOf(revision);
    const keys = this.#timeline.rows(everything, revision - 1).filter((row) => row.lease === id);
    const deleted = changes.map(({ previous }) => previous);
    const lease = this.#history.leases.find((it) => it.id === id);
    if (!isDeepStrictEqual(deleted, keys)) {
      const lines = [showList(changes, showChange), `its keys were ${showList(keys, showRow)}`];
      throw new Finding("leases", `the end of lease ${id} did not delete exactly its keys`, lines);
    }
    if (lease === undefined || this.#endedLeases.has(id)) {
      const lines = [showList(changes, showChange)];
      throw new Finding("leases", `lease ${id} had keys while it did not exist`, lines);
    }
    this.#endedLeases.add(id);
    const expiryMs = lease.grantCallMs + lease.ttlSeconds * 1000;
    const callMs = Math.min(expiryMs, lease.revokeCallMs ?? never);
    const show = (): string =>
      `from ${showTime(callMs)} on, lease ${id} may end -> revision ${revision}`;
    return { revision, isWrite: true, callMs, returnMs: never, show };
  }
}

function checkRevocations(history: History, timeline: Timeline): void {
  for (const { id, revokedRevision } of history.leases) {
    if (revokedRevision === undefined) continue;
    const left = timeline.rows(everything, revokedRevision).find((row) => row.lease === id);
    if (left === undefined) continue;
    const lines = [`revoke ${id} -> revision ${revokedRevision}`, `it still has ${showRow(left)}`];
    throw new Finding("leases", "a key outlived its revoked lease", lines);
  }
}
