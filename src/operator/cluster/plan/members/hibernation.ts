/**
 * Stops all members on request and starts them again. See
 * src/operator/cluster/DESIGN.md#hibernation.
 */

import {
  advise,
  editRemedy,
  type HibernationStatus,
  isHandedOver,
  isHibernated,
  type Problem,
} from "../../../types/index.ts";
import { forQuota, podName, quorum } from "../../objects/index.ts";
import {
  deleteStep,
  type Facts,
  hasQuorum,
  msSince,
  stepPlan,
  stopPlan,
  waitPlan,
  withProgress,
} from "../facts.ts";
import { isOnDeadNode, type Loss, volumeLoss } from "../loss.ts";
import { isUnderWay } from "../recovery/phases.ts";
import { surplusProblem, surplusServices } from "../services.ts";
import type { Plan, PlanReason } from "../types.ts";
import { missingSets, retemplateBroken } from "../update/template.ts";

/** After this time without a quorum, a waking cluster is treated like any that has lost it. */
const wakeMsMax = 300_000;

const reason = "Hibernating";

/** A cluster that is being deleted is planned only to wake it for its final backup. */
const isAsked = ({ cluster: { spec, metadata } }: Facts): boolean =>
  spec.hibernation?.enabled === true && metadata.deletionTimestamp === undefined;

const latch = (
  hibernation: HibernationStatus | undefined,
  why: PlanReason,
  message: string,
): Plan => stepPlan({ kind: "latch", set: { hibernation } }, why, message);

const enter = (f: Facts, phase: HibernationStatus["phase"]): HibernationStatus => ({
  ...f.status.hibernation,
  phase,
  since: f.context.now,
});

/** The schedule that is to take the last backup. A cluster that has handed over can store none. */
const backupSchedule = ({ cluster }: Facts): string | undefined =>
  isHandedOver(cluster) ? undefined : cluster.spec.hibernation?.backup?.scheduleRef.name;

/** Members that join or leave need the others, so a hibernation or a handover starts only after that. */
export function isMembershipSettled(f: Facts): boolean {
  const { bootstrapped, transition, joining, removing, replacing } = f.status;
  if (bootstrapped !== true || (transition !== undefined && isUnderWay(transition))) return false;
  return (joining ?? removing ?? replacing) === undefined;
}

/** A member that runs on a deleted volume loses its data when its pod stops. */
const dataAtRisk = (f: Facts): Loss | undefined =>
  f.voters
    .filter((m) => m.probe !== undefined)
    .map(volumeLoss)
    .find((loss) => loss !== undefined);

/** Starts a hibernation. Needs a live member list. The cluster is managed as usual until `Stopping`. */
export function beginHibernation(f: Facts): Plan | undefined {
  if (!isAsked(f) || !isMembershipSettled(f) || dataAtRisk(f) !== undefined) return undefined;
  // A handover's Job needs the members. Once it has closed them and stored their log, it can do without.
  if (f.observed.handover?.job?.controlled && !isStored(f)) return undefined;
  const schedule = backupSchedule(f);
  if (schedule !== undefined && f.status.hibernation === undefined) {
    const backup = `${f.cluster.metadata.name}-hibernation-${f.context.fresh.token.slice(0, 8)}`;
    const next = { ...enter(f, "BackingUp"), backup, schedule };
    return latch(next, reason, `taking backup ${backup} before the members stop`);
  }
  if (schedule !== undefined && !isBackedUp(f)) return undefined;
  return latch(enter(f, "Stopping"), reason, "stopping all members and keeping their volumes");
}

const isStored = ({ status: { handover } }: Facts): boolean =>
  handover?.phase === "Closed" && handover.stored === true;

function isBackedUp({ observed: { lastBackup } }: Facts): boolean {
  return lastBackup?.status?.phase === "Succeeded" && lastBackup.status.possiblyStale !== true;
}

/** What a cluster that has no other work reports while its hibernation has to wait. */
export function heldHibernation(f: Facts): Plan | undefined {
  const loss = isAsked(f) ? dataAtRisk(f) : undefined;
  if (loss === undefined) return awaitedBackup(f);
  const message = `have ${loss.member.name} replaced first (spec.repair.automatic). The members keep running, because it would lose its data: ${loss.what}`;
  return stopPlan("HibernationBlocked", message, 5_000);
}

function awaitedBackup(f: Facts): Plan | undefined {
  const { phase, backup } = f.status.hibernation ?? {};
  if (phase !== "BackingUp") return undefined;
  const problem = backupProblem(f);
  if (problem !== undefined) return { ...problem, problem, busy: false, requeueMs: 5_000 };
  const { reason: why, message, progress } = f.observed.lastBackup?.status ?? {};
  const detail = why === undefined || why === "Running" ? "" : ` (${message})`;
  const text = `waiting for backup ${backup} before the members stop${detail}`;
  return withProgress(waitPlan(reason, text, 1_000), progress);
}

function backupProblem(f: Facts): Problem<"HibernationBlocked"> | undefined {
  const { backup, schedule } = f.status.hibernation ?? {};
  const { scheduleOf, status } = f.observed.lastBackup ?? {};
  const { name } = f.cluster.metadata;
  const blocked = (advice: string, what: string): Problem<"HibernationBlocked"> => ({
    reason: "HibernationBlocked",
    message: `${advice}, or remove spec.hibernation.backup. The members keep running, because ${what}`,
  });
  if (scheduleOf !== name) {
    const what = scheduleOf === undefined ? "does not exist" : `backs up ${scheduleOf}`;
    const advice = `name a schedule of ${name} in spec.hibernation.backup.scheduleRef`;
    return blocked(advice, `EtcdBackupSchedule ${schedule} ${what}`);
  }
  const again = `delete EtcdBackup ${backup} to try again`;
  if (status?.possiblyStale === true) return blocked(again, "it was taken without a quorum");
  if (status?.phase !== "Failed" && status?.phase !== "Unknown") return undefined;
  return blocked(again, `the backup did not succeed: ${status.message}`);
}

