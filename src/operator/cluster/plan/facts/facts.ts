/**
 * Facts derived from an observation, and the constructors of plans. Every stage uses them.
 * Terms: src/operator/DESIGN.md#terms
 */

import {
  conditionOf,
  type EtcdBackupStatus,
  type EtcdCluster,
  type EtcdClusterStatus,
  type Explained,
  epochOf,
  explain,
  firstLine,
  type HeldEpoch,
  type Life,
  lifeOf,
  type MemberStatus,
  type Message,
  progressSuffix,
  render,
  sharesMembersWithEtcd,
  type WorkProgress,
} from "../../../types/index.ts";
import { causeSick, causeStorage, quorum, templateDigest } from "../../objects/index.ts";
import type {
  ListedMember,
  Observed,
  ObservedMember,
  ObservedVolume,
  OldMember,
} from "../../observe/types.ts";
import { pairIntent } from "../intent/pair.ts";
import { stepsIntent } from "../intent/steps.ts";
import type { Intent } from "../intent/types.ts";
import type { Plan, PlanContext, PlanReason, Step, Stop, VolumeChange } from "../types.ts";
import { volumeLoss } from "./loss.ts";
import { restartsForSize } from "./size-restarts.ts";

export interface Facts {
  readonly observed: Observed;
  readonly context: PlanContext;
  readonly cluster: EtcdCluster;
  /**
   * Stages read this in place of spec.pair, spec.handover, and the restore and import of
   * spec.bootstrap.
   */
  readonly intent: Intent;
  readonly status: EtcdClusterStatus;
  readonly life: Life;
  readonly epoch: HeldEpoch;
  readonly members: readonly ObservedMember[];
  readonly voters: readonly ObservedMember[];
  readonly learners: readonly ObservedMember[];
  /** Member list entries that the operator does not run. */
  readonly unmanaged: readonly ListedMember[];
  /**
   * During an import: the old cluster's members, with their answers. They are also in `unmanaged`.
   */
  readonly oldMembers: readonly OldMember[];
  /** The number of voters in the member list, including unmanaged ones. */
  readonly voterCount: number;
  /** Includes old members. */
  readonly healthyVoters: number;
  readonly leader: ObservedMember | undefined;
  /**
   * The target number of voters: spec.replicas, plus one while a voter serves until its
   * replacement votes. Old members come on top.
   */
  readonly targetVoters: number;
  /** The digest every StatefulSet should have. */
  readonly templateDigest: string;
}

export function gatherFacts(observed: Observed, context: PlanContext): Facts {
  const { cluster } = observed;
  const steps = stepsIntent(observed);
  const members = withRequestedRestarts(observed, context.now);
  const peers = observed.live?.peers ?? [];
  const voters = members.filter((it) => it.peer !== undefined && !it.peer.learner);
  const old = sharesMembersWithEtcd(cluster) ? (observed.import?.members ?? []) : [];
  const oldVoters = old.filter((it) => !it.learner);
  const { member, cause } = cluster.status?.replacing ?? {};
  const hasExtraVoter = voters.some((it) => it.name === member && staysUntilReplaced(it, cause));
  return {
    observed,
    context,
    cluster,
    intent: cluster.spec.pair ? pairIntent(observed, cluster.spec.pair, steps) : steps,
    status: cluster.status ?? {},
    life: lifeOf(cluster),
    epoch: epochOf(cluster),
    members,
    voters,
    learners: members.filter((it) => it.peer?.learner === true),
    unmanaged: peers.filter((it) => !members.some((other) => other.peer?.id === it.id)),
    oldMembers: old,
    voterCount: peers.filter((it) => !it.learner).length,
    healthyVoters: voters.filter(isHealthy).length + oldVoters.filter(isOldHealthy).length,
    leader: members.find((it) => it.peer !== undefined && leaderId(members) === it.peer.id),
    targetVoters: cluster.spec.replicas + Number(hasExtraVoter) + oldVoters.length,
    templateDigest: templateDigest(cluster, context.defaultImage),
  };
}

/** Marks the members whose pods spec.restart has still to replace, or that restart for a size. */
function withRequestedRestarts(observed: Observed, now: string): readonly ObservedMember[] {
  const due = observed.cluster.status?.restart?.podUIDs ?? [];
  return observed.members.map((member) =>
    member.pod && (due.includes(member.pod.uid) || restartsForSize(observed, member, now))
      ? { ...member, restartDue: true }
      : member,
  );
}

