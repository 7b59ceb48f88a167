// Turns what the clients saw into figures.

import type { Sighting, Span } from "../sick/figures.ts";
import type { ClientKind, Traffic } from "./rows.ts";

/** Of the clients of one kind. Less is better in each count. */
export interface Counts {
  readonly failedRequests: number;
  readonly lostLeases: number;
  readonly staleWatches: number;
  readonly recoverySeconds: number;
}

export interface Outcome {
  readonly counts: Partial<Record<ClientKind, Counts>>;
  /** The members that were not running at the trial's end. */
  readonly endedMembers: number;
  readonly longestPutSeconds: number;
  readonly putP99Ms: number;
  /** Shows that the trouble took effect. */
  readonly evidence: string;
  /** Of the machine's processors, from the trouble's beginning on. */
  readonly idleShare: number;
  /** How often each client met each error. */
  readonly errors: Readonly<Record<string, number>>;
}

/** The clients have recovered when no answer and no event takes longer. */
const promptMs = 1000;

export const isBad = ({ error, tookMs }: Sighting): boolean =>
  error !== undefined || tookMs > promptMs;

export const dueMsOf = ({ atMs, tookMs }: Sighting): number => atMs - tookMs;

export const kindOf = ({ kinds, members }: Traffic, client: number): ClientKind | undefined =>
  kinds[Math.floor(client / members)];

/** Of all clients, from the trouble on. A put that failed counts with the timeout, however soon it failed. */
export function putTimesOf(
  sightings: readonly Sighting[],
  { timeoutMs }: Traffic,
  trouble: Span,
): Pick<Outcome, "longestPutSeconds" | "putP99Ms"> {
  const timesMs = sightings
    .filter(({ kind, atMs }) => kind === "put" && atMs >= trouble.fromMs)
    .map(({ error, tookMs }) => (error === undefined ? Math.min(tookMs, timeoutMs) : timeoutMs))
    .sort((a, b) => a - b);
  return {
    longestPutSeconds: Math.round((timesMs.at(-1) ?? 0) / 100) / 10,
    putP99Ms: timesMs[Math.ceil(0.99 * timesMs.length) - 1] ?? 0,
  };
}

/** The trouble lasted for `trouble`, and the clients were observed until `nowMs`. */
export function countsOf(
  sightings: readonly Sighting[],
  traffic: Traffic,
  clientKind: ClientKind,
  trouble: Span,
  nowMs: number,
): Counts {
  const own = sightings.filter(({ client }) => kindOf(traffic, client) === clientKind);
  const requests = own.filter(
    ({ kind, atMs }) => (kind === "put" || kind === "get") && atMs >= trouble.fromMs,
  );
  if (requests.length === 0) throw new Error("the clients sent no request");
  const written = requests.filter(({ revision }) => revision > 0);
  let lastBadMs = requests
    .filter(isBad)
    .reduce((last, request) => Math.max(last, dueMsOf(request)), trouble.toMs);
  let staleWatches = 0;
  for (const lines of Map.groupBy(own, ({ client }) => client).values()) {
    const events = lines.filter(({ kind }) => kind === "event");
    const arrivals = new Map(events.map(({ revision, atMs }) => [revision, atMs]));
    const lagMsOf = (put: Sighting): number => (arrivals.get(put.revision) ?? nowMs) - put.atMs;
    if (written.some((put) => lagMsOf(put) > traffic.timeoutMs)) staleWatches++;
    lastBadMs = Math.max(lastBadMs, written.findLast((put) => lagMsOf(put) > promptMs)?.atMs ?? 0);
  }
  return {
    failedRequests: requests.filter(({ error }) => error !== undefined).length,
    lostLeases: own.filter(({ kind }) => kind === "lost").length,
    staleWatches,
    recoverySeconds: Math.round((lastBadMs - trouble.toMs) / 100) / 10,
  };
}
