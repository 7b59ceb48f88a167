// Formats a run of bench/run.ts for bench/RESULTS.md.

import { table } from "./markdown.ts";
import type { Row } from "./matrix.ts";
import {
  type Comparison,
  compare,
  deviceText,
  type Run,
  rateText,
  stolenText,
  times,
  windowsText,
} from "./report.ts";

const columns = [
  "etcd, op/s",
  "Quoin, op/s",
  "rate (rounds)",
  "CPU per op",
  "p99",
  "ceiling",
  "device kB per op, Quoin / etcd",
];

function span([low, high]: readonly [number, number]): string {
  return Math.abs(high - low) < 0.005 || !Number.isFinite(low)
    ? ""
    : ` (${low.toFixed(2)}-${high.toFixed(2)})`;
}

function cellsOf(c: Comparison): string[] {
  if (c.verdict === "failed") return columns.map(() => "failed");
  return [
    rateText(c.a.rate),
    rateText(c.b.rate),
    `**${times(c.rate)}**${span(c.rateSpan)}`,
    times(c.cpu),
    times(c.p99),
    Number.isFinite(c.ceiling) ? `${c.ceiling.toFixed(1)}x` : "-",
    `${deviceText(c.b)} / ${deviceText(c.a)}`,
  ];
}

/** Leaves out the further builds, which a run that `--from` records may have. */
export function ratesTable({ about, samples }: Run, rows: readonly Row[]): string {
  const run = { about, samples: samples.filter(({ program }) => ["A", "B"].includes(program)) };
  const { machine, versions } = about;
  const all = compare(run, rows).toSorted((x, y) => y.members - x.members);
  const lines = all.map((c) => [c.name, `${c.members}`, ...cellsOf(c)]);
  const setup = `${machine}; ${versions.join("; ")}; ${windowsText(about)}.`;
  return [
    table(["workload", "members", ...columns], lines),
    `${setup} ${stolenText(run)}`.trimEnd(),
    ...all.flatMap((c) => c.failures.map((text) => `${c.name} failed: ${text}`)),
  ].join("\n\n");
}
