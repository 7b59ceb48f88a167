// Resident memory at rest, and the time and CPU of a start, of one member beside etcd.
//
//   npm run bench -- memory [--only REGEXP] [--docs] [--commit HASH]... [--checkout FOLDER]...

import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { connect } from "node:net";
import { setTimeout } from "node:timers/promises";
import { createMembers, etcd, type Member, type Program } from "../rigs/members/member.ts";
import { until } from "../rigs/until.ts";
import { buildOptions, buildServers } from "./builds.ts";
import { fill } from "./fill.ts";
import { table } from "./markdown.ts";
import {
  etcdVersion,
  exitOnSignals,
  machine,
  memoryBytesOf,
  parseFlags,
  pattern,
  quoinVersion,
  temporaryFolder,
} from "./processes.ts";
import { record } from "./summary.ts";

const { values } = parseFlags({
  options: {
    ...buildOptions,
    docs: { type: "boolean", default: false },
    only: { type: "string", default: "" },
  },
});
if (values.docs && values.only !== "") {
  console.error("bench: --docs rewrites the whole table; run it without --only");
  process.exit(2);
}

interface Content {
  readonly name: string;
  readonly write: (member: Member) => Promise<unknown>;
  readonly quoinFlags: readonly string[];
}

const valueBytes = 256;
/** An eighth of this is the value cache. */
const smallCache = [`--quoin-memory-bytes=${512 << 20}`];
const restSeconds = 60;
/** The end of the rest, over which the CPU is measured. */
const idleSeconds = 20;

const contents: readonly Content[] = [
  { name: "empty", write: () => Promise.resolve(), quoinFlags: [] },
  { name: "1.3 million puts to one key", write: putOneKey, quoinFlags: [] },
  { name: "1 million keys", write: (m) => fill(m, 1e6, valueBytes), quoinFlags: smallCache },
  { name: "10 million keys", write: (m) => fill(m, 1e7, valueBytes), quoinFlags: smallCache },
];

async function putOneKey(member: Member): Promise<void> {
  using client = member.client();
  const value = new Uint8Array(valueBytes);
  let left = 1_300_000;
  const write = async (): Promise<void> => {
    while (left-- > 0) await client.kv.put("key", value);
  };
  await Promise.all(Array.from({ length: 500 }, write));
}

/** Of the threads that are running, to the nanosecond. /proc/PID/stat counts in hundredths of a second. */
function cpuSecondsOf({ pid }: Member): number {
  const of = (task: string): number =>
    Number.parseInt(readFileSync(`/proc/${pid}/task/${task}/schedstat`, "utf8"), 10);
  return readdirSync(`/proc/${pid}/task`).reduce((sum, task) => sum + of(task), 0) / 1e9;
}

const residentMib = ({ pid }: Member): string =>
  (memoryBytesOf(pid as number, "VmRSS") / 2 ** 20).toFixed(0);

/** A client pauses up to a second after a refused connection, which would count as time of the start. */
async function isListening({ endpoint }: Member): Promise<boolean> {
  const { hostname, port } = new URL(endpoint);
  const socket = connect(Number(port), hostname);
  await once(socket, "connect");
  socket.destroy();
  return true;
}

async function measure(program: Program, content: Content): Promise<string[]> {
  console.error(`${program.name}: ${content.name}`);
  await using stack = new AsyncDisposableStack();
  const own = program === oracle ? [] : content.quoinFlags;
  const flags = [`--quota-backend-bytes=${8 * 2 ** 30}`, ...own];
  const [created] = await createMembers(program, temporaryFolder(stack), 1, flags);
  const member = stack.use(created as Member);
  member.start();
  await member.ready();
  await content.write(member);
  await setTimeout(1000 * (restSeconds - idleSeconds));
  const before = cpuSecondsOf(member);
  await setTimeout(1000 * idleSeconds);
  const idlePercent = (100 * (cpuSecondsOf(member) - before)) / idleSeconds;
  const atRest = residentMib(member);
  await member.stop("SIGKILL");
  const begunMs = performance.now();
  member.start();
  await until(`${program.name} to listen`, () => isListening(member), 600, 10);
  await member.ready(600_000);
  const start = [(performance.now() - begunMs) / 1000, cpuSecondsOf(member)];
  const cells = [atRest, idlePercent.toFixed(2), ...start.map((seconds) => seconds.toFixed(2))];
  return [content.name, program.name, ...cells, residentMib(member)];
}

const oracle = etcd();
if (oracle === undefined) {
  console.error("bench: etcd could not be built: install Go");
  process.exit(2);
}
exitOnSignals();
await using stack = new AsyncDisposableStack();
const builds = await buildServers(values, stack);
const lines: string[][] = [];
for (const content of contents.filter(({ name }) => pattern("--only", values.only).test(name))) {
  for (const program of [oracle, ...builds]) lines.push(await measure(program, content));
}
const header = ["content", "", "MiB at rest", "idle, % of a core"];
const text = [
  table([...header, "seconds to restart", "CPU seconds of it", "MiB after it"], lines),
  `${machine()}; ${quoinVersion()}; ${etcdVersion(oracle)}.`,
].join("\n\n");
console.log(text);
if (values.docs) record({ memory: text });
