/**
 * Warns of a majority in one zone or on one node, and returns the leadership to the preferred zone.
 * See src/operator/cluster/DESIGN.md#zones.
 */

import {
  conditionOf,
  isHandingOver,
  isHibernated,
  type Problem,
  type Reason,
} from "../../../types/index.ts";
import { quorum } from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import { type Facts, isWell, msSince, stepPlan } from "../facts.ts";
import type { Plan } from "../types.ts";
import { isBehind } from "./behind.ts";

/** The leader must have led, and its successor must have been well, for this long. */
const calmMs = 10_000;
/** Three returns and the three elections that undid them are flapping, so the leadership then stays. */
const flapping = { elections: 6, withinMs: 900_000 };

export const isInPreferredZone = (f: Facts, { name }: ObservedMember): boolean =>
  f.cluster.spec.preferredLeaderZone !== undefined &&
  f.observed.nodes?.zones.get(name) === f.cluster.spec.preferredLeaderZone;

/** Needs a live member list. */
export function returnLeader(f: Facts): Plan | undefined {
  const { leader, context } = f;
  if (leader === undefined || isInPreferredZone(f, leader) || isHandingOver(f.cluster))
    return undefined;
  const isCalm = (since: string | undefined): boolean => !!since && msSince(f, since) >= calmMs;
  if (!isCalm(context.elections?.[0]) || isFlapping(f)) return undefined;
  const to = f.voters.find(
    (m) =>
      isInPreferredZone(f, m) &&
      isWell(m) &&
      isCalm(context.wellSince?.get(m.name)) &&
      isBehind(f, m) !== true,
  );
  if (to?.peer === undefined) return undefined;
  const step = { kind: "moveLeader", from: leader.name, to: to.name, id: to.peer.id } as const;
  const message = `moving the leadership from ${leader.name} to ${to.name} in the preferred zone`;
  return stepPlan(step, "MovingLeader", message);
}

const isFlapping = (f: Facts): boolean =>
  msSince(f, f.context.elections?.[flapping.elections]) < flapping.withinMs;

/** Why the leadership does not return, for the message of Degraded=False. */
export function leaderZoneHint(f: Facts): string | undefined {
  const zone = f.cluster.spec.preferredLeaderZone;
  if (zone === undefined || f.leader === undefined || isInPreferredZone(f, f.leader))
    return undefined;
  if (!f.voters.some((m) => isInPreferredZone(f, m))) {
    return `no member is known to be in the preferred zone ${zone}`;
  }
  return isFlapping(f)
    ? `the leader has changed too often to return to zone ${zone} now`
    : undefined;
}

type Concentration = Problem<Reason<"cluster", "Concentrated">>;

/** For condition Concentrated, which exists only while this is defined. */
export function concentration(f: Facts): Concentration | undefined {
  const { replicas } = f.cluster.spec;
  // Fewer members survive no loss wherever they run.
  if (replicas < 3 || isHibernated(f.cluster)) return undefined;
  if (f.voters.length !== replicas || f.voters.some((m) => m.pod?.node === undefined)) {
    const last = conditionOf(f.cluster, "Concentrated");
    return last && { reason: last.reason, message: last.message };
  }
  const crowded = (placeOf: (m: ObservedMember) => string | undefined): string | undefined => {
    for (const [place, there] of Map.groupBy(f.voters, placeOf)) {
      if (place === undefined || replicas - there.length >= quorum(replicas)) continue;
      return `${place} has ${there.length} of ${replicas} members (${there.map((m) => m.name).join(", ")}), so its loss would stop the cluster`;
    }
    return undefined;
  };
  const { zones, hasOtherZone, hasOtherNode } = f.observed.nodes ?? {};
  const node = hasOtherNode === false ? undefined : crowded((m) => m.pod?.node);
  if (node !== undefined) return { reason: "MajorityOnNode", message: `node ${node}` };
  const zone = hasOtherZone === true ? crowded((m) => zones?.get(m.name)) : undefined;
  return zone === undefined ? undefined : { reason: "MajorityInZone", message: `zone ${zone}` };
}
