// What continuous backup costs: the members' CPU, the archiver's memory, requests and bytes a day.
// Then the rate of a replay, beside the rate at which etcd takes the same writes.
//
//   bench/run.sh archive [--seconds 30] [--rounds 3] [--rate 2000] [--interval 10s]
//                        [--base-mb 1000] [--storages directory,s3,gcs,azure] [--writes 500000]
//                        [--idle-seconds 3600] [--only cpu,memory,requests,replay]

import { type ChildProcess, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, readFileSync } from "node:fs";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { execute } from "../rigs/commands.ts";
import { childrenOf } from "../rigs/machine/proc.ts";
import { etcd, type Member, type Program } from "../rigs/members/member.ts";
import { packageQuoin } from "../rigs/members/package-quoin.ts";
import { startAzurite, startGcs } from "../rigs/storage/cloud-emulators.ts";
import { S3Server } from "../rigs/storage/s3-server.ts";
import { NotYet, until } from "../rigs/until.ts";
import { readArchive } from "../src/backup/archive/index.ts";
import { type ArchiverStatus, archiverStatusMessage } from "../src/backup/index.ts";
import { destinationFrom, openDestination } from "../src/backup/storage/destination.ts";
import { Client } from "../src/client/index.ts";
import { jsonFields } from "../src/lib/text/json-fields.ts";
import { createCluster } from "./cluster.ts";
import { exitOnSignals, machine, memoryBytesOf, parseFlags, temporaryFolder } from "./processes.ts";

const { values } = parseFlags({
  options: {
    seconds: { type: "string", default: "30" },
    rounds: { type: "string", default: "3" },
    rate: { type: "string", default: "2000" },
    interval: { type: "string", default: "10s" },
    "idle-seconds": { type: "string", default: "3600" },
    "base-mb": { type: "string", default: "1000" },
    storages: { type: "string", default: "directory,s3,gcs,azure" },
    writes: { type: "string", default: "500000" },
    only: { type: "string", default: "cpu,memory,requests,replay" },
  },
});
const seconds = Number(values.seconds);
const rate = Number(values.rate);
const daySeconds = 86_400;
const clockTicksPerSecond = 100;

exitOnSignals();
await using whole = new AsyncDisposableStack();
const launcher = join(await packageQuoin(temporaryFolder(whole)), "quoin");
const quoin: Program = { name: "quoin", command: [launcher, "server"] };

interface Running {
  readonly members: readonly Member[];
  readonly client: Client;
}

async function start(
  program: Program,
  count: 1 | 3,
  stack: AsyncDisposableStack,
): Promise<Running> {
  const { members } = await createCluster(program, count, "plain", stack);
  for (const member of members) member.start();
  await Promise.all(members.map((member) => member.ready()));
  await members[0]?.lead(members);
  const endpoints = members.map((member) => member.endpoint);
  return { members, client: stack.use(new Client({ endpoints, requestTimeoutMs: 60_000 })) };
}

/** A value has 100 bytes, half of which do not compress. */
const put = (client: Client, number: number): Promise<unknown> =>
  client.kv.put(
    `/bench/${number % 10_000}`,
    Buffer.from(crypto.getRandomValues(new Uint8Array(50))).toString("hex"),
  );

/** A machine that cannot keep up gets fewer writes. Resolves to the number that succeeded. */
async function writeSteadily(client: Client, forSeconds: number): Promise<number> {
  const begun = performance.now();
  const open = new Set<Promise<unknown>>();
  let due = 0;
  let done = 0;
  while (due < rate * forSeconds) {
    for (const now = ((performance.now() - begun) / 1000) * rate; due < now; due++) {
      if (open.size >= rate) continue;
      const one: Promise<unknown> = put(client, due)
        .then(
          () => done++,
          () => {},
        )
        .finally(() => open.delete(one));
      open.add(one);
    }
    await sleep(2);
  }
  await Promise.all(open);
  return done;
}

/** Resolves to writes a second. */
async function writeFast(client: Client, count: number): Promise<number> {
  const begun = performance.now();
  let next = 0;
  const writer = async (): Promise<void> => {
    while (next < count) await put(client, next++);
  };
  await Promise.all(Array.from({ length: 256 }, writer));
  return count / ((performance.now() - begun) / 1000);
}

