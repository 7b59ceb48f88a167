/** The figures that are counted for a client or a prefix, and how they compare. */

/** src/proto/schema/usagepb.proto describes the fields. `prefix` is latin1. */
export interface RowName {
  readonly user: string;
  readonly address: string;
  readonly prefix: string;
  readonly others: boolean;
}

export interface Figures {
  requests: number;
  bytesIn: number;
  bytesOut: number;
  keys: number;
  busyUs: number;
  watchers: number;
  growth: number;
  leases: number;
  overCap: number;
}

export interface Row extends RowName, Figures {}

export const newRow = ({ user, address, prefix, others }: RowName): Row => ({
  user,
  address,
  prefix,
  others,
  requests: 0,
  bytesIn: 0,
  bytesOut: 0,
  keys: 0,
  busyUs: 0,
  watchers: 0,
  growth: 0,
  leases: 0,
  overCap: 0,
});

export function add(sum: Figures, part: Readonly<Figures>): void {
  sum.requests += part.requests;
  sum.bytesIn += part.bytesIn;
  sum.bytesOut += part.bytesOut;
  sum.keys += part.keys;
  sum.busyUs += part.busyUs;
  sum.watchers += part.watchers;
  sum.growth += part.growth;
  sum.leases += part.leases;
  sum.overCap += part.overCap;
}

/**
 * Puts different kinds of load on one scale: each figure is divided by a rate that would trouble a
 * member, and the largest quotient counts. So a leak of leases ranks high, although it takes little time.
 */
export const loadOf = (f: Readonly<Figures>, seconds: number): number =>
  Math.max(
    f.requests / seconds / 50_000,
    (f.bytesIn + f.bytesOut) / seconds / 200e6,
    f.busyUs / seconds / 1e6,
    f.growth / seconds / 2e6,
    f.leases / seconds / 500,
    f.watchers / 100_000,
  );
