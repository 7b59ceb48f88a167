// Plays one scene of e2e/tools/bench/fleet.go on one store, with TLS and a memory limit.

import { join } from "node:path";
import { finish, fleetFlags, startLoad } from "../../rigs/load.ts";
import { MemoryGroup } from "../../rigs/machine/cgroups.ts";
import { startProxy } from "../../rigs/members/grpc-proxy.ts";
import type { Program } from "../../rigs/members/member.ts";
import { createCluster } from "../cluster.ts";
import { memoryBytesOf } from "../processes.ts";

export interface Scene {
  readonly name: string;
  readonly workload: string;
  readonly agents: number;
  readonly limitMiB: number;
}

export const scenes: readonly Scene[] = [
  // 5,000 idle connections with TLS take 400 MiB, of which Node itself takes 300.
  { name: "5,000 agents list and watch", workload: "fleetlists", agents: 5000, limitMiB: 1024 },
  // In both of these, five more watchers stop reading, and then check their events.
  { name: "60,000 puts", workload: "fleetsilent", agents: 5, limitMiB: 1024 },
  { name: "60,000 puts, 1,000 silent", workload: "fleetsilent", agents: 1005, limitMiB: 1024 },
  { name: "1 MiB to 1,000 watchers", workload: "fleetput", agents: 1000, limitMiB: 512 },
];

/** The limit and the peak are those of the process that the agents connect to. */
export const routes = ["direct", "thread", "proxy"] as const;
export type Route = (typeof routes)[number];

export interface Trial {
  readonly scene: Scene;
  readonly route: Route;
  readonly program: Program;
  /** The path of the load generator. */
  readonly tool: string;
  readonly mbit: number;
}

export type Outcome =
  /** The store has ended, or a request outside the fleet has failed. */
  | { readonly kind: "ended"; readonly kills: number }
  | {
      readonly kind: "served";
      readonly failed: number;
      readonly lastError: string | undefined;
      readonly seconds: number;
      readonly peakMiB: number;
    };

interface Front {
  readonly endpoint: string;
  readonly pid: number;
  readonly ended: Promise<unknown>;
}

/** The proxy has TLS towards its clients. Its member is plain, because a proxy's certificate must name no user. */
async function startSecureProxy(
  command: readonly string[],
  upstream: string,
  tlsFolder: string,
  stack: AsyncDisposableStack,
): Promise<Front> {
  const flags = [
    `--cert-file=${join(tlsFolder, "cert.pem")}`,
    `--key-file=${join(tlsFolder, "key.pem")}`,
    `--trusted-ca-file=${join(tlsFolder, "ca.pem")}`,
  ];
  const { address, pid, ended } = await startProxy(command, upstream, tlsFolder, flags, stack);
  return { endpoint: `https://${address}`, pid, ended };
}

export async function play({ scene, route, program, tool, mbit }: Trial): Promise<Outcome> {
  await using stack = new AsyncDisposableStack();
  // A proxy has a second connection for each agent.
  const limitMiB = route === "proxy" ? 2 * scene.limitMiB : scene.limitMiB;
  const group = stack.use(new MemoryGroup(limitMiB * 2 ** 20));
  const threads = route === "thread" ? ["--quoin-client-threads=1"] : [];
  const limited = { ...program, command: group.wrap([...program.command, ...threads]) };
  const secure = await createCluster(limited, 1, "tls", stack);
  const tlsFolder = secure.tlsFolder!;
  const { members } = route === "proxy" ? await createCluster(program, 1, "plain", stack) : secure;
  const member = members[0]!;
  member.start();
  await member.ready();
  const { endpoint, pid, ended }: Front =
    route === "proxy"
      ? await startSecureProxy(limited.command, member.endpoint, tlsFolder, stack)
      : { endpoint: member.endpoint, pid: member.pid!, ended: member.ended() };
  const flags = [`-endpoints=${endpoint}`, `-tls=${tlsFolder}`, `-mbit=${mbit}`];
  const fromMs = Date.now();
  const load = startLoad([tool, ...flags, ...fleetFlags(scene.workload, scene.agents)], stack);
  // The load generator prints why it has failed.
  const served = finish(load).catch(() => undefined);
  const result = await Promise.race([served, ended.then(() => undefined)]);
  if (result === undefined) return { kind: "ended", kills: group.kills() };
  return {
    kind: "served",
    failed: result.errors,
    lastError: result.lastError,
    seconds: Math.round((Date.now() - fromMs) / 1000),
    peakMiB: Math.round(memoryBytesOf(pid, "VmHWM") / 2 ** 20),
  };
}