class Archiver implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #ended: Promise<unknown>;
  #log = "";
  #basePeakBytes = 0;

  constructor(
    { members }: Running,
    flags: readonly string[],
    variables: object = {},
    interval = values.interval,
  ) {
    const args = [
      ...["backup", "archive", "--cluster=bench/c", "--lineage=l", `--interval=${interval}`],
      ...[`--endpoints=${members.map((member) => member.endpoint)}`, ...flags],
    ];
    const env = { PATH: process.env["PATH"], ...variables };
    const child = spawn(launcher, args, { stdio: ["ignore", "ignore", "pipe"], env });
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      this.#log += text;
    });
    process.once("exit", () => child.kill("SIGKILL"));
    this.#child = child;
    const watch = setInterval(() => this.#noteBase(), 200);
    this.#ended = once(child, "exit").finally(() => clearInterval(watch));
  }

  get peakMiB(): number {
    return Math.round(memoryBytesOf(this.#child.pid ?? 0, "VmHWM") / 2 ** 20);
  }

  /** Of the processes that took bases. */
  get basePeakMiB(): number {
    return Math.round(this.#basePeakBytes / 2 ** 20);
  }

  #noteBase(): void {
    const { pid } = this.#child;
    const [child] = pid === undefined ? [] : childrenOf(pid);
    if (child === undefined) return;
    try {
      this.#basePeakBytes = Math.max(this.#basePeakBytes, memoryBytesOf(child, "VmHWM"));
    } catch {
      // The base has just been finished.
    }
  }

  /** Resolves when all writes so far can be restored. */
  async complete(): Promise<void> {
    const now = new Date().toISOString();
    const look = (): true => {
      const lines = this.#log.split("\n").map(jsonFields);
      const line = lines.findLast(({ msg }) => msg === archiverStatusMessage);
      const status = line?.["status"] as ArchiverStatus | undefined;
      if (status?.state === "Archiving" && (status.completeTime ?? "") > now) return true;
      throw new NotYet(this.#log.slice(-2000));
    };
    await until("the archive to be complete", look, 900, 200);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGTERM");
    await this.#ended;
  }
}

function directoryFlag(stack: AsyncDisposableStack): string {
  const directory = join(temporaryFolder(stack), "shelf");
  mkdirSync(directory);
  return `--directory=${directory}`;
}

function cpuSeconds({ pid }: Member): number {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]?.split(" ") ?? [];
  return (Number(fields[11]) + Number(fields[12])) / clockTicksPerSecond;
}

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

/**
 * Cores without and with an archiver. The two clusters run at once, because other work on the machine
 * changes the CPU time of a write by more than an archiver does.
 */
async function cpuRound(archivedAt: number): Promise<[number, number]> {
  await using stack = new AsyncDisposableStack();
  const clusters = [await start(quoin, 3, stack), await start(quoin, 3, stack)];
  const [archived, plain] = [clusters[archivedAt], clusters[1 - archivedAt]] as [Running, Running];
  await stack.use(new Archiver(archived, [directoryFlag(stack)])).complete();
  const coresOf = async ({ client, members }: Running): Promise<number> => {
    await writeSteadily(client, seconds / 2);
    const before = sum(members.map(cpuSeconds));
    const writes = await writeSteadily(client, seconds);
    if (writes < 0.98 * rate * seconds)
      console.error(`only ${Math.round(writes / seconds)} writes a second`);
    return ((sum(members.map(cpuSeconds)) - before) * rate) / writes;
  };
  return await Promise.all([coresOf(plain), coresOf(archived)]);
}

async function measureCpu(): Promise<void> {
  console.log(`\nCores that three members use at ${rate} writes a second\n`);
  console.log("| Round | Without archiver | With archiver | Difference |\n|---|---|---|---|");
  const row = (name: string | number, plain: number, archived: number): void => {
    const percent = (100 * (archived / plain - 1)).toFixed(1);
    console.log(`| ${name} | ${plain.toFixed(3)} | ${archived.toFixed(3)} | ${percent} % |`);
  };
  const rounds = Number(values.rounds);
  const mean = { plain: 0, archived: 0 };
  for (let round = 1; round <= rounds; round++) {
    const [plain, archived] = await cpuRound(round % 2);
    row(round, plain, archived);
    mean.plain += plain / rounds;
    mean.archived += archived / rounds;
  }
  row("Mean", mean.plain, mean.archived);
}

interface BenchStorage {
  /** By name. */
  readonly flags: Readonly<Record<string, string>>;
  readonly env: Readonly<Record<string, string>>;
}

async function startStorage(kind: string, stack: AsyncDisposableStack): Promise<BenchStorage> {
  if (kind === "directory") return { flags: { directory: temporaryFolder(stack) }, env: {} };
  if (kind === "gcs") return stack.use(await startGcs());
  if (kind === "azure") return stack.use(await startAzurite());
  if (kind !== "s3") throw new Error(`${kind} is none of directory, s3, gcs and azure`);
  const s3 = stack.use(await S3Server.start());
  await s3.createBucket("backups");
  const flags = { "s3-bucket": "backups", "s3-endpoint": s3.endpoint };
  return { flags, env: { ...s3.env, AWS_EC2_METADATA_DISABLED: "true" } };
}

async function encryptedFlags(flags: BenchStorage["flags"]): Promise<string[]> {
  const recipient = await identityToRecipient(await generateX25519Identity());
  return Object.entries({ ...flags, "encrypt-to": recipient }).map(
    ([name, it]) => `--${name}=${it}`,
  );
}

/** Values of 100 KB, which compress to half. */
async function writeLarge(client: Client, megabytes: number): Promise<void> {
  for (let at = 0; at < megabytes; at++) {
    const one = (_: unknown, it: number) =>
      client.kv.put(`/large/${at}/${it}`, randomBytes(50_000).toString("hex"));
    await Promise.all(Array.from({ length: 10 }, one));
  }
}

/** Resolves to the size of the largest segment, once all that ended before `beforeMs` are merged. */
async function merged({ flags, env }: BenchStorage, beforeMs: number): Promise<number> {
  const options = destinationFrom(new Map(Object.entries(flags)));
  const destination = await openDestination(options, undefined, env);
  const look = async (): Promise<number> => {
    const { histories } = await readArchive({ destination, prefix: "bench/c/" });
    const segments = histories.flatMap((it) => it.segments);
    const left = segments.filter((it) => it.level === 0 && it.endMs < beforeMs);
    if (left.length > 2) throw new NotYet(`${left.length} segments are not merged`);
    return Math.max(...segments.map((it) => it.sizeBytes));
  };
  return await until("a merge", look, 900, 5000).finally(() => destination.close());
}

/** Each archiver takes a base under load, catches up with 200 MB of log, and merges that. */
async function measureMemory(): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const cluster = await start(quoin, 1, stack);
  await writeLarge(cluster.client, Number(values["base-mb"]));
  const all = [];
  for (const kind of values.storages.split(",")) {
    const storage = await startStorage(kind, stack);
    const archiver = new Archiver(cluster, await encryptedFlags(storage.flags), storage.env, "1s");
    all.push({ kind, storage, archiver: stack.use(archiver) });
  }
  const archivers = all.map(({ archiver }) => archiver);
  const complete = () => Promise.all(archivers.map((it) => it.complete()));
  await Promise.all([writeSteadily(cluster.client, seconds), complete()]);
  const steady = archivers.map((it) => it.peakMiB);
  await writeLarge(cluster.client, 200);
  await complete();
  const caughtUp = archivers.map((it) => it.peakMiB);
  const endMs = Date.now();
  // An idle archiver merges much later.
  const trickle = setInterval(() => put(cluster.client, 0).catch(() => {}), 1000);
  stack.defer(() => clearInterval(trickle));
  console.log(`\nPeak MiB so far, encrypted, with a base of ${values["base-mb"]} MB\n`);
  console.log(
    "| Storage | Steady writes | Large writes | Merge | Merged MiB | Process of the base |",
  );
  console.log("|---|---|---|---|---|---|");
  for (const [at, { kind, storage, archiver }] of all.entries()) {
    const mergedMiB = Math.round((await merged(storage, endMs)) / 2 ** 20);
    const cells = [steady[at], caughtUp[at], archiver.peakMiB, mergedMiB, archiver.basePeakMiB];
    console.log(`| ${kind} | ${cells.join(" | ")} |`);
  }
}

