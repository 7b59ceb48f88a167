/** Reports a pod that admission or the scheduler keeps out, with what ends the wait. Neither needs a quorum. */

import type { Problem } from "../../types/index.ts";
import { type Facts, isRemoved } from "./facts.ts";

export function podTrouble({ observed: { podTrouble: found } }: Facts): Problem | undefined {
  if (found?.reason !== "PodRefused") return found;
  const message = `${found.message}. Change that policy, or satisfy it in spec.resources, spec.pod or spec.job`;
  return { ...found, message };
}

export function pendingPod(f: Facts): Problem | undefined {
  const m = f.members.find((it) => it.pod?.stuck?.startsWith("Unschedulable") && !isRemoved(f, it));
  if (m === undefined) return undefined;
  // Without a member list, a voter would look like a member that has yet to be added.
  const isJoining = f.observed.live !== undefined && !f.voters.includes(m);
  const elsewhere =
    isJoining && m.volume?.capacity !== undefined
      ? `. It has no vote yet, so if its volume is in the wrong zone, run kubectl -n ${f.cluster.metadata.namespace} delete pvc ${m.volume.name}`
      : "";
  const message = `${m.name} waits for a node (${m.pod?.stuck}): make room on a node, or change spec.resources or spec.pod${elsewhere}`;
  return { reason: "MemberPending", message };
}