/**
 * Whether a voter that is being replaced stays until its replacement votes. That keeps the number
 * of copies, and saves the data of a one-member cluster. It applies to:
 * - a healthy voter whose volume was deleted, which serves until its pod stops;
 * - a sick voter that is only slow;
 * - a voter on other storage than the spec asks for.
 */
export function staysUntilReplaced(member: ObservedMember, cause: string | undefined): boolean {
  if (cause === undefined) return false;
  return (
    cause === causeStorage || (isHealthy(member) && (cause === causeSick || !!volumeLoss(member)))
  );
}

/** The leader reported by the member with the highest term. */
function leaderId(members: readonly ObservedMember[]): string | undefined {
  let best: { term: number; id: string } | undefined;
  for (const { probe } of members) {
    if (probe?.leader === undefined) continue;
    if (best === undefined || probe.raftTerm > best.term) {
      best = { term: probe.raftTerm, id: probe.leader };
    }
  }
  return best?.id;
}

/** Whether the members have a quorum, even if they reject the operator's credentials. */
export const hasQuorum = ({ observed }: Facts): boolean =>
  observed.live !== undefined || observed.denied !== undefined;

/** Milliseconds since this time (RFC 3339); infinite if it is not known. */
export const msSince = (facts: Facts, time: string | undefined): number =>
  time === undefined ? Number.POSITIVE_INFINITY : Date.parse(facts.context.now) - Date.parse(time);

/** Longer than an election, and shorter than the wait before an incident opens. */
const briefOutageMsMax = 15_000;
/** A killed process is ready again within this time. */
const restartMsMax = 30_000;

/** Whether the stored condition Available shows a quorum. */
export function statusShowsQuorum({ cluster, life }: Facts): boolean {
  const available = conditionOf(cluster, "Available");
  // A cluster serves before it has all of its first members.
  if (available?.reason === "Bootstrapping") return life.kind === "Formed";
  return available?.status === "True" || available?.reason === "Closed";
}

/**
 * Whether the missing quorum may be only an election: it answered a moment ago, and the operator
 * has not stopped the members for a restore.
 */
export const isBriefOutage = (facts: Facts): boolean =>
  msSince(facts, facts.context.silentSince) < briefOutageMsMax &&
  statusShowsQuorum(facts) &&
  facts.status.transition?.phase !== "Switching";

/** Whether a restart or an election can no longer explain why the member is unhealthy. */
export function staysDown(facts: Facts, member: ObservedMember): boolean {
  const { pod } = member;
  if (pod?.stuck !== undefined && pod.exit === undefined) return true;
  if (pod?.justCreatedOrDeleted === true && pod.stuck === undefined) return false;
  const last = facts.status.members?.find(({ name }) => name === member.name);
  if (last?.healthy !== false || isJustPromoted(member, last)) return false;
  return msSince(facts, last.unhealthySince) >= restartMsMax;
}

/** A learner is never ready, so its time as one does not count against the voter. */
export const isJustPromoted = (member: ObservedMember, last: MemberStatus | undefined): boolean =>
  last?.learner === true && member.peer?.learner === false;

/** Whether the member is neither in the live list nor joining. Clean-up deletes its objects. */
export const isRemoved = (facts: Facts, member: ObservedMember): boolean =>
  facts.observed.live !== undefined &&
  member.peer === undefined &&
  member.name !== facts.status.joining;

/**
 * Ready, answering and following a leader. Alarms are ignored, since a rolling change may fix them.
 * A pod that is unready only for a readiness gate, or because the cluster is closed to clients for
 * a switchover, counts as ready. A member that is only slow is healthy.
 */
export function isHealthy(member: ObservedMember): boolean {
  if (isRejectingOrHung(member)) return false;
  const isReady =
    member.pod?.ready === true ||
    member.pod?.awaitsReadinessGate === true ||
    member.probe?.closed === true;
  return isReady && member.pod?.deleting === false && member.probe?.leader !== undefined;
}

/**
 * The member reports that it rejects requests, or that its disk hangs. Its pod stays ready for some
 * seconds more, so readiness does not show this.
 */
export const isRejectingOrHung = ({ probe }: ObservedMember): boolean =>
  probe?.sick !== undefined && (probe.sick.out || probe.sick.cause === "DiskHung");

/**
 * Healthy, and does not report itself sick (a slow disk, for example). Only such a member is given
 * the leadership.
 */
export const isFitToLead = (member: ObservedMember): boolean =>
  isHealthy(member) && member.probe?.sick === undefined;

