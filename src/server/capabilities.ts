/** Asks another member what it can do. Quoin adds that to /version on its peer port. */
import { type Cluster, isBelow, type Member } from "../core/membership/index.ts";
import { hexId, type MemberId } from "../core/types.ts";
import { toLatin1 } from "../lib/bytes/bytes.ts";
import type { AskPeer } from "./transport.ts";

/** A repeated Lock or Campaign on this member protects its key from a late withdrawal. */
export const lockCapability = { locks: "1" } as const;

/** This member applies an entry with a name that is not UTF-8. */
export const byteNameCapability = { names: "bytes" } as const;

type Capabilities = Readonly<Record<string, unknown>>;

/** Undefined if none of the member's URLs answers. Never rejects. */
export async function capabilitiesOf(
  member: Member,
  askPeer: AskPeer,
  timeoutMs: number,
): Promise<Capabilities | undefined> {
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

/** Describes each other member that does not show the capability. */
export function membersWithout(
  capability: Readonly<Record<string, string>>,
  asker: Asker,
): Promise<string[]> {
  const isFit = (answer: Capabilities): boolean =>
    Object.entries(capability).every(([name, value]) => answer[name] === value);
  return unfitMembers(isFit, asker);
}

/** Describes each other member that might stop at an entry with a name that is not UTF-8. */
export function membersThatNeedUtf8(asker: Asker): Promise<string[]> {
  const isFit = (answer: Capabilities): boolean =>
    answer["names"] === byteNameCapability.names || isBelow(`${answer["etcdserver"]}`, 7);
  return unfitMembers(isFit, asker);
}

async function unfitMembers(
  isFit: (answer: Capabilities) => boolean,
  { id, state, askPeer, timeoutMs }: Asker,
): Promise<string[]> {
  const others = state.cluster.members().filter((member) => member.id !== id);
  const problems = others.map(async (member) => {
    const answer = await capabilitiesOf(member, askPeer, timeoutMs);
    if (answer !== undefined && isFit(answer)) return [];
    const problem = answer === undefined ? "does not answer" : "does not support this";
    return [`member ${member.name || hexId(member.id)} ${problem}`];
  });
  return (await Promise.all(problems)).flat();
}
