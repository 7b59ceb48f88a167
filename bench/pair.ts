// Starts a cluster of each program, and measures each workload on both, one right after the other.

import { execFileSync } from "node:child_process";
import type { Program } from "../rigs/members/member.ts";
import { type Cluster, startCluster } from "./cluster.ts";
import type { MemberCount, Ports, Row } from "./matrix.ts";
import { coldRound, label, type Measurement, type Sample } from "./report.ts";
import { type Load, measureWindow } from "./window.ts";

export interface Plan {
  readonly load: Load;
  /** The length of cold windows, and of all windows of a headline row. */
  readonly headlineSeconds: number;
  readonly rounds: number;
  /** Whether there is no time left to measure anything again. */
  readonly isLate: () => boolean;
}

/** A pair of windows is repeated if the hypervisor stole more than this share of the CPU time. */
const stolenShareMax = 0.01;
const pairsMax = 3;

export interface Subject {
  readonly program: Program;
  readonly label: Sample["program"];
}

type StartedCluster = Subject & Cluster;

interface Pair {
  readonly samples: readonly Sample[];
  readonly stolenShare: number;
}

/** The two windows are adjacent, so that changes in the machine's speed affect both. */
async function measurePair(
  clusters: readonly StartedCluster[],
  row: Row,
  about: Pick<Sample, "round" | "members">,
  load: Load,
): Promise<Pair> {
  const samples: Sample[] = [];
  for (const cluster of clusters) {
    const { program, label: who } = cluster;
    const what = { ...about, program: who, name: row.name };
    const name = `  ${program.name}, ${label(row.name, about.members)}${about.round === coldRound ? " (cold)" : ""}`;
    try {
      execFileSync("sync"); // the other server's writes must not count for this one
      const result = await measureWindow(load, cluster, row);
      samples.push({ ...what, result });
      console.error(`${name}: ${brief(result)}`);
    } catch (error) {
      samples.push({ ...what, failure: messageOf(error) });
      console.error(`${name}: FAILED: ${messageOf(error)}`);
    }
  }
  return { samples, stolenShare: Math.max(...samples.map((s) => s.result?.stolenShare ?? 0)) };
}

/**
 * Repeats a pair that lost CPU time to the hypervisor, regardless of its result, and keeps the pair that
 * lost least. Half a second of stolen time adds 10 ms or more to p99.
 */
async function measureCalmPair(
  clusters: readonly StartedCluster[],
  row: Row,
  about: Pick<Sample, "round" | "members">,
  { load, isLate }: Plan,
): Promise<readonly Sample[]> {
  let best: Pair | undefined;
  for (let pairs = 1; ; pairs++) {
    const pair = await measurePair(clusters, row, about, load);
    if (pair.samples.some((s) => s.failure !== undefined)) return pair.samples;
    if (best === undefined || pair.stolenShare < best.stolenShare) best = pair;
    if (best.stolenShare <= stolenShareMax || pairs === pairsMax || isLate()) {
      return best.samples.map((sample) => ({ ...sample, windows: pairs }));
    }
  }
}

/**
 * The rows on one new cluster of each program. The first row begins with a cold window, which cannot be
 * repeated. Rounds alternate the order of the programs.
 */
export async function measureRows(
  subjects: readonly Subject[],
  members: MemberCount,
  ports: Ports,
  rows: readonly Row[],
  plan: Plan,
): Promise<Sample[]> {
  await using stack = new AsyncDisposableStack();
  const clusters: StartedCluster[] = [];
  for (const subject of subjects)
    clusters.push({ ...subject, ...(await startCluster(subject.program, members, ports, stack)) });
  const samples: Sample[] = [];
  const long = { ...plan.load, seconds: plan.headlineSeconds };
  for (const row of rows) {
    if (row === rows[0]) {
      const about = { round: coldRound, members };
      const cold = await measurePair(clusters, row, about, { ...long, warmupSeconds: 0 });
      samples.push(...cold.samples);
    }
    const load = row.isHeadline ? long : plan.load;
    for (let round = 1; round <= plan.rounds; round++) {
      const order = round % 2 === 1 ? clusters : clusters.toReversed();
      samples.push(...(await measureCalmPair(order, row, { round, members }, { ...plan, load })));
    }
  }
  await Promise.all(clusters.flatMap((cluster) => cluster.members.map((member) => member.stop())));
  return samples;
}

export const messageOf = (error: unknown): string =>
  error instanceof Error ? error.message : String(error);

const brief = (r: Measurement): string =>
  `${r.rate.toFixed(r.rate < 100 ? 1 : 0)}/s, p50 ${r.p50Ms} ms, p99 ${r.p99Ms} ms, ` +
  `${r.cpuMicrosPerOp?.toFixed(1)} us, ${r.errors} errors, ${(100 * r.stolenShare).toFixed(1)} % stolen`;
