/** What members tell each other about their health, in /version on the peer port. */
import type { Member } from "../../core/membership/index.ts";
import { capabilitiesOf } from "../capabilities.ts";
import type { AskPeer } from "../transport.ts";

export interface Report {
  /** Whether the member is ready, knows a leader and is not sick. */
  readonly serves: boolean;
  /** See `Vitals.worstStallMs` and `Vitals.usualSyncMs`. */
  readonly stallMs: number;
  readonly syncMs: number;
  /** The voters to which the member has no connection, by their IDs in hex. An older release names none. */
  readonly unreached: readonly string[];
}

/** "silent" did not answer. "unknown" has no report: etcd, an older release, or the flag is off. */
export type Answer = Report | "silent" | "unknown";

export const encodeReport = ({ serves, stallMs, syncMs, unreached }: Report): string =>
  [serves ? "serving" : "not-serving", Math.ceil(stallMs), Math.ceil(syncMs), ...unreached].join(
    " ",
  );

/** Never rejects. */
export async function reportOf(member: Member, ask: AskPeer, timeoutMs: number): Promise<Answer> {
  const capabilities = await capabilitiesOf(member, ask, timeoutMs);
  if (capabilities === undefined) return "silent";
  const [, state, stallMs, syncMs, ids] =
    /^(\S+) (\d+) (\d+)(?: (.+))?/.exec(`${capabilities["health"]}`) ?? [];
  if (state === undefined) return "unknown";
  return {
    serves: state === "serving",
    stallMs: Number(stallMs),
    syncMs: Number(syncMs),
    unreached: ids?.split(" ") ?? [],
  };
}
