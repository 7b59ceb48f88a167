/**
 * Computes the cluster's conditions. A restart or an election does not change Available, Degraded
 * or Ready.
 */

import {
  type Condition,
  type ConditionType,
  conditionOf,
  type EtcdCluster,
  hasReason,
  holdsNow,
  isHandedOver,
  isImporting,
  isMixed,
  nextCondition,
  type Problem,
  type Reason,
  type ReasonOn,
  type Summary,
  summaryConditions,
} from "../../types/index.ts";
import { deletesVolumes, quantityBytes, storageSize } from "../objects/index.ts";
import { switchingAuth } from "./access.ts";
import {
  type Facts,
  hadQuorum,
  hasCorruptAlarm,
  isBriefSilence,
  isHealthy,
  msSince,
  staysDown,
} from "./facts.ts";
import { superseded } from "./handover/demotion.ts";
import { closedOutage } from "./handover/report.ts";
import { movedHint } from "./import/snapshot.ts";
import { hibernationOutage } from "./members/hibernation.ts";
import { misfits, toleratedHint } from "./members/other-storage.ts";
import { concentration, leaderZoneHint } from "./members/zones.ts";
import { noProgress } from "./no-progress.ts";
import { isUnderWay } from "./recovery/phases.ts";
import { standbyStatus } from "./recovery/standby.ts";
import { storageCondition, volumeSize } from "./storage.ts";
import { lacksCertificate } from "./tls/certificates.ts";
import { publishedHint } from "./tls/publish.ts";
import type { Plan, StatusInput } from "./types.ts";
import { isStale } from "./update/rollout.ts";

/** Work that has had a problem for this long is Stalled. A Deployment's progress deadline is the same. */
const progressMsMax = 600_000;

export function conditions(f: Facts, bootstrapped: boolean, input: StatusInput): Condition[] {
  const { plan, now } = input;
  const found = input.failure ?? lastFailure(f, plan) ?? plan.problem;
  const problem = found ?? hiddenProblem(f, plan) ?? noProgress(f, plan);
  const make = <Type extends ConditionType>(
    type: Type,
    value: boolean,
    { reason, message }: Problem<ReasonOn<EtcdCluster, Type>>,
    since = now,
  ) => nextCondition(f.cluster, { type, status: value ? "True" : "False", reason, message }, since);
  const available = availability(f, bootstrapped);
  const fine = { reason: "AsExpected", message: degradedHint(f) } as const;
  // An incident counts from this condition's time, so use the time of the first missed answer.
  const { silentSince = now } = f.context;
  const isLostNow = available.reason === "QuorumLost" && hadQuorum(f);
  const successor = superseded(f);
  const crowded = concentration(f);
  return [
    {
      ...make("Available", available.value, available, silentSince),
      // A closed cluster has been unavailable for longer.
      ...(isLostNow && { lastTransitionTime: silentSince }),
    },
    make("Progressing", plan.busy, plan),
    make("Degraded", problem !== undefined, problem ?? fine),
    nextCondition(f.cluster, { type: "StorageReady", ...storageCondition(f) }, now),
    ...summaryConditions(f.cluster, summary(f, plan, found, available.value), now),
    ...(successor ? [make("Superseded", true, successor)] : []),
    ...(crowded ? [make("Concentrated", true, crowded)] : []),
  ];
}

/** A step's failure stays in status while the same step is tried again. */
function lastFailure(f: Facts, plan: Plan): Problem | undefined {
  const last = conditionOf(f.cluster, "Degraded");
  const isSame = last?.reason === "StepFailed" && last.message.startsWith(`${plan.message}: `);
  if (!isSame || plan.step === undefined) return undefined;
  return { reason: "StepFailed", message: last.message };
}

/** A restart or an election hides other problems. The last one is kept until the members can be judged again. */
function hiddenProblem(f: Facts, plan: Plan): Problem | undefined {
  const last = conditionOf(f.cluster, "Degraded");
  const isWaiting = isBriefSilence(f) || plan.reason === "WaitingForMembers";
  if (!isWaiting || last?.status !== "True") return undefined;
  const { reason, message } = last;
  const isOver = reason === "AsExpected" || reason === "QuorumLost" || reason === "NoProgress";
  return isOver ? undefined : { reason, message };
}

function summary(
  f: Facts,
  plan: Plan,
  problem: Problem | undefined,
  isAvailable: boolean,
): Summary<Reason<"cluster", "Ready">> {
  if (plan.reason === "Hibernated" && problem?.reason !== "VolumeMissing")
    return { state: "Ready", reason: plan.reason, message: plan.message };
  // A standby that follows and a source that has handed over are as specified, so tools that wait for Ready go on.
  const isResting =
    hasReason(plan, "Standby", "AwaitingHandover") ||
    (plan.reason === "Closed" && isHandedOver(f.cluster));
  if (isResting && !plan.busy && problem === undefined)
    return { state: "Ready", reason: plan.reason, message: plan.message };
  if (isAvailable && isReady(f, plan, problem)) {
    return { state: "Ready", reason: "Serving", message: "the cluster serves as specified" };
  }
  const hidden = problem === undefined ? hiddenProblem(f, plan) : undefined;
  const { reason, message } = problem ?? hidden ?? plan;
  if (hidden !== undefined && holdsNow(f.cluster, "Stalled"))
    return { state: "Stalled", reason, message };
  if (plan.reason === "Stable" && isGrowing(f) && !isBlocking(problem)) {
    return {
      state: "Reconciling",
      reason: "GrowingVolumes",
      message: `waiting until the volumes have ${storageSize(f.cluster)}`,
    };
  }
  // A Secret or a backup that was applied together with the cluster may still come.
  const lacksInput = reason === "CertificateUnusable" || reason === "RestoreSourceMissing";
  const isStopped = !plan.busy && !lacksInput;
  const isStalled = isStopped || (problem !== undefined && isOverdue(f));
  return { state: isStalled ? "Stalled" : "Reconciling", reason, message };
}

