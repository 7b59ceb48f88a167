/**
 * Stops all members on request and starts them again. See
 * src/operator/cluster/plan/members/DESIGN.md#hibernation.
 */

import {
  advise,
  editRemedy,
  explain,
  explainStop,
  type HibernationStatus,
  isHandedOver,
  isHibernated,
  type Message,
  type Problem,
  prefixed,
  withCause,
  withoutChoices,
} from "../../../types/index.ts";
import { podName, quorum, scaledByQuota } from "../../objects/index.ts";
import {
  deleteStep,
  type Facts,
  hasQuorum,
  msSince,
  stepPlan,
  stopPlan,
  waitForBackup,
  waitPlan,
} from "../facts/facts.ts";
import { isOnDeadNode, type Loss, volumeLoss } from "../facts/loss.ts";
import { isInProgress } from "../facts/phases.ts";
import { surplusProblem, surplusServices } from "../services.ts";
import type { Plan, PlanReason } from "../types.ts";
import { createMissingStatefulSets, retemplateBroken } from "../update/template.ts";

/** After this time without a quorum, a waking cluster is treated like any that has lost it. */
const wakeMsMax = 300_000;

const reason = "Hibernating";

/** A cluster that is being deleted is planned only to wake it for its final backup. */
const isRequested = ({ cluster: { spec, metadata } }: Facts): boolean =>
  spec.hibernation?.enabled === true && metadata.deletionTimestamp === undefined;

const latch = (
  hibernation: HibernationStatus | undefined,
  why: PlanReason,
  message: string,
): Plan => stepPlan({ kind: "latch", set: { hibernation } }, why, message);

const enter = (facts: Facts, phase: HibernationStatus["phase"]): HibernationStatus => ({
  ...facts.status.hibernation,
  phase,
  since: facts.context.now,
});

/**
 * The schedule that is to take a backup before the members stop. A cluster whose standby has taken
 * over can store none.
 */
const backupSchedule = ({ cluster }: Facts): string | undefined =>
  isHandedOver(cluster) ? undefined : cluster.spec.hibernation?.backup?.scheduleRef.name;

/**
 * Whether no member is joining or leaving, and no restore or recovery runs. Those need the other
 * members, so a hibernation or a handover starts only afterwards.
 */
export function isMembershipSettled(facts: Facts): boolean {
  const { bootstrapped, transition, joining, removing, replacing } = facts.status;
  if (bootstrapped !== true || (transition !== undefined && isInProgress(transition))) return false;
  return (joining ?? removing ?? replacing) === undefined;
}

/** Finds a member that runs on a deleted volume. It would lose its data when its pod stops. */
const dataAtRisk = (facts: Facts): Loss | undefined =>
  facts.voters
    .filter((it) => it.probe !== undefined)
    .map(volumeLoss)
    .find((loss) => loss !== undefined);

/**
 * Starts a hibernation. Needs a live member list. The cluster is managed as usual until `Stopping`.
 */
export function beginHibernation(facts: Facts): Plan | undefined {
  if (!isRequested(facts) || !isMembershipSettled(facts) || dataAtRisk(facts) !== undefined)
    return undefined;
  // A handover's Job needs the members until it has closed them and stored their log.
  if (facts.observed.handover?.job?.controlled && !isHandoverLogStored(facts)) return undefined;
  const schedule = backupSchedule(facts);
  if (schedule !== undefined && facts.status.hibernation === undefined) {
    const backup = `${facts.cluster.metadata.name}-hibernation-${facts.context.randomNames.token.slice(0, 8)}`;
    const next = { ...enter(facts, "BackingUp"), backup, schedule };
    return latch(next, reason, `taking backup ${backup} before the members stop`);
  }
  if (schedule !== undefined && !isBackedUp(facts)) return undefined;
  return latch(enter(facts, "Stopping"), reason, "stopping all members and keeping their volumes");
}

const isHandoverLogStored = ({ status: { handover } }: Facts): boolean =>
  handover?.phase === "Closed" && handover.stored === true;

function isBackedUp({ observed: { lastBackup } }: Facts): boolean {
  return lastBackup?.status?.phase === "Succeeded" && lastBackup.status.possiblyStale !== true;
}

