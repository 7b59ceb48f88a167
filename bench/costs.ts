// What features cost in the rates benchmark: Quoin beside itself, in alternating windows.
// Two processes of one build differ by up to a tenth, so each start of the members counts as one sample.
//
//   npm run bench -- costs [--commit HASH]... [--only REGEXP] [--members 1|3] [--no-quotas]
//     [--starts N] [--rounds N] [--seconds N]

import { join } from "node:path";
import { type Program, quoin, toolFolder, unpack } from "../rigs/members/member.ts";
import { QuotasClient } from "../src/client/tenants/index.ts";
import { type Cluster, createCluster } from "./cluster.ts";
import { table } from "./markdown.ts";
import { fullSizes, type Row, rows } from "./matrix.ts";
import { exitOnSignals, machine, parseFlags, pattern, temporaryFolder } from "./processes.ts";
import { type Measurement, median, rateText, times } from "./report.ts";
import { measureWindow } from "./window.ts";

const { values } = parseFlags({
  allowNegative: true,
  options: {
    commit: { type: "string", multiple: true, default: [] },
    only: { type: "string", default: "^put, 1000 clients" },
    members: { type: "string", default: "1" },
    quotas: { type: "boolean", default: true },
    starts: { type: "string", default: "8" },
    rounds: { type: "string", default: "4" },
    seconds: { type: "string", default: "1" },
  },
});
if (values.members !== "1" && values.members !== "3") {
  console.error(`bench: --members is ${values.members}; give 1 or 3`);
  process.exit(2);
}

async function start(
  program: Program,
  { ports = "plain" }: Row,
  stack: AsyncDisposableStack,
): Promise<Cluster> {
  const cluster = await createCluster(program, values.members === "3" ? 3 : 1, ports, stack);
  for (const member of cluster.members) member.start();
  for (const member of cluster.members) await member.ready();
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

exitOnSignals();
const folder = toolFolder("bench");
if (folder === undefined) throw new Error("the load generator needs Go");
const load = {
  tool: join(folder, "bench"),
  sizes: fullSizes,
  seconds: Number(values.seconds),
  warmupSeconds: 0.5,
};
await using builds = new AsyncDisposableStack();
const subjects = new Map<string, (row: Row, stack: AsyncDisposableStack) => Promise<Cluster>>([
  ["this checkout", (row, stack) => start(quoin, row, stack)],
]);
if (values.quotas) {
  subjects.set("with 1000 quotas", async (row, stack) => setQuotas(await start(quoin, row, stack)));
}
for (const name of values.commit) {
  const entry = join(unpack(name, temporaryFolder(builds)), "src", "bin", "quoin.ts");
  subjects.set(name, (row, stack) =>
    start({ name, command: [quoin.command[0], entry, "server"] }, row, stack),
  );
}

/** The windows of each subject, on new members. A first round warms them up, and does not count. */
async function sample(row: Row, nth: number): Promise<Measurement[][]> {
  await using stack = new AsyncDisposableStack();
  const running: { name: string; cluster: Cluster; windows: Measurement[] }[] = [];
  for (const [name, begin] of subjects)
    running.push({ name, cluster: await begin(row, stack), windows: [] });
  for (let round = 0; round <= Number(values.rounds); round++) {
    // A member's merges go on after its window, so each must follow the others equally often.
    const order = (nth + round) % 2 === 0 ? running : running.toReversed();
    for (const { name, cluster, windows } of order) {
      const window = await measureWindow(load, cluster, row);
      if (window.errors > 0)
        throw new Error(`${name}: ${window.errors} requests failed: ${window.lastError}`);
      if (round > 0) windows.push(window);
    }
  }
  return running.map(({ windows }) => windows);
}

const compared = [
  ["rate", "rate"],
  ["cpuMicrosPerOp", "CPU per operation"],
  ["p99Ms", "p99"],
] as const;
const lines: string[][] = [];
for (const row of rows.filter(({ name }) => pattern("--only", values.only).test(name))) {
  const samples: Measurement[][][] = [];
  for (let i = 0; i < Number(values.starts); i++) samples.push(await sample(row, i));
  for (const [i, name] of [...subjects.keys()].entries()) {
    const ratio = (of: keyof Measurement): string => {
      const mean = (windows: Measurement[]): number =>
        windows.reduce((sum, it) => sum + Number(it[of]), 0) / windows.length;
      const all = samples.map((it) => mean(it[i]!) / mean(it[0]!));
      return `${times(median(all))} (${times(Math.min(...all))} to ${times(Math.max(...all))})`;
    };
    const rate = median(samples.flatMap((it) => it[i]!.map((window) => window.rate)));
    lines.push([row.name, name, rateText(rate), ...compared.map(([of]) => ratio(of))]);
  }
}
console.log(`${machine()}. Ratios are to this checkout: the median and the range of the starts.\n`);
console.log(table(["workload", "subject", "ops/s", ...compared.map(([, title]) => title)], lines));
