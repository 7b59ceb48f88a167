// A cluster with default flags, and with the means that one row's trouble needs.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePorts } from "../../rigs/free-ports.ts";
import { enableAuth, type Load, password, startLoad } from "../../rigs/load.ts";
import type { LoopDisk } from "../../rigs/loop-disk.ts";
import type { Member, Program } from "../../rigs/members/member.ts";
import { Network } from "../../rigs/network.ts";
import { callerAmong } from "../../rigs/proc.ts";
import { leaderOf } from "../cluster.ts";
import { temporaryFolder } from "../processes.ts";
import { createOnDisks } from "../sick/stage.ts";
import type { Row } from "./rows.ts";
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

const diskBytes = 4 * 2 ** 30;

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
  { row: { trouble, traffic }, program, tool, folder }: Trial,
  stack: AsyncDisposableStack,
): Promise<Stage> {
  const network = stack.use(new Network());
  const { members, disks } = await createOnDisks(
    program,
    traffic.members,
    "plain",
    diskBytes,
    stack,
  );
  const hasProxies = trouble.kind === "slowLinks" || trouble.kind === "oneWayLinks";
  const flags = hasProxies ? await proxyPeers(members, network) : [];
  const hosts = members.map((member, i): Host => {
    const syncs =
      trouble.kind === "slowDisk" ? new SlowSyncs(program, temporaryFolder(stack)) : undefined;
    // These flags replace those of the other benchmarks.
    const start = (): void =>
      member.start({ program: syncs?.program ?? program, flags: flags[i] ?? [] });
    return { member, disk: disks[i]!, syncs, start };
  });
  stack.defer(() => {
    for (const [i, { member }] of hosts.entries())
      writeFileSync(join(folder, `member-${i}.log`), member.log());
  });
  for (const { start } of hosts) start();
  await Promise.all(members.map((member) => member.ready()));
  // Quoin loads its gateway at the first request. On a busy machine, that pause can cause an election.
  for (const { endpoint } of members) {
    await (await fetch(`${endpoint}/v3/maintenance/status`, { method: "POST", body: "{}" })).text();
  }
  hosts.unshift(...hosts.splice(members.indexOf(await leaderOf(members)), 1));
  const hasAuth = trouble.kind === "flood" && trouble.of === "logins";
  if (hasAuth) await enableAuth(hosts[0]!.member, "flood");
  // The steady clients log in as root.
  const login = hasAuth ? ["-user=flood", `-password=${password}`] : [];
  const load: Stage["load"] = (targets, ...own) => {
    const endpoints = targets.map(({ member }) => member.endpoint).join(",");
    return startLoad([tool, `-endpoints=${endpoints}`, "-warmup=0s", ...login, ...own], stack);
  };
  return { hosts, network, load };
}
