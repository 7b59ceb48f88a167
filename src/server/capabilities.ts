/** Asks another member what it can do. Quoin adds that to /version on its peer port. */
import type { Cluster, Member } from "../core/membership/index.ts";
import { hexId, type MemberId } from "../core/types.ts";
import { toLatin1 } from "../lib/bytes/bytes.ts";
import type { AskPeer } from "./transport.ts";

/** A repeated Lock or Campaign on this member protects its key from a late withdrawal. */
export const lockCapability = { locks: "1" } as const;

/** Undefined if none of the member's URLs answers. Never rejects. */
export async function capabilitiesOf(
  member: Member,
  askPeer: AskPeer,
  timeoutMs: number,
): Promise<Readonly<Record<string, unknown>> | undefined> {
  for (const url of member.peerURLs) {
    try {
      const { status, body } = await askPeer(url, { method: "GET", path: "/version", timeoutMs });
      if (status === 200) return { ...JSON.parse(toLatin1(body)) };
    } catch {
      // The member's next URL may answer.
    }
  }
  return undefined;
}

interface Asker {
  readonly id: MemberId;
  readonly state: { readonly cluster: Cluster };
  readonly askPeer: AskPeer;
  readonly timeoutMs: number;
}

/** Describes each other member that does not show the capability, which came with the version `since`. */
export async function membersWithout(
  capability: Readonly<Record<string, string>>,
  since: string,
  { id, state, askPeer, timeoutMs }: Asker,
): Promise<string[]> {
  const others = state.cluster.members().filter((member) => member.id !== id);
  const problems = others.map(async (member) => {
    const answer = await capabilitiesOf(member, askPeer, timeoutMs);
    if (Object.entries(capability).every(([name, value]) => answer?.[name] === value)) return [];
    const problem = answer === undefined ? "does not answer" : `runs etcd or Quoin before ${since}`;
    return [`member ${member.name || hexId(member.id)} ${problem}`];
  });
  return (await Promise.all(problems)).flat();
}
