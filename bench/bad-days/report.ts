// The tables: each cell has both stores' figures over the runs, and a verdict.

import { table } from "../markdown.ts";
import type { Counts, Outcome } from "./figures.ts";
import { clientNames, isAboutLimits, type Row } from "./rows.ts";

/** An outcome for each run. That of a trial that failed is undefined. */
type Runs = readonly (Outcome | undefined)[];

export interface Comparison {
  readonly row: Row;
  readonly quoin: Runs;
  readonly etcd: Runs;
}

type Verdict = "better" | "same" | "worse" | "unknown";

const columns: readonly (readonly [keyof Counts, string])[] = [
  ["failedRequests", "failed requests"],
  ["lostLeases", "lost leases"],
  ["staleWatches", "stale watches"],
  ["recoverySeconds", "recovery, s"],
];

const marks: Record<Verdict, string> = {
  better: " better",
  same: "",
  worse: " **worse**",
  unknown: "",
};

/** With fewer puts, one stall decides the p99. */
const hasP99 = ({ seconds, traffic }: Row): boolean =>
  seconds * traffic.putsPerSecond * traffic.members >= 10_000;

/** NaN stands for a run without a figure. */
function verdictOf(quoin: readonly number[], etcd: readonly number[]): Verdict {
  if ([...quoin, ...etcd].some(Number.isNaN)) return "unknown";
  if (Math.min(...quoin) > Math.max(...etcd)) return "worse";
  return Math.max(...quoin) < Math.min(...etcd) ? "better" : "same";
}

function spreadOf(figures: readonly number[]): string {
  if (figures.some(Number.isNaN)) return "no result";
  const sorted = figures.toSorted((a, b) => a - b);
  const least = sorted[0];
  const median = sorted[sorted.length >> 1];
  const most = sorted.at(-1);
  return least === most ? `${median}` : `${median} (${least}–${most})`;
}

export function reportOf(comparisons: readonly Comparison[]): {
  text: string;
  cells: Record<Verdict, number>;
} {
  const cells = { better: 0, same: 0, worse: 0, unknown: 0 };
  const cellOf = (
    { quoin, etcd }: Comparison,
    figureOf: (outcome: Outcome) => number | undefined,
  ): string => {
    const figuresOf = (runs: Runs): number[] =>
      runs.map((outcome) => (outcome && figureOf(outcome)) ?? Number.NaN);
    const ours = figuresOf(quoin);
    const theirs = figuresOf(etcd);
    const verdict = verdictOf(ours, theirs);
    cells[verdict]++;
    return `${spreadOf(ours)} / ${spreadOf(theirs)}${marks[verdict]}`;
  };
  const lines = comparisons.flatMap((comparison) =>
    comparison.row.traffic.kinds.map((kind, i) => [
      i === 0 ? comparison.row.name : "",
      clientNames[kind],
      ...columns.map(([count]) => cellOf(comparison, ({ counts }) => counts[kind]?.[count])),
    ]),
  );
  const limitLines = comparisons
    .filter(({ row }) => isAboutLimits(row))
    .map((comparison) => [
      comparison.row.name,
      cellOf(comparison, ({ endedMembers }) => endedMembers),
      comparison.row.trouble.kind === "limitedDisk"
        ? cellOf(comparison, ({ longestPutSeconds }) => longestPutSeconds)
        : "-",
      hasP99(comparison.row) ? cellOf(comparison, ({ putP99Ms }) => putP99Ms) : "-",
    ]);
  const header = ["Quoin / etcd", "clients", ...columns.map(([, title]) => title)];
  const unknown = cells.unknown > 0 ? ` Cells without a result: ${cells.unknown}.` : "";
  const summary = `Cells in which Quoin is worse: ${cells.worse}. Better: ${cells.better}. Equal or within the spread: ${cells.same}.${unknown}`;
  const parts = [summary, table(header, lines)];
  if (limitLines.length > 0)
    parts.push(
      table(["Quoin / etcd", "ended members", "longest put, s", "p99 of puts, ms"], limitLines),
    );
  return { text: parts.join("\n\n"), cells };
}
