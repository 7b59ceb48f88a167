// Writes the benchmark's tables and its chart into docs/performance.md.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { chart } from "./chart.ts";
import { table, withPart } from "./markdown.ts";
import type { Row } from "./matrix.ts";
import { type Comparison, compare, type Run, rateText, stolenText, times } from "./report.ts";

const rounded = (ratio: number): number => Number(ratio.toFixed(2));

function aimText({ aim }: Row): string {
  if (aim === undefined) return "";
  return `${rounded(aim.rate)}x${aim.cpu === undefined ? "" : `, CPU ${rounded(aim.cpu)}x`}`;
}

function span([low, high]: readonly [number, number]): string {
  return Math.abs(high - low) < 0.005 || !Number.isFinite(low)
    ? ""
    : ` (${low.toFixed(2)}-${high.toFixed(2)})`;
}

function summary(list: readonly Comparison[]): string {
  return table(
    ["workload", "op/s", "rate (rounds)", "CPU per op", "p99", "ceiling", "aim", "verdict"],
    list.map((c) => [
      c.row.name,
      rateText(c.b.rate),
      `**${times(c.rate)}**${span(c.rateSpan)}`,
      times(c.cpu),
      times(c.p99),
      Number.isFinite(c.ceiling) ? `${c.ceiling.toFixed(1)}x` : "-",
      aimText(c.row),
      c.verdict === "no aim" ? "" : c.verdict,
    ]),
  );
}

const isHeadline = (c: Comparison): boolean => c.row.isHeadline === true && c.members === 3;

/** The measured parts, without their markers. Each row is in one of them. */
export function measuredParts(
  run: Run,
  rows: readonly Row[],
): Record<"headline" | "results", string> {
  const { about } = run;
  const all = compare(run, rows);
  const aims = all.filter((c) => c.row.aim !== undefined);
  const held = aims.filter((c) => c.verdict === "holds").length;
  const results = [`**${held} of ${aims.length} aims hold**, counting the five rows above.`];
  for (const members of [3, 1] as const) {
    const list = all.filter((c) => c.members === members && !isHeadline(c));
    const title = members === 1 ? "One member" : "Three members";
    if (list.length > 0) results.push(`### ${title}`, summary(list));
  }
  results.push(...all.flatMap((c) => c.failures.map((text) => `${c.row.name} failed: ${text}`)));
  const method = `${about.machine}; ${about.versions.join("; ")}; ${about.rounds} round(s) of ${about.seconds} s.`;
  return {
    headline: `${summary(all.filter(isHeadline))}\n\n${method} ${stolenText(run)}`.trimEnd(),
    results: results.join("\n\n"),
  };
}

/** Writes the page and its chart under `docs`; returns the files' names. */
export function writePage(docs: string, run: Run, rows: readonly Row[]): string[] {
  const [file, picture] = [join(docs, "performance.md"), join(docs, "performance.svg")];
  const { headline, results } = measuredParts(run, rows);
  const page = withPart(readFileSync(file, "utf8"), "headline", headline);
  writeFileSync(file, withPart(page, "results", results));
  const title = "Three members beside etcd: right of 1x is better";
  writeFileSync(picture, chart(title, run.about.machine, compare(run, rows).filter(isHeadline)));
  return [file, picture];
}