export const isInPreferredZone = (facts: Facts, { name }: ObservedMember): boolean =>
  facts.cluster.spec.preferredLeaderZone !== undefined &&
  facts.observed.nodes?.zones.get(name) === facts.cluster.spec.preferredLeaderZone;

/** Whether every voter but this one is healthy. */
export const areOthersHealthy = (facts: Facts, member: ObservedMember): boolean =>
  facts.healthyVoters - Number(isHealthy(member)) >= facts.voterCount - 1;

/**
 * For a member of the etcd that is being imported. The operator sees only its answer, not its pod.
 */
export const isOldHealthy = (member: OldMember): boolean => member.probe?.leader !== undefined;

/** Why a member's pod gave no status, as a suffix for a message. */
export const probeErrorSuffix = ({ probeError }: ObservedMember): string =>
  probeError === undefined ? "" : ` (${probeError})`;

/** Under this alarm every member fails its readiness probe, so none counts as healthy. */
export const hasCorruptAlarm = (facts: Facts): boolean =>
  facts.voters.some((it) => it.probe?.alarms.includes("CORRUPT"));

/**
 * Whether the container does not run, or the member does not answer while the others have a quorum.
 * A member that only lacks a leader is not broken: stopping it during an election could cost the
 * quorum.
 */
export function isBroken(facts: Facts, member: ObservedMember): boolean {
  if (isHealthy(member) || member.pod === undefined || member.pod.deleting) return false;
  if (member.pod.stuck !== undefined) return true;
  return (
    member.probe === undefined &&
    !member.pod.ready &&
    facts.healthyVoters >= quorum(facts.voterCount || 1)
  );
}

/** A plan that takes this step. `reason` and `message` go into condition Progressing. */
export const stepPlan = (step: Step, reason: PlanReason, message: Message): Plan => ({
  step,
  reason,
  message,
  busy: true,
  requeueMs: 1_000,
});

/** A plan without a step, for work that goes on by itself. */
export const waitPlan = (reason: PlanReason, message: Message, requeueMs = 2_000): Plan => ({
  reason,
  message,
  busy: true,
  requeueMs,
});

/** Adds the problem of a member whose pod does not start to the wait for it. */
export const withStuckPod = (wait: Plan, { name, pod }: ObservedMember): Plan =>
  pod?.stuck === undefined
    ? wait
    : {
        ...wait,
        problem: {
          reason: "MemberStuck",
          ...explain(`the pod of ${name} does not start`, `Cause: ${pod.stuck}`),
        },
      };

export const withProgress = (plan: Plan, progress: WorkProgress | undefined): Plan =>
  progress ? { ...plan, message: render(plan.message) + progressSuffix(progress), progress } : plan;

/** Adds the backup's progress to `message`, and the cause if the backup does not run. */
export function waitForBackup(
  reason: PlanReason,
  message: string,
  backup: EtcdBackupStatus | undefined,
): Plan {
  const isDelayed = backup?.reason !== undefined && backup.reason !== "Running";
  const cause = isDelayed ? ` (${firstLine(backup.message ?? "")})` : "";
  return withProgress(waitPlan(reason, message + cause, 1_000), backup?.progress);
}

/** A plan without a step, for a problem that the user has to solve. */
export function stopPlan(
  reason: Stop["reason"],
  text: Message | Explained,
  requeueMs = 10_000,
): Plan {
  const advice = typeof text === "object" && "message" in text ? text : { message: text };
  return {
    reason,
    message: advice.message,
    busy: false,
    problem: { reason, ...advice },
    requeueMs,
  };
}

export function deleteStep(
  target: Extract<Step, { kind: "delete" }>["target"],
  name: string,
  uid: string,
): Step {
  return { kind: "delete", target, name, uid };
}

export const volumeStep = (volume: string, uid: string, change: VolumeChange): Step => ({
  kind: "patchVolume",
  volume,
  uid,
  change,
});

/** Deletes a member's volume, unless it has changed since it was observed. */
export const deleteVolumeStep = (volume: ObservedVolume): Step => ({
  kind: "delete",
  target: "PersistentVolumeClaim",
  name: volume.name,
  uid: volume.uid,
  resourceVersion: volume.resourceVersion,
});

/** Takes a volume out of the cluster and keeps its data. `lost` is why its member was replaced. */
export const detachStep = (volume: string, uid: string, lost?: string): Step =>
  volumeStep(volume, uid, { kind: "detach", ...(lost === undefined ? {} : { lost }) });