/** What a cluster that has no other work reports while its hibernation has to wait. */
export function hibernationWait(facts: Facts): Plan | undefined {
  // A cluster that is created hibernated forms first. It must not be Ready in between.
  if (isRequested(facts) && !isMembershipSettled(facts))
    return waitPlan(reason, "waiting until the member list has settled", 1_000);
  const loss = isRequested(facts) ? dataAtRisk(facts) : undefined;
  if (loss === undefined) return awaitedBackup(facts);
  const message = explainStop(
    `the members keep running, because ${loss.member.name} would lose its data: ${loss.what}`,
    `have ${loss.member.name} replaced first (spec.repair.automatic)`,
  );
  return stopPlan("HibernationBlocked", message, 5_000);
}

function awaitedBackup(facts: Facts): Plan | undefined {
  const { phase, backup } = facts.status.hibernation ?? {};
  if (phase !== "BackingUp") return undefined;
  const problem = backupProblem(facts);
  if (problem !== undefined) return { ...problem, problem, busy: false, requeueMs: 5_000 };
  const text = `waiting for backup ${backup} before the members stop`;
  return waitForBackup(reason, text, facts.observed.lastBackup?.status);
}

function backupProblem(facts: Facts): Problem<"HibernationBlocked"> | undefined {
  const { backup, schedule } = facts.status.hibernation ?? {};
  const { clusterOfSchedule, status } = facts.observed.lastBackup ?? {};
  const { name } = facts.cluster.metadata;
  const blocked = (advice: string, what: Message): Problem<"HibernationBlocked"> => ({
    reason: "HibernationBlocked",
    message: explainStop(
      prefixed("the members keep running, because ", what),
      advice,
      "remove spec.hibernation.backup",
    ),
  });
  if (clusterOfSchedule !== name) {
    const what =
      clusterOfSchedule === undefined ? "does not exist" : `backs up ${clusterOfSchedule}`;
    const advice = `name a schedule of ${name} in spec.hibernation.backup.scheduleRef`;
    return blocked(advice, `EtcdBackupSchedule ${schedule} ${what}`);
  }
  const retryAdvice = `delete EtcdBackup ${backup} to try again`;
  if (status?.possiblyStale === true)
    return blocked(retryAdvice, "the backup was taken without a quorum");
  if (status?.phase !== "Failed" && status?.phase !== "Unknown") return undefined;
  const cause = status.message && withoutChoices(status.message);
  return blocked(retryAdvice, withCause("the backup did not succeed", cause));
}

/** Runs a hibernation that has begun. From `Stopping` on, no later stage runs. */
export function runHibernation(facts: Facts): Plan | undefined {
  const phase = facts.status.hibernation?.phase;
  if (phase === undefined) return undefined;
  if (phase === "BackingUp") return dropBackup(facts);
  if (phase === "Waking") return wake(facts);
  const stopping = stopAll(facts, reason, { awaitsEnd: isRequested(facts) });
  if (stopping !== undefined) return stopping;
  if (!isRequested(facts))
    return latch(enter(facts, "Waking"), "Waking", "starting the members again");
  if (phase === "Stopping")
    return latch(enter(facts, "Hibernated"), reason, "all members are stopped");
  const missing = missingVolumes(facts);
  const { message } = explain(
    `the members are stopped${missing ? "" : " and their volumes are kept"}`,
    advise`To start them, set spec.hibernation.enabled to false`,
  );
  const problem = missing ?? surplusProblem(facts);
  const idle: Plan = { reason: "Hibernated", message, busy: false, requeueMs: 60_000 };
  return surplusServices(facts) ?? { ...idle, ...(problem ? { problem } : {}) };
}

/**
 * Which voters have lost their volumes, and whether the rest can form a quorum. It takes the voters
 * from status.members, because a member without any object is not observed.
 */
function volumesLeft(facts: Facts): { readonly gone: string[]; readonly areEnough: boolean } {
  const voters = (facts.status.members ?? []).filter((it) => it.id !== undefined && !it.learner);
  const gone = voters
    .map(({ name }) => name)
    .filter((name) => volumeLoss(facts.members.find((it) => it.name === name) ?? { name }));
  return {
    gone,
    areEnough: gone.length === 0 || voters.length - gone.length >= quorum(voters.length),
  };
}

