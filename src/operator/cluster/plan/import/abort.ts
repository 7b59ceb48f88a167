/**
 * Plans the phase Returning, which aborts an import. The user aborts an import by deleting the
 * EtcdCluster. The operator then waits until the old members that it has removed are back, removes
 * the new members, and only then removes its finalizer.
 * Terms: src/operator/DESIGN.md#terms
 */

import {
  advise,
  explain,
  explainStop,
  importFinalizer,
  type Message,
  sharesMembersWithEtcd,
} from "../../../types/index.ts";
import { labelServes } from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import {
  type Facts,
  hasCorruptAlarm,
  isHealthy,
  isOldHealthy,
  staysDown,
  stepPlan,
} from "../facts/facts.ts";
import type { Plan } from "../types.ts";
import { awaitAction, scaleAction, selectAction } from "./actions.ts";
import { awaitHealth, moveLeaderTo, oldInOrder, ordinalOf, waitOrReport } from "./old-members.ts";
import { blocked, latchImport, reason, requestedImport, setFinalizer } from "./phases.ts";
import { statefulSetRefusal } from "./refusals.ts";

/**
 * Enters the phase Returning, or removes the finalizer if there is nothing to return to. Needs no
 * quorum.
 */
export function beginReturn(facts: Facts): Plan | undefined {
  if (!sharesMembersWithEtcd(facts.cluster))
    return setFinalizer({ isPresent: false }, "the cluster has no old member to return to");
  // Deleting a namespace deletes the new members' pods. While a quorum answers, there may still be
  // time to remove them from an old cluster that runs elsewhere.
  if (facts.observed.import?.isNamespaceEnding && facts.observed.live === undefined) {
    return setFinalizer(
      { isPresent: false },
      "the namespace is being deleted, and no quorum answers",
    );
  }
  if (facts.status.import?.phase === "Returning") return undefined;
  const { joining, removing = joining } = facts.status;
  const set = { joining: undefined, removing, replacing: undefined };
  return latchImport(facts, { phase: "Returning" }, "returning to the old members", set);
}

/** Needs a live member list. Clean-up deletes the objects of each removed member. */
export function returnToOldMembers(facts: Facts): Plan {
  const [learner] = facts.learners;
  const [voter] = facts.voters;
  const done = setFinalizer({ isPresent: false }, "no new member is left in the old cluster");
  if (learner !== undefined) return leave(facts, learner);
  if (facts.observed.import?.isNamespaceEnding) {
    return voter && facts.oldMembers.some(isOldHealthy) ? leave(facts, voter) : done;
  }
  const obstacle = returnObstacle(facts);
  if (obstacle !== undefined) return blocked(obstacle);
  // etcd adds no member while a voter is down, so such a voter leaves first. Its pod must be
  // unready too, because a missing answer may only mean that the operator is cut off.
  const down = facts.voters.find((it) => !isHealthy(it) && !it.pod?.ready && staysDown(facts, it));
  if (down !== undefined) return restoreServices(facts) ?? leave(facts, down);
  if (voter === undefined) return restoreServices(facts) ?? awaitOldMembers(facts) ?? done;
  return awaitOldMembers(facts) ?? restoreServices(facts) ?? leave(facts, voter);
}

function returnObstacle(facts: Facts): Message | undefined {
  if (facts.oldMembers.length === 0) {
    return explain(
      "no old member is left to return to, so these members have the only data and keep running",
      advise`To keep them, follow docs/runbooks/import-blocked.md#no-old-member-is-left`,
      advise`To delete them, remove the finalizer ${importFinalizer}`,
    ).message;
  }
  if (!hasCorruptAlarm(facts)) return undefined;
  return explainStop(
    "the alarm CORRUPT is raised, and the new members may have the only good data",
    "find the damaged member with etcdctl endpoint hashkv --cluster, remove it, and clear the alarm CORRUPT",
  );
}

/** The old members come back one at a time. */
function awaitOldMembers(facts: Facts): Plan | undefined {
  const { endpoints = [] } = requestedImport(facts) ?? {};
  const wanted = Math.min(facts.status.import?.sourceReplicas ?? 0, endpoints.length);
  const count = facts.oldMembers.filter((it) => !it.learner).length;
  if (count >= wanted && facts.voters.length === 0) return undefined;
  const isNextDue = count < wanted && facts.oldMembers.every(isOldHealthy);
  const present = facts.oldMembers.map((it) => ordinalOf(facts, it));
  const [next = count] = endpoints
    .map((url) => ordinalOf(facts, { name: "", peerUrl: url }))
    .filter((ordinal) => ordinal >= 0 && !present.includes(ordinal))
    .sort();
  const pods = Math.max(isNextDue ? next : 0, ...present) + 1;
  if ((facts.observed.import?.replicas ?? pods) < pods && statefulSetRefusal(facts) === undefined) {
    return awaitAction(scaleAction(facts, pods), "start the next old member again");
  }
  if (!isNextDue) return awaitHealth(facts);
  const advice =
    "follow docs/runbooks/import-blocked.md#an-old-member-does-not-come-back if its pod does not add itself";
  return waitOrReport(
    facts,
    `waiting for old member ${count + 1} of ${wanted} to join`,
    advice,
    "remove its URL from spec.bootstrap.import.endpoints, to do without it",
  );
}

/** Asks the user to point each of their Services back at the old members. */
function restoreServices(facts: Facts): Plan | undefined {
  const name = facts.observed.import?.services?.find(
    ({ spec }) => spec?.selector?.[labelServes] === facts.cluster.metadata.name,
  )?.metadata.name;
  if (name === undefined) return undefined;
  const selector = facts.status.import?.selectors?.[name];
  const what = `point Service ${name} at the old members`;
  if (selector === undefined) return blocked(`${what}: its earlier selector is not known`);
  return awaitAction(selectAction(facts, name, selector), what);
}

/**
 * Removes a new member, after moving the leadership to an old one. Clean-up later deletes only the
 * volume of the member in status.removing. A voter is not put there, so that its volume is kept in
 * case the old data is wrong.
 */
function leave(facts: Facts, member: ObservedMember): Plan {
  const nextLeader = oldInOrder(facts).find(isOldHealthy);
  const move = facts.leader && nextLeader && moveLeaderTo(facts, nextLeader.name, nextLeader.id);
  if (move !== undefined) return move;
  const removing = member.peer?.learner ? member.name : undefined;
  const step =
    facts.status.removing === removing
      ? ({ kind: "memberRemove", member: member.name, id: member.peer?.id ?? "" } as const)
      : ({ kind: "latch", set: { removing } } as const);
  return stepPlan(step, reason, `removing ${member.name} from the old cluster`);
}
