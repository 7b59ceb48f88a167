// What continuous backup costs: the members' CPU, the archiver's memory, requests and bytes a day.
// Then the rate of a replay, beside the rate at which etcd takes the same writes.
//
//   bench/run.sh archive [--seconds 30] [--rounds 3] [--rate 2000] [--interval 10s]
//                        [--idle-seconds 1300] [--writes 500000] [--only cpu,storage,replay]

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync } from "node:fs";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { execute } from "../rigs/commands.ts";
import { etcd, type Member, type Program } from "../rigs/members/member.ts";
import { packageQuoin } from "../rigs/members/package-quoin.ts";
import { S3Server } from "../rigs/s3-server.ts";
import { NotYet, until } from "../rigs/until.ts";
import { type ArchiverStatus, archiverStatusMessage } from "../src/backup/index.ts";
import { Client } from "../src/client/index.ts";
import { jsonFields } from "../src/lib/json-fields.ts";
import { createCluster } from "./cluster.ts";
import { exitOnSignals, machine, memoryBytesOf, temporaryFolder } from "./processes.ts";

const { values } = parseArgs({
  options: {
    seconds: { type: "string", default: "30" },
    rounds: { type: "string", default: "3" },
    rate: { type: "string", default: "2000" },
    interval: { type: "string", default: "10s" },
    "idle-seconds": { type: "string", default: "1300" },
    writes: { type: "string", default: "500000" },
    only: { type: "string", default: "cpu,storage,replay" },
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

async function writeSteadily(client: Client, forSeconds: number): Promise<void> {
  const begun = performance.now();
  const puts: Promise<unknown>[] = [];
  while (puts.length < rate * forSeconds) {
    const due = Math.min((performance.now() - begun) / 1000, forSeconds) * rate;
    while (puts.length < due) puts.push(put(client, puts.length));
    await sleep(2);
  }
  await Promise.all(puts);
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

  constructor({ members }: Running, flags: readonly string[], variables: object = {}) {
    const args = [
      ...["backup", "archive", "--cluster=bench/c", "--lineage=l", `--interval=${values.interval}`],
      ...[`--endpoints=${members.map((member) => member.endpoint)}`, ...flags],
    ];
    const env = { PATH: process.env["PATH"], ...variables };
    const child = spawn(launcher, args, { stdio: ["ignore", "ignore", "pipe"], env });
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      this.#log += text;
    });
    process.once("exit", () => child.kill("SIGKILL"));
    this.#child = child;
    this.#ended = once(child, "exit");
  }

  get peakMiB(): number {
    return Math.round(memoryBytesOf(this.#child.pid ?? 0, "VmHWM") / 2 ** 20);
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
    await until("the archive to be complete", look, 300, 200);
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

/** Each round has a new cluster, because members that were archived once keep a hold. */
async function cpuRound(isArchived: boolean): Promise<number> {
  await using stack = new AsyncDisposableStack();
  const cluster = await start(quoin, 3, stack);
  if (isArchived) await stack.use(new Archiver(cluster, [directoryFlag(stack)])).complete();
  await writeSteadily(cluster.client, seconds / 3);
  const before = sum(cluster.members.map(cpuSeconds));
  await writeSteadily(cluster.client, seconds);
  return (sum(cluster.members.map(cpuSeconds)) - before) / seconds;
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
    const isFirst = round % 2 === 0;
    const [first, second] = [await cpuRound(isFirst), await cpuRound(!isFirst)];
    const [plain, archived] = isFirst ? [second, first] : [first, second];
    row(round, plain, archived);
    mean.plain += plain / rounds;
    mean.archived += archived / rounds;
  }
  row("Mean", mean.plain, mean.archived);
}

/** Passes HTTP requests on unchanged, and counts them and their bodies' bytes. */
async function countingProxy(target: string, stack: AsyncDisposableStack) {
  const counts = { requests: 0, bytes: 0 };
  const server = createServer((incoming, response) => {
    counts.requests++;
    counts.bytes += Number(incoming.headers["content-length"] ?? 0);
    const { method, headers, url } = incoming;
    const outgoing = request(`${target}${url}`, { method, headers }, (answer) => {
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers));
    });
    incoming.pipe(outgoing.on("error", () => response.destroy()));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  stack.defer(() => server.close().closeAllConnections());
  return { counts, endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

async function measureStorage(): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const cluster = await start(quoin, 1, stack);
  const encrypt = `--encrypt-to=${await identityToRecipient(await generateX25519Identity())}`;
  const s3 = stack.use(await S3Server.start());
  await s3.createBucket("backups");
  const { counts, endpoint } = await countingProxy(s3.endpoint, stack);
  const s3Flags = [encrypt, "--s3-bucket=backups", `--s3-endpoint=${endpoint}`];
  const env = { ...s3.env, AWS_EC2_METADATA_DISABLED: "true" };
  const archivers = {
    directory: stack.use(new Archiver(cluster, [encrypt, directoryFlag(stack)])),
    S3: stack.use(new Archiver(cluster, s3Flags, env)),
  };
  for (const archiver of Object.values(archivers)) await archiver.complete();
  const perDay = async (name: string, spanSeconds: number, work: Promise<unknown>) => {
    const before = { ...counts };
    await work;
    const daily = (what: keyof typeof counts): number =>
      ((counts[what] - before[what]) * daySeconds) / spanSeconds;
    const [requests, megabytes] = [
      Math.round(daily("requests")),
      (daily("bytes") / 1e6).toFixed(1),
    ];
    console.log(`| ${name} | ${spanSeconds} | ${requests} | ${megabytes} |`);
  };
  console.log(
    `\nS3 with an interval of ${values.interval}. Merging shows only in spans over 10 minutes.\n`,
  );
  console.log("| Cluster | Measured seconds | Requests a day | MB sent a day |\n|---|---|---|---|");
  await perDay(`${rate} writes a second`, seconds, writeSteadily(cluster.client, seconds));
  // The pauses need the first half to grow to their limit.
  const halfSeconds = Number(values["idle-seconds"]) / 2;
  await sleep(halfSeconds * 1000);
  await perDay("idle", halfSeconds, sleep(halfSeconds * 1000));
  console.log("\n| Storage, encrypted | Archiver's peak MiB |\n|---|---|");
  for (const [name, { peakMiB }] of Object.entries(archivers))
    console.log(`| ${name} | ${peakMiB} |`);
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
  storage: measureStorage,
  replay: measureReplay,
};
console.log(machine());
for (const name of values.only.split(",")) {
  const part = parts[name];
  if (part === undefined) throw new Error(`${name} is none of ${Object.keys(parts)}`);
  await part();
}
