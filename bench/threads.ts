// Compares Quoin without and with client threads, and derives its rate on more cores.
//
//   npm run bench -- threads [--seconds N] [--docs]

import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type Member, toolFolder } from "../rigs/members/member.ts";
import { createCluster } from "./cluster.ts";
import { table } from "./markdown.ts";
import { fullSizes, type MemberCount, rows } from "./matrix.ts";
import { exitOnSignals, machine, parseFlags, quoinVersion, shipped } from "./processes.ts";
import { label, times } from "./report.ts";
import { record } from "./summary.ts";
import { type Load, measureWindow } from "./window.ts";

const { values } = parseFlags({
  options: {
    seconds: { type: "string", default: "5" },
    docs: { type: "boolean", default: false },
  },
});
const measured = rows.filter((row) => row.ports === "tls" && ["put", "get"].includes(row.workload));

/** The CPU time of the members' threads, by thread id. A main thread has the id of its process. */
function threadMicros(members: readonly Member[]): Map<number, number> {
  const files = members.flatMap(({ pid }) => globSync(`/proc/${pid}/task/*/schedstat`));
  return new Map(
    files.map((file) => [
      Number(file.split("/")[4]),
      Number.parseInt(readFileSync(file, "utf8"), 10) / 1000,
    ]),
  );
}

interface Result {
  readonly workload: string;
  readonly threads: number;
  readonly rate: number;
  /** CPU microseconds an operation: of the busiest main thread, and of the busiest other thread. */
  readonly busiest: readonly number[];
}

async function measure(load: Load, count: MemberCount, threads: number): Promise<Result[]> {
  await using stack = new AsyncDisposableStack();
  const command = [...shipped.command, `--quoin-client-threads=${threads}`] as const;
  const cluster = await createCluster({ ...shipped, command }, count, "tls", stack);
  const { members } = cluster;
  for (const member of members) member.start();
  await Promise.all(members.map((member) => member.ready()));
  const results: Result[] = [];
  for (const row of measured) {
    // The first window writes the keys, and lets V8 compile.
    await measureWindow(load, cluster, row);
    const before = threadMicros(members);
    const { ops, rate } = await measureWindow(load, cluster, row);
    const spent = [...threadMicros(members)].map(([id, micros]) => ({
      isMain: members.some(({ pid }) => pid === id),
      micros: (micros - (before.get(id) ?? 0)) / ops,
    }));
    const busiest = [true, false].map((isMain) =>
      Math.max(...spent.filter((thread) => thread.isMain === isMain).map(({ micros }) => micros)),
    );
    results.push({ workload: label(row.name, count), threads, rate, busiest });
  }
  return results;
}

const folder = toolFolder("bench");
if (folder === undefined) {
  console.error("bench: building the load generator needs Go");
  process.exit(2);
}
exitOnSignals();
const seconds = Number(values.seconds);
const load = { tool: join(folder, "bench"), sizes: fullSizes, seconds, warmupSeconds: 0 };
const results: Result[] = [];
for (const count of [3, 1] as const) {
  for (const threads of [0, 3]) results.push(...(await measure(load, count, threads)));
}
const lines = [...Map.groupBy(results, ({ workload }) => workload).values()].flatMap((group) =>
  group.map(({ workload, threads, rate, busiest }) => [
    workload,
    `${threads}`,
    times(rate / (group[0] as Result).rate),
    ...busiest.map((micros) => micros.toFixed(1)),
    `${Math.round(1000 / Math.max(...busiest)) * 1000}`,
  ]),
);
const head = [
  "workload",
  "client threads",
  "rate on two cores, relative",
  "CPU us/op, main thread",
  "CPU us/op, busiest other",
  "op/s on eight cores, derived",
];
const sorted = lines.toSorted(([a = ""], [b = ""]) => a.localeCompare(b));
const text = `${table(head, sorted)}\n\n${machine()}; ${quoinVersion()}; one round of ${seconds} s.`;
console.log(text);
if (values.docs) record({ threads: text });
