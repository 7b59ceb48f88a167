/** Reports a member that runs, but does not catch up with the leader. */

import { type Problem, standstillMs } from "../../../types/index.ts";
import { forQuota } from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import { type Facts, isHealthy, msSince } from "../facts.ts";

/** A member in step trails the leader by less. `seconds` counts if the rate of writes is known. */
const inStepMax = { revisions: 5000, seconds: 2 };

/** With large values, few revisions are a long way. */
function inStepRevisionsMax(f: Facts, leading: number): number {
  const { revision, logReadAt } =
    f.status.members?.find(({ name }) => name === f.leader?.name) ?? {};
  const seconds = msSince(f, logReadAt) / 1000;
  if (revision === undefined || !(seconds > 0)) return inStepMax.revisions;
  return Math.min(inStepMax.revisions, (inStepMax.seconds * (leading - revision)) / seconds);
}

/** Undefined if the member or the leader has not answered. */
export function isBehind(f: Facts, m: ObservedMember): boolean | undefined {
  const [own, leading] = [m, f.leader ?? f.old[0]].map((it) => it?.probe?.revision);
  if (own === undefined || leading === undefined) return undefined;
  return own > 1 && leading - own > Math.max(0, inStepRevisionsMax(f, leading));
}

/** For status.members. A first copy of the data does not count, because status.progress shows it. */
export function behindSince(f: Facts, m: ObservedMember): string | undefined {
  if (isHealthy(m) || m.pod === undefined) return undefined;
  const last = f.status.members?.find(({ name }) => name === m.name)?.behindSince;
  const behind = isBehind(f, m);
  // An overloaded member may miss a probe.
  if (behind === undefined) return last;
  return behind ? (last ?? f.context.now) : undefined;
}

export function behindProblem(f: Facts): Problem | undefined {
  for (const m of f.members.filter(({ probe }) => probe?.leader !== undefined && !probe.sick)) {
    const since = behindSince(f, m);
    if (since === undefined || msSince(f, since) < forQuota(f.cluster, standstillMs)) continue;
    const message = `${m.name} has not caught up with the leader since ${since}: give it more CPU or a faster disk, or let the clients write less`;
    return { reason: "MemberBehind", message };
  }
  return undefined;
}