/** Passes HTTP requests on unchanged. Counts them by kind, and the bytes of their bodies and answers. */
async function countingProxy(target: string, stack: AsyncDisposableStack) {
  const counts = new Map<string, number>();
  const add = (what: string, count: number) => counts.set(what, (counts.get(what) ?? 0) + count);
  const server = createServer((incoming, response) => {
    const { method = "", headers, url = "" } = incoming;
    add(url.includes("list-type=") ? "LIST" : method, 1);
    incoming.on("data", (chunk: Buffer) => add("MB sent", chunk.length / 1e6));
    const outgoing = request(`${target}${url}`, { method, headers }, (answer) => {
      answer.on("data", (chunk: Buffer) => add("MB received", chunk.length / 1e6));
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers));
    });
    incoming.pipe(outgoing.on("error", () => response.destroy()));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  stack.defer(() => server.close().closeAllConnections());
  return { counts, endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

/** The first 400 s are not counted, because an idle archiver's pauses still grow. A busy span has one round of merging. */
async function measureRequests(isBusy: boolean): Promise<void> {
  const spanSeconds = isBusy ? 300 : Number(values["idle-seconds"]);
  await using stack = new AsyncDisposableStack();
  const cluster = await start(quoin, 1, stack);
  const { flags, env } = await startStorage("s3", stack);
  const { counts, endpoint } = await countingProxy(flags["s3-endpoint"] ?? "", stack);
  const counted = await encryptedFlags({ ...flags, "s3-endpoint": endpoint });
  const archiver = stack.use(new Archiver(cluster, counted, env));
  await archiver.complete();
  const pass = (span: number) =>
    isBusy ? writeSteadily(cluster.client, span) : sleep(span * 1000);
  await pass(400);
  counts.clear();
  const begun = performance.now();
  const writes = (await pass(spanSeconds)) ?? 0;
  const measured = (performance.now() - begun) / 1000;
  const load = isBusy ? `${Math.round(writes / measured)} writes a second` : "an idle cluster";
  console.log(
    `\nS3 with ${load} and an interval of ${values.interval}, over ${Math.round(measured)} s\n`,
  );
  console.log("| What | A day |\n|---|---|");
  for (const [what, count] of counts)
    console.log(`| ${what} | ${((count * daySeconds) / measured).toFixed(1)} |`);
  console.log(`\nThe archiver's peak: ${archiver.peakMiB} MiB`);
}

async function measureReplay(): Promise<void> {
  const count = Number(values.writes);
  await using stack = new AsyncDisposableStack();
  const storage = directoryFlag(stack);
  {
    await using source = new AsyncDisposableStack();
    const cluster = await start(quoin, 1, source);
    const archiver = source.use(new Archiver(cluster, [storage]));
    await archiver.complete();
    await writeFast(cluster.client, count);
    await archiver.complete();
  }
  const peer = "http://127.0.0.1:2380";
  const begun = performance.now();
  const { code, output } = await execute([
    ...[launcher, "backup", "restore", storage, "--cluster=bench/c", "--name=m"],
    ...[`--data-dir=${temporaryFolder(stack)}/data`, `--initial-cluster=m=${peer}`],
    ...["--initial-cluster-token=t", `--initial-advertise-peer-urls=${peer}`],
    `--target-revision=${count + 1}`,
  ]);
  if (code !== 0) throw new Error(`the restore failed:\n${output}`);
  const replayed = count / ((performance.now() - begun) / 1000);
  console.log(`\n| ${count} writes | Writes a second |\n|---|---|`);
  console.log(`| quoin backup restore, from its start to its end | ${Math.round(replayed)} |`);
  const oracle = etcd();
  if (oracle === undefined) return console.log("\nBuilding etcd needs Go.");
  const { client } = await start(oracle, 1, stack);
  console.log(
    `| One member of etcd, 256 writers | ${Math.round(await writeFast(client, count))} |`,
  );
}

const parts: Record<string, () => Promise<void>> = {
  cpu: measureCpu,
  memory: measureMemory,
  requests: async () => void (await Promise.all([true, false].map(measureRequests))),
  replay: measureReplay,
};
console.log(machine());
for (const name of values.only.split(",")) {
  const part = parts[name];
  if (part === undefined) throw new Error(`${name} is none of ${Object.keys(parts)}`);
  await part();
}
