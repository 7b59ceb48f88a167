// A cluster with its keys, and the places of the clients at its members.

import { abusedKeys, enableAuth, finish, password, startLoad } from "../../rigs/load.ts";
import type { Member } from "../../rigs/members/member.ts";
import { createCluster } from "../cluster.ts";
import { fill } from "../fill.ts";
import type { MemberCount } from "../matrix.ts";
import type { Setup } from "../sick/stage.ts";

/** Positions among three members, of which the leader is the first. */
export const places = {
  follower: { abuser: [1], quiet: [0], text: "the abuser at a follower, the other at the leader" },
  leader: { abuser: [0], quiet: [1], text: "the abuser at the leader, the other at a follower" },
  same: { abuser: [0], quiet: [0], text: "both clients at the leader" },
  "same-follower": { abuser: [1], quiet: [1], text: "both clients at one follower" },
  all: {
    abuser: [0, 1, 2],
    quiet: [0],
    text: "the abuser at all members, the other at the leader",
  },
} as const;

export interface NoisySetup extends Setup {
  readonly count: MemberCount;
  readonly place: keyof typeof places;
  readonly seconds: number;
}

export interface NoisyStage {
  readonly members: readonly Member[];
  /** The command line of a client with one connection to each of these members. */
  readonly command: (at: readonly Member[], user?: "quiet" | "abuser") => string[];
}

const preloadValueBytes = 4000;

/** Everything ends with the stack. */
export async function createNoisyStage(
  { program, tool, count, isSecure, preloadMb }: NoisySetup,
  stack: AsyncDisposableStack,
): Promise<NoisyStage> {
  const ports = isSecure ? "tls" : "plain";
  const { members, tlsFolder } = await createCluster(program, count, ports, stack);
  const command: NoisyStage["command"] = (at, user) => [
    tool,
    ...abusedKeys,
    `-endpoints=${at.map(({ endpoint }) => endpoint).join(",")}`,
    `-conns=${at.length}`,
    ...(isSecure ? [`-tls=${tlsFolder}`] : []),
    ...(user ? [`-user=${user}`, `-password=${password}`] : []),
  ];
  for (const member of members) member.start();
  await Promise.all(members.map((member) => member.ready()));
  await fill(members[0]!, (preloadMb * 1e6) / preloadValueBytes, preloadValueBytes);
  await finish(startLoad([...command(members), "-workload=fill"], stack));
  if (isSecure) await enableAuth(members[0]!, "quiet", "abuser");
  return { members, command };
}
