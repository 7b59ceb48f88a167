// Three members, each on its own ext4 file system, and the load generator that runs beside them.

import { symlinkSync } from "node:fs";
import { enableAuth, type Load, password, startLoad } from "../../rigs/load.ts";
import { LoopDisk } from "../../rigs/machine/loop-disk.ts";
import { SlowDisk } from "../../rigs/machine/slow-disk.ts";
import type { Member, Program } from "../../rigs/members/member.ts";
import { type Cluster, createCluster, leaderOf } from "../cluster.ts";
import { fill } from "../fill.ts";
import type { MemberCount, Ports } from "../matrix.ts";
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

const preloadValueBytes = 4000;

/** A cluster that is not started yet, with a file system for each member. */
export async function createOnDisks(
  program: Program,
  count: MemberCount,
  ports: Ports,
  diskBytes: number,
  stack: AsyncDisposableStack,
): Promise<Cluster & { readonly disks: readonly LoopDisk[] }> {
  // The stack unwinds in this order: thaw, end the members, unmount.
  const mounts = stack.use(new AsyncDisposableStack());
  const cluster = await createCluster(program, count, ports, stack);
  const disks: LoopDisk[] = [];
  for (const member of cluster.members) {
    const disk = new LoopDisk(temporaryFolder(mounts), diskBytes);
    mounts.defer(() => disk.down());
    stack.defer(() => disk.thaw());
    symlinkSync(await disk.up(), member.dataDir);
    disks.push(disk);
  }
  return { ...cluster, disks };
}

/** Everything ends with the stack. */
export async function createStage(
  { program, tool, isSecure, preloadMb }: Setup,
  stack: AsyncDisposableStack,
  { canBeSlow = false } = {},
): Promise<Stage> {
  const diskBytes = (4096 + 4 * preloadMb) * 2 ** 20;
  const { members, disks, tlsFolder } = await createOnDisks(
    program,
    3,
    isSecure ? "tls" : "plain",
    diskBytes,
    stack,
  );
  const hosts = members.map(
    (member, i): Host => ({
      member,
      disk: disks[i]!,
      syncs: canBeSlow ? new SlowDisk(temporaryFolder(stack)) : undefined,
    }),
  );
  for (const { member, syncs } of hosts) member.start({ env: syncs?.env ?? {} });
  await Promise.all(members.map((member) => member.ready()));
  await fill(members[0]!, (preloadMb * 1e6) / preloadValueBytes, preloadValueBytes);
  if (isSecure) await enableAuth(members[0]!);
  await Promise.all(members.map((member) => member.ready()));
  const leader = hosts[members.indexOf(await leaderOf(members))]!;
  const common = [
    `-endpoints=${members.map(({ endpoint }) => endpoint).join(",")}`,
    ...(isSecure ? [`-tls=${tlsFolder}`, `-password=${password}`] : []),
  ];
  return {
    hosts: [leader, ...hosts.filter((host) => host !== leader)] as [Host, Host, Host],
    tlsFolder,
    load: (...flags) => startLoad([tool, ...common, ...flags], stack),
  };
}
