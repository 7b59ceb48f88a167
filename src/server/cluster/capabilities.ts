/** Asks another member what it can do. Quoin adds that to /version on its peer port. */
import type { Member } from "../../core/membership/index.ts";
import { toLatin1 } from "../../lib/bytes.ts";
import type { AskPeer } from "../transport.ts";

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
