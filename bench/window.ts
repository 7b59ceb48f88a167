// One workload on one cluster for some seconds, by the Go client of e2e/tools/bench.

import { execFile, spawn } from "node:child_process";
import { availableParallelism } from "node:os";
import { type Command, CpuGroups } from "../rigs/machine/cgroups.ts";
import type { Member } from "../rigs/members/member.ts";
import { messageOf } from "../src/lib/caught.ts";
import type { Cluster } from "./cluster.ts";
import type { Row, Sizes } from "./matrix.ts";
import type { Measurement } from "./report.ts";

export interface Load {
  /** The program of e2e/tools/bench. */
  readonly tool: string;
  readonly sizes: Sizes;
  readonly seconds: number;
  readonly warmupSeconds: number;
}

/** Enough to prepare and run the longest workload on a slow machine. */
const loadTimeoutMs = 300_000;

/** Throws the load generator's message if it ends early or gets a wrong answer. */
export async function measureWindow(
  { tool, sizes, seconds, warmupSeconds }: Load,
  { members, tlsFolder }: Cluster,
  row: Omit<Row, "name" | "members">,
): Promise<Measurement> {
  const endpoints = await leaderFirst(members);
  if (row.at === "follower") endpoints.reverse();
  const args = [
    ...["-endpoints", endpoints.join(","), "-workload", row.workload],
    ...["-pids", members.map((member) => member.pid).join(",")],
    ...["-data", members[0]!.dataDir],
    ...["-clients", `${row.clients}`, "-conns", `${row.conns}`, ...row.flags(sizes)],
    ...["-duration", `${seconds}s`, "-warmup", `${warmupSeconds}s`],
    ...(row.isLight ? ["-light"] : []),
    ...(tlsFolder === undefined ? [] : ["-tls", tlsFolder]),
  ];
  using others = new DisposableStack();
  using groups = row.isBusy ? groupsFor(members) : undefined;
  const alone = (command: Command): Command => groups?.wrap(command) ?? command;
  if (row.isBusy)
    for (let i = 0; i < 2 * availableParallelism(); i++) others.use(start(alone(busyLoop)));
  const [file, ...words] = alone([tool, ...args]);
  const timeout = loadTimeoutMs + Math.ceil(1000 * (warmupSeconds + seconds));
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  const client = execFile(file, words, { timeout }, (error, stdout, stderr) =>
    error === null ? resolve(stdout) : reject(new Error(stderr.trim() || error.message)),
  );
  const kill = (): void => void client.kill();
  process.once("exit", kill);
  others.defer(() => void process.off("exit", kill));
  return JSON.parse(await promise) as Measurement;
}

/** It also ends by itself, in case the benchmark is killed. */
const busyLoop: Command = ["timeout", `${loadTimeoutMs / 1000}`, "sh", "-c", "while :; do :; done"];

const start = ([file, ...args]: Command): Disposable => spawn(file, args, { stdio: "ignore" });

function groupsFor(members: readonly Member[]): CpuGroups | undefined {
  try {
    return new CpuGroups(members.flatMap((member) => member.pid ?? []));
  } catch (error) {
    console.error(`  the next window is measured without cgroups: ${messageOf(error)}`);
    return undefined;
  }
}

/** The members' endpoints, the leader's first. */
async function leaderFirst(members: readonly Member[]): Promise<string[]> {
  const leads = async (member: Member): Promise<boolean> => {
    using client = member.client();
    const status = await client.maintenance.status(member.endpoint);
    return status.leader === status.header?.memberId;
  };
  const flags = await Promise.all(members.map(leads));
  const order = members.map((member, i) => ({ endpoint: member.endpoint, leads: flags[i] }));
  return order.sort((a, b) => Number(b.leads) - Number(a.leads)).map(({ endpoint }) => endpoint);
}
