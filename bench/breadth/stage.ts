// What an operation is, and the processes that it runs on.

import { finish, type LoadResult, startLoad } from "../../rigs/load.ts";
import { startProxy } from "../../rigs/members/grpc-proxy.ts";
import type { Member, Program } from "../../rigs/members/member.ts";
import { until } from "../../rigs/until.ts";
import { Client } from "../../src/client/index.ts";
import { startCluster } from "../cluster.ts";
import { temporaryFolder } from "../processes.ts";

export const valueBytes = 1000;

/** Of one run of an operation. */
export interface Cost {
  readonly timeMs: number;
  readonly cpuMs: number;
}

export interface Operation {
  readonly name: string;
  /** What the sizes count, in the plural. */
  readonly unit: string;
  readonly small: number;
  readonly large: number;
  /** Rejects if a result is wrong. */
  readonly measure: (stage: Stage, size: number) => Promise<Cost>;
}

/** Operations that share their members. */
export interface Group {
  readonly name: string;
  /** Which process of a program is measured. */
  readonly subject: "member" | "proxy" | "command";
  readonly operations: readonly Operation[];
}

export interface Settings {
  /** The path of the load generator. */
  readonly tool: string;
  /** The length of the warm-up, and of the window. */
  readonly seconds: number;
  /** The server for all programs' commands. */
  readonly commandServer: Program;
}

export interface Stage extends Settings {
  readonly program: Program;
  readonly member: Member;
  /** Of the member, or of its proxy. */
  readonly endpoint: string;
  readonly pid: number;
}

export interface TimedLoad extends LoadResult {
  readonly seconds: number;
  readonly cpuMicrosPerOp?: number;
}

/** Runs the load generator to its end. Rejects if a request fails. */
export async function runLoad(stage: Stage, flags: readonly string[]): Promise<TimedLoad> {
  await using stack = new AsyncDisposableStack();
  const command = [stage.tool, `-endpoints=${stage.endpoint}`, `-pids=${stage.pid}`, ...flags];
  const result = (await finish(startLoad(command, stack))) as TimedLoad;
  if (result.errors > 0) throw new Error(result.lastError);
  return result;
}

async function startMember(program: Program, stack: AsyncDisposableStack): Promise<Member> {
  const { members } = await startCluster(program, 1, "plain", stack);
  return members[0]!;
}

async function behindProxy(stage: Stage, stack: AsyncDisposableStack): Promise<Stage> {
  const folder = temporaryFolder(stack);
  const proxy = await startProxy(stage.program.command, stage.endpoint, folder, [], stack);
  const endpoint = `http://${proxy.address}`;
  using client = new Client({ endpoints: [endpoint] });
  await until("the proxy to serve", () => client.kv.get("ready"));
  return { ...stage, endpoint, pid: proxy.pid };
}

/** Lets V8 compile the code that all requests share, so that a group's first row is like the others. */
async function warmUp(stage: Stage): Promise<void> {
  const length = `-duration=${2 * stage.seconds}s`;
  await runLoad(stage, ["-workload=get", "-clients=32", "-key-space=10", "-warmup=0s", length]);
}

/** One for each program. Their processes end with the stack. */
export async function openStages(
  { subject }: Group,
  programs: readonly Program[],
  settings: Settings,
  stack: AsyncDisposableStack,
): Promise<Stage[]> {
  const shared = subject === "command" && (await startMember(settings.commandServer, stack));
  const stages: Stage[] = [];
  for (const program of programs) {
    const member = shared || (await startMember(program, stack));
    const direct = { ...settings, program, member, endpoint: member.endpoint, pid: member.pid! };
    const stage = subject === "proxy" ? await behindProxy(direct, stack) : direct;
    if (!shared) await warmUp(stage);
    stages.push(stage);
  }
  return stages;
}
