// The output of `top`: a table or JSON, and notes on what it lacks.

import { fromLatin1 } from "../../lib/bytes/bytes.ts";
import { formatMs } from "../../lib/text/duration.ts";
import { binarySize } from "../../lib/text/sizes.ts";
import { table } from "../../lib/text/table.ts";
import { shownName } from "../limits/command.ts";
import { bytesField, jsonLine, printable, shownKey } from "../print/index.ts";
import type { Rates, TopQuery } from "./rates.ts";
import { type Findings, labelsByUser } from "./survey.ts";

type TopColumn = readonly [title: string, cellOf: (rates: Rates) => string];

/** One long name would widen every row. JSON has the whole name. */
const cellLengthMax = 140;

const count = (rate: number): string =>
  Math.abs(rate) < 10 ? String(Number(rate.toPrecision(2))) : rate.toFixed(0);
const size = (rate: number): string =>
  (rate <= -0.5 ? "-" : "") + binarySize(Math.round(Math.abs(rate)));

const figureColumns: readonly TopColumn[] = [
  ["REQ/S", (it) => count(it.requests)],
  ["IN/S", (it) => size(it.bytesIn)],
  ["OUT/S", (it) => size(it.bytesOut)],
  ["KEYS/S", (it) => count(it.keys)],
  ["TIME", (it) => `${(it.busyUs / 1e4).toFixed(1)}%`],
  ["WATCHERS", (it) => String(it.watchers)],
  ["GROWTH/S", (it) => size(it.growth)],
  ["LEASES/S", (it) => count(it.leases)],
];
const overCapColumn: TopColumn = ["OVER-CAP/S", (it) => count(it.overCap)];

const userOf = ({ user }: Rates): string => user && shownName(user);
const clientOf = (rates: Rates): string => userOf(rates) || oneLine(rates.address);
const orOthers =
  (cellOf: TopColumn[1]): TopColumn[1] =>
  (rates) =>
    rates.others ? "(others)" : cellOf(rates);

const nameColumns: Readonly<Record<TopQuery["by"], readonly TopColumn[]>> = {
  client: [["CLIENT", orOthers(clientOf)]],
  connection: [
    ["MEMBER", (it) => oneLine(it.member)],
    ["ADDRESS", orOthers((it) => oneLine(it.address))],
    ["USER", userOf],
  ],
  prefix: [
    ["PREFIX", orOthers((it) => it.prefix && shownKey(fromLatin1(it.prefix)))],
    ["TOP CLIENT", clientOf],
  ],
};

const oneLine = (text: string): string => printable(text).replaceAll("\n", "\\n");
const clipped = (cell: string): string =>
  cell.length > cellLengthMax ? `${cell.slice(0, cellLengthMax).toWellFormed()}...` : cell;

/** The column of opaque labels, if the metrics have any. No series stands for a row of `--by=prefix`. */
function labelColumns(findings: Findings, { by }: TopQuery): TopColumn[] {
  const labels = labelsByUser(findings);
  return labels.size === 0 || by === "prefix"
    ? []
    : [["LABEL", ({ user }) => labels.get(user) ?? ""]];
}

export function tableText(rows: readonly Rates[], findings: Findings, query: TopQuery): string {
  const { members } = findings;
  const coveredMs = Math.max(...members.map(({ usage }) => usage.coveredMs));
  if (coveredMs === 0) return "No member has figures for that time.\n";
  const span = formatMs(Math.round(coveredMs / 1000) * 1000);
  const time =
    query.agoMs > 0 ? `${span}, until ${formatMs(query.agoMs)} ago,` : `the last ${span}`;
  const title = oneLine(`Rates over ${time} on ${members.map(({ name }) => name).join(", ")}`);
  if (rows.length === 0) {
    return `${title}\n\nNo requests${query.client && ` of ${shownName(query.client)}`}.\n`;
  }
  const hasCap = rows.some(({ overCap }) => overCap > 0);
  const columns = [
    ...figureColumns,
    ...(hasCap ? [overCapColumn] : []),
    ...labelColumns(findings, query),
    ...nameColumns[query.by],
  ];
  const cells = rows.map((row) => columns.map(([, cellOf]) => clipped(cellOf(row))));
  return `${title}\n\n${table(
    columns.map(([name]) => name),
    cells,
  )}`;
}

/** Sums up the lightest rows until the text fits, or the heaviest would scroll out of sight. */
export function fitted(
  textOf: (rowsMax: number) => string,
  rowsMax: number,
  { rows, columns }: { readonly rows?: number; readonly columns?: number },
): string {
  const text = textOf(rowsMax);
  if (!rows || !columns || rowsMax === 1) return text;
  const heights = text.split("\n").map((line) => Math.ceil(line.length / columns) || 1);
  const fits = heights.reduce((a, b) => a + b) <= rows;
  return fits ? text : fitted(textOf, rowsMax - 1, { rows, columns });
}

/** A line for each row, and a summary. */
export function jsonText(rows: readonly Rates[], findings: Findings, { by }: TopQuery): string {
  const { members, missing, listProblem } = findings;
  const covered = members.map(({ name, usage }) => ({ name, seconds: usage.coveredMs / 1000 }));
  const labels = by === "prefix" ? undefined : labelsByUser(findings);
  const records = [
    ...rows.map((row) => ({
      ...nameRecord(row, by),
      label: labels?.get(row.user),
      ...figureRecord(row),
    })),
    { summary: { members: covered, missing, listProblem } },
  ];
  return records.map((record) => `${jsonLine(record)}\n`).join("");
}

function nameRecord({ user, address, prefix, member, others }: Rates, by: TopQuery["by"]): object {
  if (others) return { others };
  if (by === "connection") return { member, address, ...(user && { user }) };
  const client = user ? { user } : { host: address };
  return by === "client"
    ? client
    : { ...bytesField("prefix", fromLatin1(prefix)), topClient: client };
}

function figureRecord(rates: Rates): object {
  const short = (rate: number): number => Number(rate.toPrecision(6));
  return {
    requestsPerSecond: short(rates.requests),
    bytesInPerSecond: short(rates.bytesIn),
    bytesOutPerSecond: short(rates.bytesOut),
    keysPerSecond: short(rates.keys),
    busyRatio: short(rates.busyUs / 1e6),
    watchers: rates.watchers,
    growthBytesPerSecond: short(rates.growth),
    leasesPerSecond: short(rates.leases),
    overCapPerSecond: short(rates.overCap),
  };
}

/** Says whose clients the output lacks. Empty if it is complete. */
export function notesText({ members, missing, listProblem }: Findings, query: TopQuery): string {
  const notes = missing.map(({ name, reason }) => `Missing ${name}: ${reason}`);
  if (missing.length > 0)
    notes.push("The clients of a missing member are not counted, not even their writes.");
  if (listProblem !== undefined) {
    notes.push(
      `Only the given endpoints were asked, because none lists the members: ${listProblem}`,
    );
  }
  for (const { name, usage } of members) {
    if (usage.coveredMs >= query.spanMs) continue;
    notes.push(
      `${name} has figures for only ${Math.floor(usage.coveredMs / 1000)}s of the span. They begin with its last start.`,
    );
  }
  return notes.map((note) => `${oneLine(note)}\n`).join("");
}

/** Why no member has answered. A reason that all share is given once. */
export function failureText({ missing }: Findings): string {
  const reasons = [...Map.groupBy(missing, ({ reason }) => reason)].map(
    ([reason, all]) => `${all.map(({ name }) => name).join(", ")}: ${reason}`,
  );
  return oneLine(`no figures from ${reasons.join("; ")}`);
}
