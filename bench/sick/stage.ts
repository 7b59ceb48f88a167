// Three members, each on its own ext4 file system, and the load generator that runs beside them.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { symlinkSync } from "node:fs";
import { createInterface } from "node:readline";
import { LoopDisk } from "../../rigs/loop-disk.ts";
import type { Member, Program } from "../../rigs/members/member.ts";
import { SlowDisk } from "../../rigs/slow-disk.ts";
import { until } from "../../rigs/until.ts";
import { createCluster } from "../cluster.ts";
import { fill } from "../fill.ts";
import { temporaryFolder } from "../processes.ts";

export interface Setup {
  readonly program: Program;
  /** The path of the load generator. */
  readonly tool: string;
  /** With TLS and authentication. */
  readonly isSecure: boolean;
  readonly preloadMb: number;
}

export interface Host {
  readonly member: Member;
  readonly disk: LoopDisk;
  /** Set if the stage was asked for disks that can be slow. */
  readonly syncs: SlowDisk | undefined;
}

export interface Stage {
  /** The leader at the start comes first. */
  readonly hosts: readonly [Host, Host, Host];
  readonly tlsFolder: string | undefined;
  /** Starts the load generator with all endpoints. */
  readonly load: (...flags: string[]) => Load;
}

export interface Load {
  /** The JSON lines that it has printed so far. */
  readonly lines: readonly unknown[];
  /** Rejects if it fails. */
  readonly ended: Promise<void>;
  readonly input: NodeJS.WritableStream;
}

const password = "bench";
const preloadValueBytes = 4000;

/** Everything ends with the stack. */
export async function createStage(
  { program, tool, isSecure, preloadMb }: Setup,
  stack: AsyncDisposableStack,
  { canBeSlow = false } = {},
): Promise<Stage> {
  // The stack unwinds in this order: thaw, end the members, unmount.
  const mounts = stack.use(new AsyncDisposableStack());
  const { members, tlsFolder } = await createCluster(program, 3, isSecure ? "tls" : "plain", stack);
  const hosts: Host[] = [];
  for (const member of members) {
    const folder = temporaryFolder(mounts);
    const disk = new LoopDisk(folder, (4096 + 4 * preloadMb) * 2 ** 20);
    mounts.defer(() => disk.down());
    stack.defer(() => disk.thaw());
    symlinkSync(await disk.up(), member.dataDir);
    hosts.push({ member, disk, syncs: canBeSlow ? new SlowDisk(folder) : undefined });
  }
  for (const { member, syncs } of hosts) member.start({ env: syncs?.env ?? {} });
  await Promise.all(members.map((member) => member.ready()));
  await fill(members[0]!, (preloadMb * 1e6) / preloadValueBytes, preloadValueBytes);
  if (isSecure) await enableAuth(members[0]!);
  await Promise.all(members.map((member) => member.ready()));
  const leader = await until("a leader", () => leaderOf(hosts));
  const common = [
    `-endpoints=${members.map(({ endpoint }) => endpoint).join(",")}`,
    ...(isSecure ? [`-tls=${tlsFolder}`, `-password=${password}`] : []),
  ];
  return {
    hosts: [leader, ...hosts.filter((host) => host !== leader)] as [Host, Host, Host],
    tlsFolder,
    load: (...flags) => startLoad(tool, [...common, ...flags], stack),
  };
}

/** The benchmark's own requests come from the user "member", which its certificate names. */
async function enableAuth(member: Member): Promise<void> {
  using client = member.client();
  await client.auth.roleAdd("root");
  for (const user of ["root", "member"]) {
    await client.auth.userAdd(user, password);
    await client.auth.userGrantRole(user, "root");
  }
  await client.auth.enable();
}

async function leaderOf(hosts: readonly Host[]): Promise<Host | undefined> {
  for (const host of hosts) {
    using client = host.member.client();
    const { leader, header } = await client.maintenance.status(host.member.endpoint);
    if (leader === header?.memberId) return host;
  }
  return undefined;
}

function startLoad(tool: string, flags: readonly string[], stack: AsyncDisposableStack): Load {
  // The kernel ends it if the benchmark is killed.
  const child = spawn("setpriv", ["--pdeathsig", "KILL", tool, ...flags], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  stack.defer(() => void child.kill("SIGKILL"));
  const lines: unknown[] = [];
  createInterface(child.stdout).on("line", (line) => lines.push(JSON.parse(line)));
  const ended = once(child, "close").then(([code]) => {
    if (code !== 0) throw new Error("the load generator failed");
  });
  // Whoever waits for the end gets the failure.
  ended.catch(() => undefined);
  child.stdin.on("error", () => undefined);
  return { lines, ended, input: child.stdin };
}
