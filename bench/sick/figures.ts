// Turns what the clients saw into the figures of the tables.

/** A line of the load generator's workloads `sick` and `steady`. */
export interface Sighting {
  /** The end of a request, a watch's event, or the end of a lease's renewals. */
  readonly kind: "ready" | "put" | "get" | "event" | "lost";
  readonly client: number;
  /** By the wall clock. */
  readonly atMs: number;
  readonly tookMs: number;
  /** 0 for a put that failed. */
  readonly revision: number;
  /** Why a request of `steady` failed. */
  readonly error?: string;
}

export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface Figures {
  readonly failedShare: number;
  readonly putsPerSecond: number;
  /** A failed put counts with the time until it failed. */
  readonly p99Ms: number;
  readonly staleWatches: number;
}

/** A watch is stale if an acknowledged put has not reached it after this time. */
export const staleMs = 1000;

/** Judges the puts that began in the span. Each client watches the key of its own puts. */
export function figuresOf(sightings: readonly Sighting[], { fromMs, toMs }: Span): Figures {
  const puts = sightings.filter(
    ({ kind, atMs, tookMs }) => kind === "put" && atMs - tookMs >= fromMs && atMs - tookMs < toMs,
  );
  if (puts.length === 0) throw new Error("the clients began no put");
  const answered = puts.filter(({ revision }) => revision > 0);
  const events = sightings.filter(({ kind }) => kind === "event");
  const arrivals = new Map(events.map(({ revision, atMs }) => [revision, atMs]));
  const late = answered.filter(
    (put) => (arrivals.get(put.revision) ?? Infinity) > put.atMs + staleMs,
  );
  const times = puts.map(({ tookMs }) => tookMs).sort((a, b) => a - b);
  return {
    failedShare: 1 - answered.length / puts.length,
    putsPerSecond: (1000 * answered.length) / (toMs - fromMs),
    p99Ms: times[Math.floor(0.99 * times.length)]!,
    staleWatches: new Set(late.map(({ client }) => client)).size,
  };
}