/** Runs a hibernation that has begun. From `Stopping` on, no later stage runs. */
export function hibernation(f: Facts): Plan | undefined {
  const phase = f.status.hibernation?.phase;
  if (phase === undefined) return undefined;
  if (phase === "BackingUp") return dropBackup(f);
  if (phase === "Waking") return wake(f);
  const stopping = stopAll(f, reason, isAsked(f));
  if (stopping !== undefined) return stopping;
  if (!isAsked(f)) return latch(enter(f, "Waking"), "Waking", "starting the members again");
  if (phase === "Stopping") return latch(enter(f, "Hibernated"), reason, "all members are stopped");
  const missing = missingVolumes(f);
  const message = `the members are stopped${missing ? "" : " and their volumes are kept"}: set spec.hibernation.enabled to false to start them`;
  const problem = missing ?? surplusProblem(f);
  const rest: Plan = { reason: "Hibernated", message, busy: false, requeueMs: 60_000 };
  return surplusServices(f) ?? { ...rest, ...(problem ? { problem } : {}) };
}

/** The voters of status.members, because a member without any object is not observed. */
function volumesLeft(f: Facts): { readonly gone: string[]; readonly areEnough: boolean } {
  const voters = (f.status.members ?? []).filter((m) => m.id !== undefined && !m.learner);
  const gone = voters
    .map(({ name }) => name)
    .filter((name) => volumeLoss(f.members.find((m) => m.name === name) ?? { name }));
  return {
    gone,
    areEnough: gone.length === 0 || voters.length - gone.length >= quorum(voters.length),
  };
}

function missingVolumes(f: Facts): Problem | undefined {
  const { gone, areEnough } = volumesLeft(f);
  if (gone.length === 0) return undefined;
  const wake = editRemedy({ "spec.hibernation.enabled": false });
  const advice = areEnough
    ? advise`${wake}, so that the operator replaces it from the other members`
    : advise`keep the backups, ${wake}, and then recover or restore. The other volumes cannot form a quorum`;
  return {
    reason: "VolumeMissing",
    ...advise`the volume of ${gone.join(", ")} is gone: ${advice}`,
  };
}

/** Forgets a backup that is no longer asked for, or whose data a restore or recovery replaces. */
function dropBackup(f: Facts): Plan | undefined {
  const { hibernation: present, transition } = f.status;
  const schedule = backupSchedule(f);
  const isReplaced = transition !== undefined && isUnderWay(transition);
  if (isAsked(f) && schedule === present?.schedule && !isReplaced) return undefined;
  return latch(undefined, reason, `no longer waiting for backup ${present?.backup}`);
}

/** The leader goes first, while a quorum is left to take over. It would otherwise wait for one. */
export function stopAll(f: Facts, why: PlanReason, awaitsEnd: boolean): Plan | undefined {
  const running = f.members.filter((m) => m.statefulSet?.deleting === false);
  const m = running.find((it) => it === f.leader) ?? running[0];
  if (m?.statefulSet !== undefined) {
    const step = deleteStep("StatefulSet", m.name, m.statefulSet.uid);
    return stepPlan(step, why, `stopping ${m.name}`);
  }
  // A pod that is terminating does not hold up the start: its new StatefulSet waits for it.
  const left = f.members.filter(
    (it) => it.pod !== undefined && !isOnDeadNode(it) && (awaitsEnd || !it.pod.deleting),
  );
  if (left.length === 0) return undefined;
  return waitPlan(why, `waiting for ${left.map((it) => podName(it.name)).join(", ")} to end`);
}

function wake(f: Facts): Plan {
  // A quorum may have taken writes, so the next hibernation then needs its own backup.
  if (isAsked(f) && !hasQuorum(f)) {
    return latch(enter(f, "Stopping"), reason, "stopping the members again");
  }
  const start = missingSets(f) ?? retemplateBroken(f);
  if (start !== undefined) return start;
  if (hasQuorum(f)) return latch(undefined, "Waking", "a quorum answers: the hibernation is over");
  if (!volumesLeft(f).areEnough) {
    return latch(undefined, "Waking", "the volumes that are left cannot form a quorum");
  }
  const limitMs = forQuota(f.cluster, wakeMsMax);
  if (msSince(f, f.status.hibernation?.since) >= limitMs) {
    const message = `no quorum has answered for ${limitMs / 60_000} minutes since the start`;
    return latch(undefined, "Waking", message);
  }
  const stuck = f.members.flatMap((m) => (m.pod?.stuck ? [`; ${m.name}: ${m.pod.stuck}`] : []));
  return waitPlan("Waking", `waiting for a quorum of the members${stuck.join("")}`, 1_000);
}

/** The reason and message of Available=False, if a hibernation is the cause. */
export function hibernationOutage(f: Facts): Problem<"Hibernated" | "Waking"> | undefined {
  if (isHibernated(f.cluster)) {
    return { reason: "Hibernated", message: "the members are stopped by spec.hibernation" };
  }
  if (f.status.hibernation?.phase !== "Waking" || hasQuorum(f)) return undefined;
  return { reason: "Waking", message: "the members are starting after a hibernation" };
}
