// How long other clients wait while one member runs a heavy operation, beside etcd.
//
//   npm run bench -- heavy [--only REGEX] [--no-etcd] [--docs] [--commit HASH]... [--checkout FOLDER]...

import { execFileSync } from "node:child_process";
import { join } from "node:path";
import {
  createMembers,
  etcd,
  type Member,
  type Program,
  toolFolder,
} from "../rigs/members/member.ts";
import { buildOptions, buildServers } from "./builds.ts";
import { probeDuring } from "./heavy-probes.ts";
import { type Row, type Scene, scenes } from "./heavy-scenes.ts";
import { table } from "./markdown.ts";
import { messageOf } from "./pair.ts";
import {
  etcdVersion,
  exitOnSignals,
  machine,
  parseFlags,
  pattern,
  quoinVersion,
  temporaryFolder,
} from "./processes.ts";
import { times } from "./report.ts";
import { record } from "./summary.ts";

const { values } = parseFlags({
  allowNegative: true,
  options: {
    ...buildOptions,
    only: { type: "string", default: "" },
    etcd: { type: "boolean", default: true },
    docs: { type: "boolean", default: false },
  },
});
if (values.docs && (values.only !== "" || !values.etcd)) {
  console.error("bench: --docs rewrites the whole table; run it without --only and --no-etcd");
  process.exit(2);
}
const only = pattern("--only", values.only);
const serverFlags = ["--quota-backend-bytes=8589934592", "--log-level=warn"];
const columns = ["serializable read", "linearizable read", "put", "the operation"];

/** Milliseconds for each column, by row. A row that failed is left out. */
type Results = Map<Row, readonly number[]>;

async function measure(program: Program, scene: Scene, results: Results): Promise<void> {
  const last = scene.rows.findLastIndex((row) => only.test(row.name));
  if (last < 0) return;
  await using stack = new AsyncDisposableStack();
  const flags = scene.isV2 ? [...serverFlags, "--enable-v2"] : serverFlags;
  const members = await createMembers(program, temporaryFolder(stack), 1, flags);
  const member = stack.use(members[0] as Member);
  member.start();
  await member.ready();
  const stage = { client: stack.use(member.client()), endpoint: member.endpoint };
  await scene.fill(stage);
  for (const row of scene.rows.slice(0, last + 1)) {
    if (!only.test(row.name) && !row.isNeeded) continue;
    execFileSync("sync"); // earlier writes must not slow the probe's puts
    let tookMs = 0;
    try {
      const waits = await probeDuring(member.endpoint, async () => {
        const begun = performance.now();
        await row.run(stage);
        tookMs = performance.now() - begun;
      });
      results.set(row, [...waits, tookMs]);
      console.error(
        `${program.name}, ${row.name}: ${[...waits, tookMs].map(Math.round).join(", ")}`,
      );
    } catch (error) {
      console.error(`${program.name}, ${row.name}: FAILED: ${messageOf(error)}`);
      if (program === quoin) process.exitCode = 1;
    }
  }
}

/** etcd 3.5 is the last release with the v2 API. */
function etcdFor({ isV2 }: Scene): Program {
  const folder = isV2 ? toolFolder("etcd35") : undefined;
  const program = isV2 ? folder && { name: "etcd", command: [join(folder, "etcd")] } : etcd();
  if (program) return program as Program;
  console.error("bench: building etcd needs Go");
  process.exit(2);
}

exitOnSignals();
await using builds = new AsyncDisposableStack();
const [quoin, ...others] = await buildServers(values, builds);
const ofOthers = new Map<Program, Results>(others.map((other) => [other, new Map()]));
const ofQuoin: Results = new Map();
const ofEtcd: Results = new Map();
const versions = new Set<string>();
for (const scene of scenes.filter(({ rows }) => rows.some((row) => only.test(row.name)))) {
  await measure(quoin, scene, ofQuoin);
  for (const [other, results] of ofOthers) await measure(other, scene, results);
  if (!values.etcd) continue;
  const program = etcdFor(scene);
  versions.add(`${etcdVersion(program)}${scene.isV2 ? " for v2" : ""}`);
  await measure(program, scene, ofEtcd);
}
const cell = (row: Row, column: number): string =>
  [ofQuoin, ...(values.etcd ? [ofEtcd] : []), ...ofOthers.values()]
    .map((results) => results.get(row)?.[column]?.toFixed(0) ?? "failed")
    .join(" / ");
const lines = scenes
  .flatMap(({ rows }) => rows.filter((row) => only.test(row.name)))
  .map((row) => [row.name, ...columns.map((_, column) => cell(row, column))]);
const names = ["Quoin", ...(values.etcd ? ["etcd"] : []), ...others.map(({ name }) => name)];
const text = [
  table([`ms, ${names.join(" / ")}`, ...columns], lines),
  `${[machine(), ...versions, quoinVersion()].join("; ")}.`,
].join("\n\n");
console.log(text);
for (const [row, etcdMs] of ofEtcd) {
  if (row.timesEtcd === undefined) continue;
  const ratio = Number(ofQuoin.get(row)?.at(-1)) / Number(etcdMs.at(-1));
  const verdict = ratio <= row.timesEtcd ? "holds" : "falls short";
  console.log(`${row.name}: ${times(ratio)}, threshold ${times(row.timesEtcd)}: ${verdict}`);
}
if (values.docs) record({ heavy: text });