function missingVolumes(facts: Facts): Problem | undefined {
  const { gone, areEnough } = volumesLeft(facts);
  if (gone.length === 0) return undefined;
  const wake = editRemedy({ "spec.hibernation.enabled": false });
  const advice = areEnough
    ? advise`To have it replaced from the other members, ${wake}`
    : advise`Keep the backups, ${wake}, and then recover or restore`;
  return {
    reason: "VolumeMissing",
    ...explain(
      `the volume of ${gone.join(", ")} is gone`,
      !areEnough && "The other volumes cannot form a quorum",
      advice,
    ),
  };
}

/** Forgets a backup that is no longer asked for, or whose data a restore or recovery replaces. */
function dropBackup(facts: Facts): Plan | undefined {
  const { hibernation: present, transition } = facts.status;
  const schedule = backupSchedule(facts);
  const isReplaced = transition !== undefined && isInProgress(transition);
  if (isRequested(facts) && schedule === present?.schedule && !isReplaced) return undefined;
  return latch(undefined, reason, `no longer waiting for backup ${present?.backup}`);
}

/**
 * Deletes the StatefulSets one at a time. The leader goes first, while a quorum is left that can
 * elect another. As the last member, it would wait in vain to transfer its leadership. With
 * `awaitsEnd`, it also waits for pods that are already terminating.
 */
export function stopAll(
  facts: Facts,
  why: PlanReason,
  { awaitsEnd }: { awaitsEnd: boolean },
): Plan | undefined {
  const running = facts.members.filter((it) => it.statefulSet?.deleting === false);
  const member = running.find((it) => it === facts.leader) ?? running[0];
  if (member?.statefulSet !== undefined) {
    const step = deleteStep("StatefulSet", member.name, member.statefulSet.uid);
    return stepPlan(step, why, `stopping ${member.name}`);
  }
  // A pod that is terminating does not hold up the start: its new StatefulSet waits for it.
  const left = facts.members.filter(
    (it) => it.pod !== undefined && !isOnDeadNode(it) && (awaitsEnd || !it.pod.deleting),
  );
  if (left.length === 0) return undefined;
  return waitPlan(why, `waiting for ${left.map((it) => podName(it.name)).join(", ")} to end`);
}

function wake(facts: Facts): Plan {
  // A quorum may have taken writes, so the next hibernation then needs its own backup.
  if (isRequested(facts) && !hasQuorum(facts)) {
    return latch(enter(facts, "Stopping"), reason, "stopping the members again");
  }
  const start = createMissingStatefulSets(facts) ?? retemplateBroken(facts);
  if (start !== undefined) return start;
  if (hasQuorum(facts))
    return latch(undefined, "Waking", "a quorum answers: the hibernation is over");
  if (!volumesLeft(facts).areEnough) {
    return latch(undefined, "Waking", "the volumes that are left cannot form a quorum");
  }
  const limitMs = scaledByQuota(facts.cluster, wakeMsMax);
  if (msSince(facts, facts.status.hibernation?.since) >= limitMs) {
    const message = `no quorum has answered for ${limitMs / 60_000} minutes since the start`;
    return latch(undefined, "Waking", message);
  }
  const stuck = facts.members.flatMap((member) =>
    member.pod?.stuck ? [`; ${member.name}: ${member.pod.stuck}`] : [],
  );
  return waitPlan("Waking", `waiting for a quorum of the members${stuck.join("")}`, 1_000);
}

/** The reason and message of Available=False, if a hibernation is the cause. */
export function hibernationOutage(facts: Facts): Problem<"Hibernated" | "Waking"> | undefined {
  if (isHibernated(facts.cluster)) {
    return { reason: "Hibernated", message: "the members are stopped by spec.hibernation" };
  }
  if (facts.status.hibernation?.phase !== "Waking" || hasQuorum(facts)) return undefined;
  return { reason: "Waking", message: "the members are starting after a hibernation" };
}