function isReady(f: Facts, plan: Plan, problem: Problem | undefined): boolean {
  if (isImporting(f.cluster)) return false;
  if (isBriefSilence(f)) return wasReady(f);
  if (!hasSpecifiedMembers(f) || isGrowing(f) || hasCorruptAlarm(f)) return false;
  if (plan.reason === "Stable") return !isBlocking(problem);
  if (plan.reason === "Paused") {
    return f.voters.every((m) => (isHealthy(m) ? m.probe?.errors.length === 0 : !staysDown(f, m)));
  }
  if (!plan.busy || plan.reason === switchingAuth) return false;
  // The work is only a restart, or a step that changes no member, such as a renewal.
  return wasReady(f) && (problem === undefined || problem.reason === "OutOfMemory");
}

/**
 * Problems that make a stable cluster not Ready. An alarm rejects writes, and a failed step leaves
 * part of the spec undone.
 */
const isBlocking = (problem: Problem | undefined): boolean =>
  hasReason(
    problem,
    "Alarm",
    "StepFailed",
    "ServiceRefused",
    "HandoverBlocked",
    "QuotasNotApplied",
  );

/** Members restart for a larger quota when the volumes have grown. */
const isGrowing = (f: Facts): boolean =>
  quantityBytes(volumeSize(f) ?? "") < quantityBytes(storageSize(f.cluster));

/**
 * Whether the cluster was Ready for this spec. Older operators wrote no Ready, so Stable counts.
 */
function wasReady({ cluster, status }: Facts): boolean {
  if (conditionOf(cluster, "Ready") !== undefined) return holdsNow(cluster, "Ready");
  const isAtRest = conditionOf(cluster, "Progressing")?.reason === "Stable";
  return isAtRest && status.observedGeneration === cluster.metadata.generation;
}

function hasSpecifiedMembers(f: Facts): boolean {
  const { transition, joining, removing } = f.status;
  if ((transition && isUnderWay(transition)) || joining || removing) return false;
  if (misfits(f).length > 0) return false;
  return f.voterCount === f.cluster.spec.replicas && !f.voters.some((m) => isStale(f, m));
}

/** A changed spec ends Stalled, and the deadline starts again. */
function isOverdue(f: Facts): boolean {
  const isLong = (type: ConditionType): boolean =>
    holdsNow(f.cluster, type) &&
    msSince(f, conditionOf(f.cluster, type)?.lastTransitionTime) >= progressMsMax;
  return isLong("Degraded") && (holdsNow(f.cluster, "Stalled") || isLong("Reconciling"));
}

/** The message of Degraded=False, with hints such as why a drain would block. */
function degradedHint(f: Facts): string {
  const few = "with fewer than 3 members, a node that runs a member cannot be drained";
  const kept =
    "deleting the cluster now would still delete volumes, because it still owns some of them";
  const { replicas, allowSingleMemberDrain } = f.cluster.spec;
  const hints = [
    f.observed.takesVolumes && !deletesVolumes(f.cluster) ? kept : undefined,
    replicas >= 3 || (replicas === 1 && allowSingleMemberDrain) ? undefined : few,
    publishedHint(f),
    movedHint(f),
    toleratedHint(f),
    leaderZoneHint(f),
  ];
  return ["nothing is wrong", ...hints.filter((hint) => hint !== undefined)].join("; ");
}

function availability(
  f: Facts,
  bootstrapped: boolean,
): Problem<Reason<"cluster", "Available">> & { value: boolean } {
  const { replicas } = f.cluster.spec;
  const ready = `${f.healthyVoters} of ${replicas} members healthy`;
  if (standbyStatus(f) !== undefined) {
    return {
      value: false,
      reason: "Standby",
      message: "a standby serves no client until it is promoted",
    };
  }
  if (isMixed(f.cluster) && f.observed.live !== undefined) {
    const message = `${f.voters.length} new and ${f.voterCount - f.voters.length} old members vote`;
    return { value: true, reason: "Importing", message };
  }
  if (!bootstrapped && !isMixed(f.cluster))
    return { value: false, reason: "Bootstrapping", message: ready };
  const outage = hibernationOutage(f) ?? closedOutage(f);
  if (outage !== undefined) return { value: false, ...outage };
  const before = conditionOf(f.cluster, "Available");
  if (lacksCertificate(f) && before !== undefined) {
    const message = "last known state: the operator has no certificate to connect to the members";
    return { value: before.status === "True", reason: before.reason, message };
  }
  if (f.observed.denied !== undefined) {
    const message = "a quorum answers, but the operator may not read the members' status";
    return { value: true, reason: "QuorumHealthy", message };
  }
  if (isBriefSilence(f)) {
    return {
      value: true,
      reason: "QuorumHealthy",
      message: "waiting for an election or a restart",
    };
  }
  if (f.observed.live === undefined) {
    return { value: false, reason: "QuorumLost", message: "no linearizable answer from a member" };
  }
  return { value: true, reason: "QuorumHealthy", message: ready };
}
