// What the storm's clients asked and were told, and how a finding shows it. Times are milliseconds
// since the round began.

/** One version of a key. `value` is a short label that identifies the bytes. */
export interface Row {
  readonly key: string;
  readonly value: string;
  readonly create: number;
  readonly mod: number;
  readonly version: number;
  /** Hexadecimal, or "" without a lease. */
  readonly lease: string;
}

/** One key, or all keys that begin with it. */
export interface Span {
  readonly key: string;
  readonly isPrefix: boolean;
}

/** No two puts of a history have the same value. */
export type Step =
  | { readonly kind: "put"; readonly key: string; readonly value: string; readonly lease: string }
  | ({ readonly kind: "delete" } & Span)
  | ({ readonly kind: "range"; readonly limit: number } & Span);

/** A single step, or a transaction. */
export interface KvRequest {
  readonly steps: readonly Step[];
  /** If the key has another mod revision, `otherwise` runs instead of `steps`. */
  readonly guard?: { readonly key: string; readonly mod: number; readonly otherwise: Step[] };
  /** For a single range: the revision to read at. */
  readonly revision?: number;
  readonly isSerializable?: boolean;
}

/** The rows that a range found, or that a put or delete replaced. `count` ignores the limit. */
export interface StepResult {
  readonly rows: readonly Row[];
  readonly count: number;
}

export interface Answer {
  readonly kind: "answer";
  readonly revision: number;
  readonly succeeded: boolean;
  readonly results: readonly StepResult[];
}

/** A refused request had no effect. An unknown one may take effect at any later time. */
export type Outcome = Answer | { readonly kind: "refused" | "unknown"; readonly error: string };

export interface Operation {
  readonly member: string;
  readonly callMs: number;
  readonly returnMs: number;
  readonly request: KvRequest;
  readonly outcome: Outcome;
}

export interface Change {
  readonly revision: number;
  readonly key: string;
  /** Undefined for a delete. */
  readonly row: Row | undefined;
  readonly previous: Row | undefined;
}

export type WatchMessage = { readonly atMs: number } & (
  | { readonly kind: "events"; readonly changes: readonly Change[] }
  | { readonly kind: "progress" | "compacted"; readonly revision: number }
);

/** One watch on one connection. */
export interface WatchSession {
  readonly member: string;
  readonly span: Span;
  readonly startRevision: number;
  readonly wantsPrevious: boolean;
  readonly messages: WatchMessage[];
}

export interface LeaseRecord {
  readonly id: string;
  readonly ttlSeconds: number;
  readonly grantCallMs: number;
  revokeCallMs?: number;
  /** The revision in the response to the revocation. */
  revokedRevision?: number;
}

/** A HashKV of a member or of a snapshot file. */
export interface HashSample {
  readonly source: string;
  readonly revision: number;
  /** 0 if the store was never compacted. */
  readonly compactRevision: number;
  readonly hash: number;
}

export interface History {
  /** The revision at which the history begins. The store has no keys then. */
  readonly start: number;
  readonly operations: Operation[];
  /** The sessions of the recorder, a watch of all keys that compactions never overtake. */
  readonly recorded: WatchSession[];
  readonly watches: WatchSession[];
  readonly leases: LeaseRecord[];
  /** Every compaction that was requested, whatever its outcome. */
  readonly compactions: { readonly revision: number; readonly callMs: number }[];
  readonly hashes: HashSample[];
}

export const newHistory = (start = 1): History => ({
  start,
  operations: [],
  recorded: [],
  watches: [],
  leases: [],
  compactions: [],
  hashes: [],
});

/** A broken rule, with the fewest lines of the history that show it. */
export class Finding extends Error {
  readonly rule: string;
  readonly lines: readonly string[];

  constructor(rule: string, summary: string, lines: readonly string[] = []) {
    super(summary);
    this.rule = rule;
    this.lines = lines;
  }
}

export const covers = (span: Span, key: string): boolean =>
  span.isPrefix ? key.startsWith(span.key) : key === span.key;

/** Whether a compaction that was requested before `atMs` may have removed `revision`. */
export const mayBeCompacted = (history: History, revision: number, atMs: number): boolean =>
  history.compactions.some((it) => it.revision > revision && it.callMs <= atMs);

export const showTime = (ms: number): string => `${(ms / 1000).toFixed(4)} s`;

export const showSpan = ({ key, isPrefix }: Span): string => (isPrefix ? `${key}*` : key);

export function showRow(row: Row | undefined): string {
  if (row === undefined) return "nothing";
  const lease = row.lease === "" ? "" : ` lease ${row.lease}`;
  return `${row.key}=${row.value} (create ${row.create} mod ${row.mod} version ${row.version}${lease})`;
}

export const showChange = (change: Change | undefined): string =>
  change === undefined
    ? "nothing"
    : `revision ${change.revision}: ${change.row ? showRow(change.row) : `${change.key} deleted`}`;

const shownItemsMax = 4;

export function showList<T>(items: readonly T[], show: (item: T) => string): string {
  const shown = items.slice(0, shownItemsMax).map(show);
  if (items.length > shownItemsMax) shown.push(`and ${items.length - shownItemsMax} more`);
  return `[${shown.join(", ")}]`;
}

function showStep(step: Step): string {
  if (step.kind === "put") return `put ${step.key}=${step.value}`;
  const limit = step.kind === "range" && step.limit > 0 ? ` limit ${step.limit}` : "";
  return `${step.kind} ${showSpan(step)}${limit}`;
}

function showRequest({ steps, guard, revision, isSerializable }: KvRequest): string {
  const text = showList(steps, showStep);
  if (guard !== undefined) {
    return `if mod(${guard.key})=${guard.mod} ${text} else ${showList(guard.otherwise, showStep)}`;
  }
  return `${text}${revision ? ` at revision ${revision}` : ""}${isSerializable ? " serializable" : ""}`;
}

export function showOperation({ member, callMs, returnMs, request, outcome }: Operation): string {
  const end =
    outcome.kind === "answer"
      ? `revision ${outcome.revision}${outcome.succeeded ? "" : ", else branch"}`
      : `${outcome.kind} (${outcome.error})`;
  return `${showTime(callMs)} to ${showTime(returnMs)}, ${member}: ${showRequest(request)} -> ${end}`;
}
