/** Reports a member that runs, but does not catch up with the leader. */

import { type Problem, standstillMs } from "../../../types/index.ts";
import { forQuota } from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import { type Facts, isHealthy, msSince } from "../facts.ts";

/** A member in step differs from the leader by less, although their answers come at different moments. */
const inStepRevisionsMax = 5000;

/** For status.members. A first copy of the data does not count, because status.progress shows it. */
export function behindSince(f: Facts, m: ObservedMember): string | undefined {
  if (isHealthy(m) || m.pod === undefined) return undefined;
  const last = f.status.members?.find(({ name }) => name === m.name)?.behindSince;
  const [own, leading] = [m, f.leader ?? f.old[0]].map((it) => it?.probe?.revision);
  // An overloaded member may miss a probe.
  if (own === undefined || leading === undefined) return last;
  const isBehind = own > 1 && leading - own > inStepRevisionsMax;
  return isBehind ? (last ?? f.context.now) : undefined;
}

export function behindProblem(f: Facts): Problem | undefined {
  for (const m of f.members.filter(({ probe }) => probe?.leader !== undefined)) {
    const since = behindSince(f, m);
    if (since === undefined || msSince(f, since) < forQuota(f.cluster, standstillMs)) continue;
    const message = `${m.name} has not caught up with the leader since ${since}: give it more CPU or a faster disk, or let the clients write less`;
    return { reason: "MemberBehind", message };
  }
  return undefined;
}
