// Compares the programs' everyday figures, and judges those of this checkout.

import { rounded, table } from "../markdown.ts";
import { mean, times } from "../report.ts";
import type { Figure, Threshold } from "./scenes.ts";

export interface Sample extends Figure {
  readonly program: string;
}

const text = (value: number): string => (Number.isNaN(value) ? "-" : rounded(value));

interface Line {
  readonly title: string;
  /** The mean of the rounds for etcd, this checkout, and each further build. */
  readonly means: readonly number[];
  readonly threshold: Threshold;
}

function linesOf(samples: readonly Sample[], others: readonly string[]): Line[] {
  const groups = Map.groupBy(samples, ({ work, name }) => `${work}: ${name}`);
  return [...groups].map(([title, group]) => {
    const means = ["etcd", "quoin", ...others].map((name) => {
      const rounds = group
        .filter(({ program }) => program === name)
        .flatMap(({ value }) => value ?? []);
      return rounds.length === 0 ? Number.NaN : mean(rounds);
    });
    return { title, means, threshold: group[0]!.threshold ?? {} };
  });
}

/** `others` names the further builds. */
export function everydayTable(samples: readonly Sample[], others: readonly string[]): string {
  const lines = linesOf(samples, others).map(({ title, means }) => [
    title,
    ...means.map(text),
    ...means.slice(1).map((value) => times(value / means[0]!)),
  ]);
  const builds = ["Quoin", ...others];
  return table(["work", "etcd", ...builds, ...builds.map((name) => `${name} / etcd`)], lines);
}

/** For the terminal: a line for each figure that has a threshold. */
export function everydayVerdicts(samples: readonly Sample[], others: readonly string[]): string[] {
  return linesOf(samples, others).flatMap(({ title, means, threshold }) => {
    const { value, timesEtcd, growth } = threshold;
    const [etcd = Number.NaN, quoin = Number.NaN, other] = means;
    const limit = Math.min(
      value ?? Infinity,
      timesEtcd === undefined ? Infinity : timesEtcd * etcd,
      growth === undefined || other === undefined ? Infinity : other + growth,
    );
    if (limit === Infinity) return [];
    const measured = `${title}: ${text(quoin)}, threshold ${text(limit)}`;
    if (Number.isNaN(limit + quoin)) return `${measured}: failed`;
    return `${measured}: ${quoin <= limit ? "holds" : "falls short"}`;
  });
}
