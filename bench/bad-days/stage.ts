// A cluster with default flags, and with the means that one row's trouble needs.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { enableAuth, type Load, password, startLoad } from "../../rigs/load.ts";
import { DiskGroup, MemoryGroup } from "../../rigs/machine/cgroups.ts";
import type { LoopDisk } from "../../rigs/machine/loop-disk.ts";
import { callerAmong } from "../../rigs/machine/proc.ts";
import type { Member, Program } from "../../rigs/members/member.ts";
import { freePorts } from "../../rigs/network/free-ports.ts";
import { Network } from "../../rigs/network/network.ts";
import { leaderOf, tlsFlags } from "../cluster.ts";
import { temporaryFolder } from "../processes.ts";
import { createOnDisks } from "../sick/stage.ts";
import { putAll } from "./puts.ts";
import { isAboutLimits, type Row } from "./rows.ts";
import { SlowSyncs } from "./slow-syncs.ts";

/** One run of one row on one store. */
export interface Trial {
  readonly row: Row;
  readonly program: Program;
  /** The path of the load generator. */
  readonly tool: string;
  /** Gets the members' logs. */
  readonly folder: string;
}

export interface Host {
  readonly member: Member;
  readonly disk: LoopDisk;
  /** Set in the rows with slow disks. */
  readonly syncs: SlowSyncs | undefined;
  /** Set in the rows that limit the disk's rate. */
  readonly diskGroup: DiskGroup | undefined;
  /** Set in the rows that limit memory. */
  readonly memoryGroup: MemoryGroup | undefined;
  readonly start: () => void;
}

export interface Stage {
  /** The leader at the start comes first. */
  readonly hosts: readonly Host[];
  /** Carries the peers' traffic in the rows about links. */
  readonly network: Network;
  /** Starts the load generator with the endpoints of `targets`. */
  readonly load: (targets: readonly Host[], ...flags: string[]) => Load;
}

export interface Scene extends Stage {
  readonly victims: readonly Host[];
  readonly durationMs: number;
}

/** Kubernetes' default. */
export const gracePeriodMs = 30_000;

/** Below about 8 GB, Quoin keeps a shorter log and flushes sooner, which would spare it the worst of a limit. */
const diskBytesFor = (row: Row): number => (isAboutLimits(row) ? 9 : 4) * 2 ** 30;

/** Resolves when the new process serves, or has ended. */
export async function startAgain({ member, start }: Host): Promise<void> {
  start();
  try {
    await member.ready();
  } catch (error) {
    if (member.running) throw error;
  }
}

/** Returns each member's flags. */
async function proxyPeers(members: readonly Member[], network: Network): Promise<string[][]> {
  // The stores differ in which requests name their sender, and no request may escape a trouble.
  network.senderOf = ({ remotePort = 0, localPort = 0 }) => {
    const caller = callerAmong(
      members.flatMap(({ pid }) => pid ?? []),
      remotePort,
      localPort,
    );
    return members.find(({ running, pid }) => running && pid === caller)?.name;
  };
  const ports = await freePorts(members.length);
  const urls = await Promise.all(
    members.map(({ name, peerUrl }, i) =>
      network.listen(name, "peer", ports[i]!, Number(new URL(peerUrl).port)),
    ),
  );
  const cluster = members.map(({ name }, i) => `${name}=${urls[i]}`).join(",");
  return urls.map((url) => [
    `--initial-advertise-peer-urls=${url}`,
    `--initial-cluster=${cluster}`,
  ]);
}

/** Everything ends with the stack. */
export async function createStage(
  { row, program, tool, folder }: Trial,
  stack: AsyncDisposableStack,
): Promise<Stage> {
  const { trouble, traffic, preload } = row;
  const network = stack.use(new Network());
  // The members end first.
  const groups = stack.use(new DisposableStack());
  const { members, disks, tlsFolder } = await createOnDisks(
    program,
    traffic.members,
    trouble.kind === "fleet" ? "tls" : "plain",
    diskBytesFor(row),
    stack,
  );
  const hasProxies = ["slowLinks", "oneWayLinks", "narrowLink", "stopDuringWrites"].includes(
    trouble.kind,
  );
  const flags = hasProxies ? await proxyPeers(members, network) : [];
  const hosts = members.map((member, i): Host => {
    const syncs =
      trouble.kind === "slowDisk" ? new SlowSyncs(program, temporaryFolder(stack)) : undefined;
    const disk = disks[i]!;
    const diskGroup =
      trouble.kind === "limitedDisk" ? groups.use(new DiskGroup(disk.device)) : undefined;
    const memoryGroup =
      "limitBytes" in trouble ? groups.use(new MemoryGroup(trouble.limitBytes)) : undefined;
    const command = (diskGroup ?? memoryGroup)?.wrap(program.command) ?? program.command;
    // These flags replace those of the other benchmarks.
    const own = tlsFolder === undefined ? (flags[i] ?? []) : tlsFlags(tlsFolder);
    const start = (): void =>
      member.start({ program: syncs?.program ?? { ...program, command }, flags: own });
    return { member, disk, syncs, diskGroup, memoryGroup, start };
  });
  stack.defer(() => {
    for (const [i, { member }] of hosts.entries())
      writeFileSync(join(folder, `member-${i}.log`), member.log());
  });
  for (const { start } of hosts) start();
  await Promise.all(members.map((member) => member.ready()));
  // Quoin loads its gateway at the first request. On a busy machine, that pause can cause an election.
  for (const { endpoint } of tlsFolder === undefined ? members : []) {
    await (await fetch(`${endpoint}/v3/maintenance/status`, { method: "POST", body: "{}" })).text();
  }
  if (preload !== undefined) {
    const done = await putAll(await leaderOf(members), preload);
    assert(done === preload.count, `the store took only ${done} puts before the trouble`);
    await Promise.all(members.map((member) => member.ready()));
    execFileSync("sync", ["-f", ...members.map(({ dataDir }) => dataDir)]);
  }
  hosts.unshift(...hosts.splice(members.indexOf(await leaderOf(members)), 1));
  const hasAuth = trouble.kind === "flood" && trouble.of === "logins";
  if (hasAuth) await enableAuth(hosts[0]!.member, "flood");
  // The steady clients log in as root.
  const login = hasAuth ? ["-user=flood", `-password=${password}`] : [];
  const tls = tlsFolder === undefined ? [] : [`-tls=${tlsFolder}`];
  const load: Stage["load"] = (targets, ...own) => {
    const endpoints = targets.map(({ member }) => member.endpoint).join(",");
    return startLoad(
      [tool, `-endpoints=${endpoints}`, "-warmup=0s", ...login, ...tls, ...own],
      stack,
    );
  };
  return { hosts, network, load };
}
