// Compares the programs' everyday figures, and judges those of this checkout.

import { rounded, table } from "../markdown.ts";
import { mean, times } from "../report.ts";
import type { Figure, Threshold } from "./scenes.ts";

export interface Sample extends Figure {
  readonly program: string;
}

const text = (value: number): string => (Number.isNaN(value) ? "-" : rounded(value));

function judge(
  { value, timesEtcd, growth }: Threshold,
  [etcd = Number.NaN, quoin = Number.NaN, other]: readonly number[],
): [threshold: string, verdict: string] {
  const limit = Math.min(
    value ?? Infinity,
    timesEtcd === undefined ? Infinity : timesEtcd * etcd,
    growth === undefined || other === undefined ? Infinity : other + growth,
  );
  if (limit === Infinity) return ["-", "-"];
  const threshold = timesEtcd === undefined ? text(limit) : times(timesEtcd);
  if (Number.isNaN(limit + quoin)) return [threshold, "failed"];
  return [threshold, quoin <= limit ? "holds" : "falls short"];
}

/** `others` names the further builds. A cell is the mean of the rounds. */
export function everydayTable(samples: readonly Sample[], others: readonly string[]): string {
  const groups = Map.groupBy(samples, ({ work, name }) => `${work}: ${name}`);
  const lines = [...groups].map(([title, group]) => {
    const values = ["etcd", "quoin", ...others].map((name) => {
      const rounds = group
        .filter(({ program }) => program === name)
        .flatMap(({ value }) => value ?? []);
      return rounds.length === 0 ? Number.NaN : mean(rounds);
    });
    const ratios = values.slice(1).map((value) => times(value / values[0]!));
    return [title, ...values.map(text), ...ratios, ...judge(group[0]!.threshold ?? {}, values)];
  });
  const builds = ["Quoin", ...others];
  const ratios = builds.map((name) => `${name} / etcd`);
  return table(["work", "etcd", ...builds, ...ratios, "threshold", "verdict"], lines);
}
