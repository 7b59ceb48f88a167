// What features cost in the rates benchmark: Quoin beside itself, in alternating windows on one member each.
//
//   npm run bench -- costs [--commit HASH]... [--only REGEXP] [--rounds N] [--seconds N]

import { join } from "node:path";
import { parseArgs } from "node:util";
import { type Program, quoin, toolFolder, unpack } from "../rigs/members/member.ts";
import { QuotasClient } from "../src/client/quotas/index.ts";
import { type Cluster, createCluster } from "./cluster.ts";
import { table } from "./markdown.ts";
import { fullSizes, rows } from "./matrix.ts";
import { exitOnSignals, machine, temporaryFolder } from "./processes.ts";
import { type Measurement, rateText, times } from "./report.ts";
import { measureWindow } from "./window.ts";

const { values } = parseArgs({
  options: {
    commit: { type: "string", multiple: true, default: [] },
    only: { type: "string", default: "^put, 1000 clients" },
    rounds: { type: "string", default: "9" },
    seconds: { type: "string", default: "2" },
  },
});

async function start(program: Program, stack: AsyncDisposableStack): Promise<Cluster> {
  const cluster = await createCluster(program, 1, "plain", stack);
  cluster.members[0]!.start();
  await cluster.members[0]!.ready();
  return cluster;
}

/** Each covers 100 of the workload's keys, which fill about half of it. */
async function setQuotas(cluster: Cluster): Promise<Cluster> {
  using client = cluster.members[0]!.client();
  for (let i = 0; i < 1000; i++) {
    const prefix = Buffer.from(`/bench/${String(i).padStart(8, "0")}`);
    await new QuotasClient(client).set({ prefix, bytes: 55_000, keys: 200 });
  }
  return cluster;
}

const median = (all: readonly number[]): number => all.toSorted((a, b) => a - b)[all.length >> 1]!;

exitOnSignals();
const folder = toolFolder("bench");
if (folder === undefined) throw new Error("the load generator needs Go");
const load = {
  tool: join(folder, "bench"),
  sizes: fullSizes,
  seconds: Number(values.seconds),
  warmupSeconds: 0.5,
};
await using stack = new AsyncDisposableStack();
const clusters = new Map([
  ["this checkout", await start(quoin, stack)],
  ["with 1000 quotas", await setQuotas(await start(quoin, stack))],
]);
for (const name of values.commit) {
  const entry = join(unpack(name, temporaryFolder(stack)), "src", "bin", "quoin.ts");
  clusters.set(name, await start({ name, command: [quoin.command[0], entry, "server"] }, stack));
}

const lines: string[][] = [];
for (const row of rows.filter(({ name, ports }) => !ports && new RegExp(values.only).test(name))) {
  const subjects = [...clusters].map(([name, cluster]) => ({
    name,
    cluster,
    windows: [] as Measurement[],
  }));
  for (let round = 0; round < Number(values.rounds); round++) {
    for (const { name, cluster, windows } of round % 2 === 0 ? subjects : subjects.toReversed()) {
      const window = await measureWindow(load, cluster, row);
      if (window.errors > 0) throw new Error(`${name}: ${window.errors} requests failed`);
      windows.push(window);
    }
  }
  for (const { name, windows } of subjects) {
    const ratio = (of: "rate" | "cpuMicrosPerOp"): string =>
      times(
        median(
          windows.map((it, round) => Number(it[of]) / Number(subjects[0]!.windows[round]![of])),
        ),
      );
    lines.push([
      row.name,
      name,
      rateText(median(windows.map((it) => it.rate))),
      ratio("rate"),
      ratio("cpuMicrosPerOp"),
    ]);
  }
}
console.log(`${machine()}. Ratios are to this checkout, as the median of the rounds.\n`);
console.log(table(["workload", "subject", "ops/s", "rate", "CPU per operation"], lines));
