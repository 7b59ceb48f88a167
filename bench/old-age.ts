// Compares an old cluster with a young one. V8 keeps integers from 2^31 on as floating-point numbers.
//
//   npm run bench -- old-age [--seconds N] [--starts N] [--alone]

import { join } from "node:path";
import { toolFolder } from "../rigs/members/member.ts";
import { makeOld, runningSince } from "../rigs/members/old-age.ts";
import { type Cluster, createCluster } from "./cluster.ts";
import { table } from "./markdown.ts";
import { quickSizes, rows } from "./matrix.ts";
import {
  exitOnSignals,
  machine,
  parseFlags,
  positive,
  quoinVersion,
  refuse,
  shipped,
} from "./processes.ts";
import { type Measurement, median } from "./report.ts";
import { type Load, measureWindow } from "./window.ts";

const { values } = parseFlags({
  options: {
    seconds: { type: "string", default: "2" },
    starts: { type: "string", default: "5" },
    alone: { type: "boolean" },
  },
});
const seconds = positive("--seconds", values.seconds);
const starts = Number(values.starts);
if (!Number.isInteger(starts) || starts < 1)
  refuse(`--starts must be a whole number, 1 or more; it is ${values.starts}`);
const measured = rows.filter((row) => row.ports === "tls" && row.clients === 1000);

interface Pair {
  readonly workload: string;
  readonly young: Measurement;
  readonly old: Measurement;
}

async function start(isOld: boolean, stack: AsyncDisposableStack): Promise<Cluster> {
  const cluster = await createCluster(shipped, values.alone ? 1 : 3, "tls", stack);
  const { members } = cluster;
  if (isOld) await makeOld(members, { revision: 2 ** 32, index: 2 ** 32, term: 1000 });
  // The young members pay for the replaced clock too.
  for (const member of members) member.start({ env: runningSince(isOld ? 51 * 86_400_000 : 0) });
  await Promise.all(members.map((member) => member.ready()));
  return cluster;
}

async function measure(load: Load, isOldFirst: boolean): Promise<Pair[]> {
  await using stack = new AsyncDisposableStack();
  const clusters = [await start(isOldFirst, stack), await start(!isOldFirst, stack)] as const;
  const pairs: Pair[] = [];
  for (const row of measured) {
    const first = await measureWindow(load, clusters[0], row);
    const second = await measureWindow(load, clusters[1], row);
    const [old, young] = isOldFirst ? [first, second] : [second, first];
    console.error(`${row.name}: ${cpuOf(young).toFixed(1)} us young, ${cpuOf(old).toFixed(1)} old`);
    pairs.push({ workload: row.name, young, old });
  }
  return pairs;
}

const cpuOf = ({ cpuMicrosPerOp }: Measurement): number => cpuMicrosPerOp ?? Number.NaN;
const spread = (ratios: readonly number[]): string =>
  `${median(ratios).toFixed(2)} (${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)})`;

const tool = join(toolFolder("bench") ?? refuse("building the load generator needs Go"), "bench");
exitOnSignals();
const load = { tool, sizes: quickSizes, seconds, warmupSeconds: seconds };
const all: Pair[] = [];
for (let i = 0; i < starts; i++) all.push(...(await measure(load, i % 2 === 1)));
const lines = [...Map.groupBy(all, ({ workload }) => workload)].map(([workload, pairs]) => [
  workload,
  median(pairs.map(({ young }) => cpuOf(young))).toFixed(1),
  median(pairs.map(({ old }) => cpuOf(old))).toFixed(1),
  spread(pairs.map(({ young, old }) => cpuOf(old) / cpuOf(young))),
  spread(pairs.map(({ young, old }) => old.rate / young.rate)),
]);
const head = ["workload", "CPU us/op, young", "CPU us/op, old", "CPU, ratio", "rate, ratio"];
console.log(
  `${table(head, lines)}\n\n${machine()}; ${quoinVersion()}; ${starts} starts, windows of ${seconds} s.`,
);
