/** The metrics of the clients that load a member most. */
import type { Registry } from "prom-client";
import { add, type Figures, hostOf, loadOf, newRow, type Row } from "../../core/usage/index.ts";
import type { Member } from "../../server/index.ts";
import { opaqueLabel, showsNames } from "../metric-labels.ts";
import { addReadings, type Labels } from "./page-metrics.ts";

/** So many clients have series. The rest are summed up under the label "(others)". */
const clientsMax = 10;
const spanMs = 60_000;

const gauges: readonly (readonly [
  name: string,
  help: string,
  of: (f: Figures, seconds: number) => number,
])[] = [
  ["requests_per_second", "Requests", (f, s) => f.requests / s],
  ["bytes_per_second", "Bytes of requests and responses", (f, s) => (f.bytesIn + f.bytesOut) / s],
  ["keys_per_second", "Keys scanned, read or written", (f, s) => f.keys / s],
  ["busy_ratio", "The share of the main thread's time", (f, s) => f.busyUs / 1e6 / s],
  ["watchers", "Open watchers", (f) => f.watchers],
  ["growth_bytes_per_second", "Bytes added to the quota's count", (f, s) => f.growth / s],
  ["over_cap_per_second", "Requests over the user's cap", (f, s) => f.overCap / s],
];

interface TopClients {
  readonly seconds: number;
  readonly rows: readonly (readonly [Labels, Figures])[];
}

/** A client is a user, or else a host. */
function clientLabel(member: Member, { user, address }: Row): string {
  if (user === "") return hostOf(address);
  return showsNames(member) ? user : (opaqueLabel(member, "user", user) ?? "(others)");
}

function topClients(member: Member): TopClients {
  const report = member.clients.report(spanMs);
  const seconds = Math.max(1, report.coveredMs / 1000);
  const others = newRow({ user: "", address: "", prefix: "", others: true });
  const sums = new Map<string, Row>();
  for (const row of report.clients) {
    const client = clientLabel(member, row);
    const sum = row.others || client === "(others)" ? others : (sums.get(client) ?? newRow(row));
    if (sum !== others) sums.set(client, sum);
    add(sum, row);
  }
  const sorted = [...sums].sort(([, a], [, b]) => loadOf(b, seconds) - loadOf(a, seconds));
  for (const [, row] of sorted.splice(clientsMax)) add(others, row);
  sorted.push(["(others)", others]);
  return { seconds, rows: sorted.map(([client, row]) => [{ client }, row]) };
}

export function addClientMetrics(registry: Registry, member: () => Member | undefined): void {
  /** The registry reads all gauges of a page in one turn. */
  let top: TopClients | undefined;
  const read = (running: Member): TopClients => {
    if (top === undefined) {
      queueMicrotask(() => {
        top = undefined;
      });
    }
    top ??= topClients(running);
    return top;
  };
  for (const [name, help, of] of gauges) {
    const text = `${help}, for the ${clientsMax} heaviest clients of the last minute.`;
    addReadings(registry, "gauge", `quoin_top_client_${name}`, text, () => {
      const running = member();
      if (running === undefined) return [];
      const { rows, seconds } = read(running);
      return rows.map(([labels, figures]) => [labels, of(figures, seconds)] as const);
    });
  }
}
