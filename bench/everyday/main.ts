// Light load, bursts and rest, beside etcd. One cluster runs at a time, so the device's bytes are its own.
//
//   npm run bench -- everyday [--only REGEXP] [--seconds N] [--rounds N] [--docs]
//     [--commit HASH]... [--checkout FOLDER]...

import { join } from "node:path";
import { MemoryGroup } from "../../rigs/machine/cgroups.ts";
import { etcd, type Program, toolFolder } from "../../rigs/members/member.ts";
import { buildOptions, buildServers } from "../builds.ts";
import { startCluster } from "../cluster.ts";
import { fullSizes } from "../matrix.ts";
import { messageOf } from "../pair.ts";
import {
  etcdVersion,
  exitOnSignals,
  machine,
  memoryBytesOf,
  parseFlags,
  pattern,
  positive,
  quoinVersion,
  refuse,
} from "../processes.ts";
import { record } from "../summary.ts";
import { measureWindow } from "../window.ts";
import { everydayTable, everydayVerdicts, type Sample } from "./report.ts";
import { fullSeconds, type Scene, type Stage, scenes } from "./scenes.ts";

const { values } = parseFlags({
  options: {
    ...buildOptions,
    only: { type: "string", default: "" },
    seconds: { type: "string", default: `${fullSeconds}` },
    rounds: { type: "string", default: "1" },
    docs: { type: "boolean", default: false },
  },
});
const seconds = positive("--seconds", values.seconds);
const rounds = positive("--rounds", values.rounds);
if (values.docs && (values.only !== "" || seconds !== fullSeconds))
  refuse("--docs records a whole run; run it without --only and --seconds");
const chosen = scenes.filter(({ name }) => pattern("--only", values.only).test(name));
if (chosen.length === 0)
  refuse(`--only ${values.only} matches none of: ${scenes.map(({ name }) => name).join("; ")}`);

const tool = join(toolFolder("bench") ?? refuse("building the load generator needs Go"), "bench");
const oracle = etcd() ?? refuse("building etcd needs Go");
const samples: Sample[] = [];
let stolenShareMax = 0;

function groupFor({ name, limitBytes }: Scene): MemoryGroup | undefined {
  try {
    return limitBytes === undefined ? undefined : new MemoryGroup(limitBytes);
  } catch (error) {
    console.error(`  "${name}" runs without a memory limit or a working set: ${messageOf(error)}`);
    return undefined;
  }
}

async function run(scene: Scene, program: Program): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const group = stack.use(groupFor(scene));
  const command = group?.wrap(program.command) ?? program.command;
  const cluster = await startCluster({ ...program, command }, scene.members, "tls", stack);
  const memory: Stage["memory"] = () => ({
    residentBytes: memoryBytesOf(cluster.members[0]!.pid!, "VmRSS"),
    ...(group && { workingSetBytes: group.workingSetBytes() }),
  });
  const measure: Stage["measure"] = async (work, seconds, warmupSeconds) => {
    const load = { tool, sizes: fullSizes, seconds, warmupSeconds };
    const window = await measureWindow(load, cluster, work);
    if (window.errors > 0) throw new Error(`${window.errors} requests failed: ${window.lastError}`);
    stolenShareMax = Math.max(stolenShareMax, window.stolenShare);
    return window;
  };
  for await (const figure of scene.run({ seconds, measure, memory })) {
    console.error(
      `  ${program.name}, ${figure.work}: ${figure.name}: ${figure.value?.toFixed(2) ?? "-"}`,
    );
    samples.push({ ...figure, program: program.name });
  }
}

exitOnSignals();
await using stack = new AsyncDisposableStack();
const setup = `${machine()}; ${etcdVersion(oracle)}; ${quoinVersion()}; ${rounds} round(s) of ${seconds} s.`;
const [quoin, ...others] = await buildServers(values, stack);
const programs = [oracle, quoin, ...others];
const failures: string[] = [];
for (const scene of chosen) {
  for (let round = 0; round < rounds; round++) {
    for (const program of round % 2 === 0 ? programs : programs.toReversed()) {
      await run(scene, program).catch((error: unknown) => {
        failures.push(`${program.name} failed in "${scene.name}": ${messageOf(error)}`);
        console.error(failures.at(-1));
        process.exitCode = 1;
      });
    }
  }
}
const otherNames = others.map(({ name }) => name);
const text = [
  everydayTable(samples, otherNames),
  `${setup} Stolen CPU time: at most ${(100 * stolenShareMax).toFixed(1)} % of a window.`,
  ...failures,
].join("\n\n");
console.log(`${text}\n\n${everydayVerdicts(samples, otherNames).join("\n")}`);
if (values.docs) record({ everyday: text });
