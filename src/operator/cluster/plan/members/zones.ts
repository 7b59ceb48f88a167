/**
 * Warns of a majority in one zone or on one node, and returns the leadership to the preferred zone.
 * See src/operator/cluster/plan/members/DESIGN.md#zones.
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
import { type Facts, isFitToLead, isInPreferredZone, msSince, stepPlan } from "../facts/facts.ts";
import type { Plan } from "../types.ts";
import { isBehind } from "./behind.ts";

/** The leader must have led, and the next leader must have been fit to lead, for this long. */
const stableMs = 10_000;
/**
 * The leadership stays where it is after this many elections. Six are three moves to the preferred
 * zone, and the three elections that undid them.
 */
const flapping = { elections: 6, withinMs: 900_000 };

/** Moves the leadership to a member in spec.preferredLeaderZone. Needs a live member list. */
export function returnLeader(facts: Facts): Plan | undefined {
  const { leader, context } = facts;
  if (leader === undefined || isInPreferredZone(facts, leader) || isHandingOver(facts.cluster))
    return undefined;
  const isStable = (since: string | undefined): boolean =>
    !!since && msSince(facts, since) >= stableMs;
  if (!isStable(context.elections?.[0]) || isFlapping(facts)) return undefined;
  const to = facts.voters.find(
    (member) =>
      isInPreferredZone(facts, member) &&
      isFitToLead(member) &&
      isStable(context.fitToLeadSince?.get(member.name)) &&
      isBehind(facts, member) !== true,
  );
  if (to?.peer === undefined) return undefined;
  const step = { kind: "moveLeader", from: leader.name, to: to.name, id: to.peer.id } as const;
  const message = `moving the leadership from ${leader.name} to ${to.name} in the preferred zone`;
  return stepPlan(step, "MovingLeader", message);
}

const isFlapping = (facts: Facts): boolean =>
  msSince(facts, facts.context.elections?.[flapping.elections]) < flapping.withinMs;

/** Why the leadership does not return, for the message of Degraded=False. */
export function leaderZoneHint(facts: Facts): string | undefined {
  const zone = facts.cluster.spec.preferredLeaderZone;
  if (zone === undefined || facts.leader === undefined || isInPreferredZone(facts, facts.leader))
    return undefined;
  if (!facts.voters.some((it) => isInPreferredZone(facts, it))) {
    return `no member is known to be in the preferred zone ${zone}`;
  }
  return isFlapping(facts)
    ? `the leader has changed too often to return to zone ${zone} now`
    : undefined;
}

type Concentration = Problem<Reason<"cluster", "Concentrated">>;

/** For condition Concentrated, which exists only while this is defined. */
export function concentration(facts: Facts): Concentration | undefined {
  const { replicas } = facts.cluster.spec;
  // One or two members survive no failure wherever they run, so their placement is not reported.
  if (replicas < 3 || isHibernated(facts.cluster)) return undefined;
  if (facts.voters.length !== replicas || facts.voters.some((it) => it.pod?.node === undefined)) {
    const last = conditionOf(facts.cluster, "Concentrated");
    return last && { reason: last.reason, message: last.message };
  }
  const findMajority = (
    domainOf: (member: ObservedMember) => string | undefined,
  ): string | undefined => {
    for (const [domain, inDomain] of Map.groupBy(facts.voters, domainOf)) {
      if (domain === undefined || replicas - inDomain.length >= quorum(replicas)) continue;
      return `${domain} has ${inDomain.length} of ${replicas} members (${inDomain.map((it) => it.name).join(", ")}), so its loss would stop the cluster`;
    }
    return undefined;
  };
  const { zones, hasOtherZone, hasOtherNode } = facts.observed.nodes ?? {};
  const node = hasOtherNode === false ? undefined : findMajority((it) => it.pod?.node);
  if (node !== undefined) return { reason: "MajorityOnNode", message: `node ${node}` };
  const zone = hasOtherZone === true ? findMajority((it) => zones?.get(it.name)) : undefined;
  return zone === undefined ? undefined : { reason: "MajorityInZone", message: `zone ${zone}` };
}
