// Merges the members' rows into rates per second, by client, connection or prefix.

import type { usagepb } from "../../client/noisy-clients/index.ts";
import { add, type Figures, hostOf, loadOf, newRow, type RowName } from "../../core/usage/index.ts";
import { toLatin1 } from "../../lib/bytes/bytes.ts";
import type { MemberUsage } from "./survey.ts";

export const views = ["client", "connection", "prefix"] as const;

export const orders = {
  load: (rates) => loadOf(rates, 1),
  requests: (rates) => rates.requests,
  bytes: (rates) => rates.bytesIn + rates.bytesOut,
  keys: (rates) => rates.keys,
  time: (rates) => rates.busyUs,
  watchers: (rates) => rates.watchers,
  growth: (rates) => rates.growth,
  leases: (rates) => rates.leases,
  "over-cap": (rates) => rates.overCap,
} satisfies Record<string, (rates: Figures) => number>;

export interface TopQuery {
  readonly by: (typeof views)[number];
  /** A user, or the host of a client without one. Empty for all. */
  readonly client: string;
  readonly sort: keyof typeof orders;
  readonly spanMs: number;
  readonly agoMs: number;
  readonly rowsMax: number;
}

/**
 * All figures are per second, except `watchers`. A prefix's row names its heaviest client.
 * Only a connection's row has a member and a port.
 */
export interface Rates extends RowName, Figures {
  readonly member: string;
}

const noName: RowName = { user: "", address: "", prefix: "", others: true };

/** The heaviest first. A last row with `others` has what the members or `rowsMax` have left out. */
export function ratesOf(members: readonly MemberUsage[], query: TopQuery): Rates[] {
  const { by, client, sort, spanMs, rowsMax } = query;
  // Members widen the span differently. One that was down for a part of it had no load then.
  const leastMs = Math.min(spanMs, Math.max(1, ...members.map(({ usage }) => usage.coveredMs)));
  const parts = members
    .flatMap(({ name, usage }) =>
      (by === "prefix" ? usage.prefixes : usage.clients).map((row) =>
        perSecond(row, Math.max(usage.coveredMs, leastMs) / 1000, by === "connection" ? name : ""),
      ),
    )
    .filter(({ user, address }) => client === "" || (user || hostOf(address)) === client);
  const sums = (rows: readonly Rates[], keyOf: (row: Rates) => string): Rates[] =>
    [...Map.groupBy(rows, keyOf).values()]
      .map((group) => sumOf(group[0] as Rates, group))
      .sort((a, b) => orders[sort](b) - orders[sort](a));
  let rows = sums(
    parts.filter(({ others }) => !others),
    ({ user, address, prefix, member }) => JSON.stringify([user, address, prefix, member]),
  );
  if (by === "prefix") rows = sums(rows, ({ prefix }) => prefix);
  // A sum of many light connections would hide the one heavy connection.
  if (by === "connection") rows.sort((a, b) => Number(isSum(a)) - Number(isSum(b)));
  const rest = [...rows.splice(rowsMax), ...parts.filter(({ others }) => others)];
  return rest.length === 0 ? rows : [...rows, sumOf({ ...noName, member: "" }, rest)];
}

const isSum = ({ address }: Rates): boolean => address !== "@" && address === hostOf(address);

function sumOf(name: RowName & Pick<Rates, "member">, rows: readonly Rates[]): Rates {
  const sum = { ...newRow(name), member: name.member };
  for (const row of rows) add(sum, row);
  return sum;
}

/** Without a `member`, the row is named after its client. */
function perSecond(row: usagepb.Usage, seconds: number, member: string): Rates {
  const host = row.user === "" ? hostOf(row.address) : "";
  return {
    ...row,
    member,
    address: member === "" ? host : row.address,
    prefix: toLatin1(row.prefix),
    requests: row.requests / seconds,
    bytesIn: row.bytesIn / seconds,
    bytesOut: row.bytesOut / seconds,
    keys: row.keys / seconds,
    busyUs: row.busyUs / seconds,
    growth: row.growth / seconds,
    leases: row.leases / seconds,
    overCap: row.overCap / seconds,
  };
}
