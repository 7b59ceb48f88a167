/**
 * Plans the phase TakingOver. See src/operator/cluster/plan/import/DESIGN.md#imports.
 *
 * An old member is stopped first and removed afterwards. In the other order, a start script such as
 * Bitnami's would add it again. But a stopped voter still counts for the quorum, so the cluster
 * first grows to two more voters than it had.
 *
 * For example, three old members survive one failure. With two new voters the quorum is three of
 * five. One old member stops, and the four that run still survive one failure. The stopped member
 * is then removed, and the next new one joins. The last old member is removed while it runs,
 * because no old pod is left through which it could add itself.
 */

import { isDeepStrictEqual } from "node:util";
import { aliasSelector, labelServes } from "../../objects/index.ts";
import type { OldMember } from "../../observe/types.ts";
import { type Facts, isFitToLead, isOldHealthy, stepPlan, waitPlan } from "../facts/facts.ts";
import { planRemoval } from "../members/leave.ts";
import { lostVoter } from "../members/replace.ts";
import { scaleUp } from "../members/scale.ts";
import type { Plan } from "../types.ts";
import { update } from "../update/template.ts";
import { awaitAction, scaleAction, selectAction } from "./actions.ts";
import { awaitConsent, awaitSameData } from "./follow.ts";
import { awaitHealth, moveLeaderTo, oldInOrder, ordinalOf } from "./old-members.ts";
import { latchImport, reason } from "./phases.ts";

/**
 * Completes the import once no old member is left. Needs a live member list. After this latch, the
 * import can no longer be cancelled.
 */
export function completeImport(facts: Facts): Plan | undefined {
  if (facts.oldMembers.length > 0) return undefined;
  const action = facts.observed.import?.replicas ? { action: scaleAction(facts, 0) } : {};
  const change = { phase: "Completed", oldMembers: [], ...action } as const;
  // The cluster has served all along, so a lost quorum must open an incident from now on.
  return latchImport(facts, change, "the last old member has left", { bootstrapped: true });
}

/**
 * Removes an old member whose pod was scaled away. It needs no other check, because a stopped voter
 * only raises the quorum.
 */
export function removeStopped(facts: Facts): Plan | undefined {
  const { replicas } = facts.observed.import ?? {};
  const member = oldInOrder(facts).slice(1).at(-1);
  // No step asks for 0 replicas here, and a mistake is easier to undo while the members are listed.
  if (facts.voters.length === 0 || !replicas || member === undefined) return undefined;
  if (ordinalOf(facts, member) < replicas) return undefined;
  return member.probe === undefined
    ? remove(member)
    : waitPlan(reason, `waiting for ${member.name} to stop`, 500);
}

/**
 * Replaces a lost new voter. The replacement is complete at one voter more than the old cluster
 * had, which is the fewest during this phase. Further voters need the user's consent (`takeOver`).
 */
export const replaceNew = (facts: Facts): Plan | undefined =>
  planRemoval(
    {
      ...facts,
      targetVoters: Math.min(facts.targetVoters, (facts.status.import?.sourceReplicas ?? 0) + 1),
    },
    lostVoter(facts),
  );

/**
 * A rolling change of the new voters, such as a larger quota. Of two voters, neither may restart.
 */
export function updateNew(facts: Facts): Plan | undefined {
  if (facts.voterCount < 3 || !facts.oldMembers.every(isOldHealthy)) return undefined;
  return update({ ...facts, unmanaged: [], targetVoters: facts.voterCount });
}

/**
 * The last stage of an import: adds new voters, moves the Services, and removes old members. It
 * runs when no member is joining.
 */
export function takeOver(facts: Facts): Plan | undefined {
  const isRepair =
    facts.status.import?.phase === "Following" || facts.status.replacing !== undefined;
  const repair = isRepair ? scaleUp(facts) : undefined;
  return (
    repair ??
    awaitConsent(facts) ??
    awaitHealth(facts) ??
    grow(facts) ??
    switchServices(facts) ??
    shrink(facts)
  );
}

/**
 * With two voters more than before, one can stop and the cluster survives as many failures as
 * before.
 */
function grow(facts: Facts): Plan | undefined {
  const isEnough =
    facts.oldMembers.length > 1 &&
    facts.voterCount >= (facts.status.import?.sourceReplicas ?? 0) + 2;
  return isEnough ? undefined : scaleUp(facts);
}

/** Records each Service's own selector, so that a cancelled import can restore it. */
export function recordSelectors(facts: Facts): Plan | undefined {
  const { selectors } = facts.status.import ?? {};
  for (const { metadata, spec: { selector } = {} } of facts.observed.import?.services ?? []) {
    const { name } = metadata;
    if (!selector || labelServes in selector || selectors?.[name] !== undefined) continue;
    const message = `recording the selector of Service ${name} in case the import is cancelled`;
    return latchImport(facts, { selectors: { ...selectors, [name]: selector } }, message);
  }
  return undefined;
}

/**
 * Points the Services at the new members before the first old one leaves, so that each client has
 * to move only once.
 */
function switchServices(facts: Facts): Plan | undefined {
  const wanted = aliasSelector(facts.cluster);
  const { services = [] } = facts.observed.import ?? {};
  const name = services.find((it) => !isDeepStrictEqual(it.spec?.selector, wanted))?.metadata.name;
  if (name === undefined) return undefined;
  return awaitAction(selectAction(facts, name, wanted), `point Service ${name} at the new members`);
}

/**
 * Stops or removes the old member with the highest ordinal. The leadership first moves to the old
 * member that stays longest, or to a new one if only one old member is left.
 */
function shrink(facts: Facts): Plan | undefined {
  const old = oldInOrder(facts);
  const first = old[0];
  const last = old.at(-1);
  const nextLeader = facts.leader ?? facts.voters.find(isFitToLead) ?? facts.voters[0];
  if (first === undefined || last === undefined || nextLeader?.peer === undefined) return undefined;
  const { replicas = 0 } = facts.observed.import ?? {};
  const ordinal = ordinalOf(facts, last);
  if (replicas > ordinal + 1) {
    return awaitAction(scaleAction(facts, ordinal + 1), "stop the old pods that are no members");
  }
  if (last === first) {
    return (
      awaitSameData(facts) ??
      moveLeaderTo(facts, nextLeader.name, nextLeader.peer.id) ??
      remove(last)
    );
  }
  const move = moveLeaderTo(facts, first.name, first.id);
  if (move !== undefined) return move;
  return ordinal < 0 ? remove(last) : awaitAction(scaleAction(facts, ordinal), `stop ${last.name}`);
}

const remove = ({ name, id }: OldMember): Plan =>
  stepPlan({ kind: "memberRemove", member: name, id }, reason, `removing old member ${name}`);
