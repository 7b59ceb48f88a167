// The table of the benchmark. A row's costs are Quoin's, then etcd's, then those of further builds.

import { rounded, table } from "../markdown.ts";
import { times } from "../report.ts";
import type { MeasuredRow } from "./rows.ts";
import type { Cost } from "./stage.ts";

const figures: readonly (keyof Cost)[] = ["timeMs", "cpuMs"];

/** Quoin's figure divided by etcd's. Infinite if one of them failed. */
function ratioOf({ costs: [own, rival] }: MeasuredRow, figure: keyof Cost): number {
  const hasBoth = typeof own === "object" && typeof rival === "object";
  return hasBoth ? own[figure] / rival[figure] : Number.POSITIVE_INFINITY;
}

const gapOf = (measured: MeasuredRow): number =>
  Math.max(...figures.map((figure) => ratioOf(measured, figure)));

export function cellsOf(measured: MeasuredRow): string[] {
  const { row, costs } = measured;
  const unit = row.size === 1 ? row.operation.unit.slice(0, -1) : row.operation.unit;
  return [
    row.name,
    `${row.size.toLocaleString("en")} ${unit}`,
    ...figures.flatMap((figure) => [
      costs.map((cost) => (cost === "failed" ? cost : rounded(cost[figure]))).join(" / "),
      times(ratioOf(measured, figure)),
    ]),
  ];
}

/** The worst gap comes first. */
export const breadthTable = (names: readonly string[], all: readonly MeasuredRow[]): string =>
  table(
    [names.join(" / "), "input", "time, ms", "time ratio", "CPU, ms", "CPU ratio"],
    all.toSorted((a, b) => gapOf(b) - gapOf(a)).map(cellsOf),
  );
