// Turns what the quiet client saw into figures, and judges them.

import type { Span } from "../sick/figures.ts";

/** A line of the load generator's workload `quiet`. */
export interface QuietRequest {
  readonly kind: "put" | "get" | "login";
  /** By the wall clock. `tookMs` counts from then, even if the request was sent later. */
  readonly dueMs: number;
  readonly tookMs: number;
  readonly error?: string;
}

export interface QuietFigures {
  /** Of puts and gets. A failed one counts with the time until it failed. */
  readonly p99Ms: number;
  /** The errors of all requests, including logins. */
  readonly failures: readonly string[];
  readonly slowestLoginMs: number | undefined;
}

export interface Outcome extends QuietFigures {
  /** The abuser's completed operations a second. */
  readonly rate?: number;
  readonly abuserFailures?: number;
  /** The time of one of the abuser's requests on an idle cluster. */
  readonly aloneMs?: number;
}

const p99MaxMs = 50;
const rateShareMin = 0.7;

/** Judges the requests that were due in the span. */
export function quietFiguresOf(
  requests: readonly QuietRequest[],
  { fromMs, toMs }: Span,
): QuietFigures {
  const due = requests
    .filter(({ dueMs }) => dueMs >= fromMs && dueMs < toMs)
    .sort((a, b) => a.tookMs - b.tookMs);
  const timed = due.filter(({ kind }) => kind !== "login");
  if (timed.length === 0) throw new Error("the quiet client sent no request");
  return {
    p99Ms: timed[Math.floor(0.99 * timed.length)]!.tookMs,
    failures: due.flatMap(({ error }) => error ?? []),
    slowestLoginMs: due.findLast(({ kind }) => kind === "login")?.tookMs,
  };
}

/** The aims that Quoin misses. `off` is the same row without the fair share, if it was measured. */
export function missedAims(fair: Outcome, off?: Outcome): string[] {
  const limitMs = Math.max(p99MaxMs, 2 * (fair.aloneMs ?? 0));
  return [
    fair.p99Ms > limitMs && `a p99 of at most ${Math.round(limitMs)} ms`,
    fair.failures.length > 0 && "no failure",
    fair.rate === 0 && "an abuser that completes something",
    (fair.rate ?? 0) < rateShareMin * (off?.rate ?? 0) && `${rateShareMin} of the abuser's rate`,
  ].filter((aim) => aim !== false);
}
