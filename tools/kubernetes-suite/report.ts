// Compares what Kubernetes' tests did on the two stores.

import type { Outcome, Result } from "../etcd-suite/go-test.ts";

export const stores = ["Quoin", "etcd"] as const;
export type Store = (typeof stores)[number];

export interface Attempt extends Result {
  /** As the store itself has counted them. */
  readonly puts: number;
}

/** Adds up the metrics pages of one test's stores. Pages of the other kind of store count as 0. */
export function putsIn(metrics: string, store: Store): number {
  const answered: Store = /^quoin_version\b/m.test(metrics) ? "Quoin" : "etcd";
  if (answered !== store) return 0;
  const counters = metrics.matchAll(/^etcd_mvcc_put_total (\S+)$/gm);
  return [...counters].reduce((sum, [, puts]) => sum + Number(puts), 0);
}

/** The attempts at one test, oldest first. The last one counts. */
export type Attempts = Record<Store, Attempt[]>;

export interface Package {
  readonly name: string;
  /** One entry for each test, also if it has not run. */
  readonly tests: readonly Attempts[];
}

type Pair = Record<Store, Attempt>;

function runOnBoth({ tests }: Package): Pair[] {
  return tests.flatMap((attempts) => {
    const [Quoin, etcd] = stores.map((store) => attempts[store].at(-1));
    return Quoin && etcd ? [{ Quoin, etcd }] : [];
  });
}

function outcomesOf({ test, outcome, cases }: Result): Map<string, Outcome> {
  return new Map([{ name: test, outcome }, ...cases].map((one) => [one.name, one.outcome]));
}

function differencesOf(pair: Pair): string[] {
  const quoin = outcomesOf(pair.Quoin);
  const etcd = outcomesOf(pair.etcd);
  return [...new Set([...quoin.keys(), ...etcd.keys()])]
    .filter((name) => quoin.get(name) !== etcd.get(name))
    .map(
      (name) =>
        `${name}: ${quoin.get(name) ?? "not run"} on Quoin, ${etcd.get(name) ?? "not run"} on etcd`,
    );
}

/** Every test and subtest that differs, and every test that proves nothing because it fails on both. */
export function findings(suite: Package): string[] {
  return runOnBoth(suite)
    .flatMap((pair) => {
      const bothFailed = stores.every((store) => pair[store].outcome === "failed");
      return [
        ...(bothFailed ? [`${pair.Quoin.test}: failed on both`] : []),
        ...differencesOf(pair),
      ];
    })
    .map((line) => `${suite.name} ${line}`);
}

/** Names the repeated tests, so that --resume hides no failure. */
export function repeats({ name, tests }: Package): string[] {
  return tests.flatMap((attempts) =>
    stores
      .filter((store) => attempts[store].length > 1)
      .map((store) => {
        const outcomes = attempts[store].map(({ outcome }) => outcome).join(", then ");
        return `${name} ${attempts[store][0]?.test} on ${store}: ${outcomes}`;
      }),
  );
}

/** Names the tests that say nothing about a store, because they need none or embed their own etcd. */
export function withoutPuts(suite: Package): string[] {
  return runOnBoth(suite).flatMap((pair) => {
    const unused = stores.filter((store) => pair[store].puts === 0).join(" or ");
    return unused ? [`${suite.name} ${pair.Quoin.test}: no put counted by ${unused}`] : [];
  });
}

function tally(results: readonly Result[]): string {
  return [...Map.groupBy(results, ({ outcome }) => outcome)]
    .map(([outcome, group]) => `${group.length} ${outcome}`)
    .join(", ");
}

/** A Markdown table. It counts only the tests that ran on both stores. */
export function table(packages: readonly Package[]): string {
  const head = ["Package", "Tests run", "Subtests", ...stores, "Differences", "Puts to Quoin"];
  const rows = packages.map((suite) => {
    const pairs = runOnBoth(suite);
    return [
      `\`${suite.name}\``,
      `${pairs.length} of ${suite.tests.length}`,
      pairs.flatMap((pair) => pair.Quoin.cases).length.toLocaleString("en"),
      ...stores.map((store) => tally(pairs.map((pair) => pair[store]))),
      pairs.flatMap(differencesOf).length,
      pairs.reduce((sum, pair) => sum + pair.Quoin.puts, 0).toLocaleString("en"),
    ];
  });
  return [head, head.map(() => "---"), ...rows].map((row) => `| ${row.join(" | ")} |`).join("\n");
}
