/**
 * Adds one member at a time: creates its volume, adds it as a learner, writes its
 * --initial-cluster, and promotes it once it runs. See
 * src/operator/cluster/plan/members/DESIGN.md#scaling.
 *
 * status.joining names the member that is being added. `member.peer` is its entry in the member
 * list, and `member.probe` its answer to Status.
 */

import { explainStop, measuredProgress, type WorkProgress } from "../../../types/index.ts";
import { buildVolume, causeSick, peerUrl, quorum } from "../../objects/index.ts";
import type { ObservedMember, Probe } from "../../observe/types.ts";
import {
  deleteVolumeStep,
  type Facts,
  isRejectingOrHung,
  probeErrorSuffix,
  stepPlan,
  stopPlan,
  volumeStep,
  waitPlan,
  withProgress,
  withStuckPod,
} from "../facts/facts.ts";
import { exitJoin, lossOf, volumeLoss } from "../facts/loss.ts";
import type { LatchSet, Plan } from "../types.ts";
import { isOutdated, joiningSize } from "./other-storage.ts";
import { isDueAsSick, symptomOf } from "./sick.ts";

/** The third member's pod starts while the second copies the last of its data. */
const copyLeftSecondsMax = 20;

const joiningMember = (facts: Facts): ObservedMember | undefined =>
  facts.members.find((it) => it.name === facts.status.joining);

/** Cancels a join that is no longer needed: removes the learner, or deletes the unused volume. */
export function abandonJoin(facts: Facts): Plan | undefined {
  const thirdMember = unlistedThirdMember(facts);
  if (thirdMember !== undefined && facts.voterCount + facts.learners.length >= facts.targetVoters)
    return cancelThirdMember(thirdMember);
  if (facts.voterCount < facts.targetVoters) return undefined;
  const learner = facts.learners[0];
  if (learner?.peer !== undefined) {
    if (facts.status.removing !== learner.name) {
      const set = { removing: learner.name, joining: undefined };
      const message = `${learner.name} is no longer needed`;
      return stepPlan({ kind: "latch", set }, "ScalingDown", message);
    }
    const step = { kind: "memberRemove", member: learner.name, id: learner.peer.id } as const;
    return stepPlan(step, "ScalingDown", `removing learner ${learner.name}`);
  }
  if (facts.status.joining === undefined) return undefined;
  const member = joiningMember(facts);
  if (member?.peer === undefined && member?.volume !== undefined) {
    if (member.volume.deleting)
      return waitPlan("ScalingDown", `volume of ${member.name} is being deleted`);
    const step = deleteVolumeStep(member.volume);
    return stepPlan(
      step,
      "ScalingDown",
      `${member.name} was never added: deleting its empty volume`,
    );
  }
  const step = { kind: "latch", set: { joining: undefined } } as const;
  return stepPlan(step, "ScalingUp", `${facts.status.joining} is no longer joining`);
}

/** Takes the current learner towards promotion. A learner added by someone else stops the plan. */
export function advanceLearner(facts: Facts): Plan | undefined {
  const unmanaged = facts.unmanaged.find((it) => it.learner && it.peerUrl !== joiningUrl(facts));
  if (unmanaged !== undefined) {
    return stopPlan(
      "UnknownLearner",
      explainStop(
        `this operator did not add learner ${unmanaged.id}, and there can be only one learner`,
        `remove member ${unmanaged.id} (${unmanaged.peerUrl})`,
        "promote it",
      ),
    );
  }
  const member = facts.learners[0];
  if (member?.peer === undefined) return undefined;
  const fault = faultOf(facts, member);
  if (fault !== undefined || member.volume === undefined) {
    // The third member's --initial-cluster names this learner.
    const thirdMember = unlistedThirdMember(facts);
    return thirdMember === undefined
      ? replaceLearner(facts, member, member.peer.id, fault)
      : cancelThirdMember(thirdMember);
  }
  if (facts.status.removing === member.name) {
    const step = { kind: "latch", set: { removing: undefined, joining: member.name } } as const;
    return stepPlan(step, "ScalingUp", `${member.name} is needed again`);
  }
  if (member.volume.initialCluster === undefined) {
    const initialCluster = initialClusterFor(facts, member);
    const step = volumeStep(member.volume.name, member.volume.uid, {
      kind: "initialCluster",
      initialCluster,
    });
    return stepPlan(step, "ScalingUp", `learner ${member.name} may join`);
  }
  if (member.probe === undefined) {
    const wait = waitPlan(
      "ScalingUp",
      `waiting for learner ${member.name} to answer${probeErrorSuffix(member)}`,
      1_000,
    );
    return withStuckPod(wait, member);
  }
  if (isRejectingOrHung(member))
    return waitPlan("ScalingUp", `learner ${member.name} is sick, so it gets no vote`);
  const copying = awaitCopy(facts, member);
  const third = awaitThird(facts, member, copying?.progress);
  if (copying !== undefined && third?.step === undefined) return copying;
  if (third !== undefined) return third;
  const step = { kind: "memberPromote", member: member.name, id: member.peer.id } as const;
  return stepPlan(step, "ScalingUp", `promoting ${member.name} as soon as it is in sync`);
}

/**
 * Waits while the learner copies a snapshot. Until the learner knows the snapshot's size, the
 * progress uses the size of the leader's data.
 */
function awaitCopy(facts: Facts, { name, probe }: ObservedMember): Plan | undefined {
  if (probe?.snapshotCopy === undefined) return undefined;
  const { step, doneBytes, totalBytes, seconds } = probe.snapshotCopy;
  const total = totalBytes || ((facts.leader ?? facts.oldMembers[0])?.probe?.dbSizeBytes ?? 0);
  const progress = { ...measuredProgress(step, doneBytes, total, seconds), member: name };
  return withProgress(waitPlan("ScalingUp", `learner ${name} copies the data`, 500), progress);
}

/**
 * Two voters stop at the loss of either. So the second member stays a learner until the third one's
 * container has started: a quota, the scheduler or the storage may hold that up for any time.
 */
export function awaitThird(
  facts: Facts,
  second: ObservedMember,
  copy: WorkProgress | undefined,
  first: { readonly probe?: Probe | undefined } | undefined = facts.voters[0],
): Plan | undefined {
  if (facts.voterCount !== 1 || facts.targetVoters < 3 || first === undefined) return undefined;
  // The first member is losing its volume, so the second must take over now.
  if (facts.voters.some(volumeLoss)) return undefined;
  const name = facts.status.joining ?? second.name;
  if (name === second.name) {
    // The third member waits only a minute to be added, so the second must be promotable soon. 90%
    // is etcd's threshold for a promotion.
    const isNear =
      copy === undefined
        ? (second.probe?.raftIndex ?? 0) >= 0.9 * (first.probe?.raftIndex ?? 0)
        : (copy.remainingSeconds ?? Number.POSITIVE_INFINITY) <= copyLeftSecondsMax;
    if (!isNear) return waitPlan("ScalingUp", `waiting for learner ${name} to catch up`, 500);
    const { member } = facts.context.randomNames;
    const message = `starting ${member} before ${name} is promoted`;
    return stepPlan({ kind: "latch", set: { joining: member } }, "ScalingUp", message);
  }
  const member = joiningMember(facts);
  if (member?.volume === undefined || member.volume.deleting) return join(facts);
  if (member.volume.initialCluster === undefined) {
    const change = {
      kind: "initialCluster",
      initialCluster: initialClusterFor(facts, member),
    } as const;
    return stepPlan(
      volumeStep(member.volume.name, member.volume.uid, change),
      "ScalingUp",
      `${name} may start`,
    );
  }
  if (lossOf(facts.cluster, member) !== undefined || isOutdated(facts, member.volume))
    return cancelThirdMember(member);
  // `exitJoin` shows that the process started and reached the join. Any other exit does not.
  const { exit, running } = member.pod ?? {};
  if (exit === undefined ? running === true : exit.code === exitJoin) return undefined;
  const wait = waitPlan("ScalingUp", `${second.name} stays a learner until ${name} has started`);
  return withStuckPod(wait, member);
}

/** The third member of `awaitThird`, while it is not in the member list. */
function unlistedThirdMember(facts: Facts): ObservedMember | undefined {
  const member = joiningMember(facts);
  if (member === undefined || member.peer !== undefined) return undefined;
  return facts.learners.length > 0 || member.statefulSet !== undefined ? member : undefined;
}

/** Cancels the join of the third member. Clean-up deletes its objects. */
const cancelThirdMember = ({ name }: ObservedMember): Plan =>
  stepPlan(
    { kind: "latch", set: { removing: name, joining: undefined } },
    "CleaningUp",
    `${name} was never added: deleting its objects`,
  );

/** `what` is for messages. `cause` decides whether the learner's volume is kept. */
type LearnerFault = { readonly what: string; readonly cause?: string };

/** Why the learner must not become a voter. A slow one may, because it is better than none. */
function faultOf(facts: Facts, member: ObservedMember): LearnerFault | undefined {
  const loss = lossOf(facts.cluster, member);
  if (loss !== undefined) return loss;
  if (keepsCrashing(facts, member)) return { what: "it does not start" };
  if (member.volume && isOutdated(facts, member.volume))
    return { what: "spec.storage has changed" };
  const isSick =
    (member.probe === undefined || isRejectingOrHung(member)) && isDueAsSick(facts, member);
  return isSick ? { what: symptomOf(facts, member), cause: causeSick } : undefined;
}

/** Removes a learner that can never be promoted. The next one gets a new name. */
function replaceLearner(
  facts: Facts,
  member: ObservedMember,
  id: string,
  fault: LearnerFault | undefined,
): Plan {
  const message = `learner ${member.name}: ${fault?.what ?? "it does not start"}; it never had a vote, so nothing is lost: replacing it`;
  if (facts.status.removing === member.name) {
    const step = { kind: "memberRemove", member: member.name, id } as const;
    return stepPlan(step, "ReplacingLearner", message);
  }
  const set = {
    removing: member.name,
    joining: undefined,
    ...volumeRetention(facts, member, fault),
  };
  return stepPlan({ kind: "latch", set }, "ReplacingLearner", message);
}

/**
 * A learner's data is only a copy, so its volume is treated like that of a surplus member. It is
 * kept and marked as lost only if it has foreign data, or if the learner is sick.
 */
function volumeRetention(
  facts: Facts,
  member: ObservedMember,
  fault: LearnerFault | undefined,
): LatchSet {
  const { cause, what = "" } = fault ?? {};
  if (cause !== "DataForeign" && cause !== causeSick) return {};
  return { replacing: { member: member.name, cause, message: what, since: facts.context.now } };
}

/** Whether the process keeps exiting although it has the current template. */
const keepsCrashing = (facts: Facts, member: ObservedMember): boolean =>
  member.pod?.stuck !== undefined &&
  member.pod.restarts >= 5 &&
  member.statefulSet?.digest === facts.templateDigest;

const joiningUrl = (facts: Facts): string =>
  facts.status.joining === undefined ? "" : peerUrl(facts.cluster, facts.status.joining);

/**
 * The --initial-cluster of a joining member. It must list every member, or the member refuses to
 * start. Only URLs are compared, so an entry without a name uses its objects' name or its id.
 */
function initialClusterFor(facts: Facts, member: ObservedMember): string {
  const ours = new Map(facts.members.map((member) => [member.peer?.id, member.name]));
  const others = (facts.observed.live?.peers ?? [])
    .filter((it) => it.id !== member.peer?.id)
    .map((it) => `${it.name || ours.get(it.id) || it.id}=${it.peerUrl}`);
  return [
    ...others,
    `${member.name}=${member.peer?.peerUrl ?? peerUrl(facts.cluster, member.name)}`,
  ]
    .sort()
    .join(",");
}

/** Creates the volume of status.joining, then adds that member as a learner. */
export function join(facts: Facts): Plan | undefined {
  const { joining: name } = facts.status;
  if (name === undefined) return undefined;
  const member = joiningMember(facts);
  if (member?.peer !== undefined) {
    const step = { kind: "latch", set: { joining: undefined } } as const;
    return stepPlan(step, "ScalingUp", `${name} is a voter`);
  }
  if (member?.volume === undefined) {
    const token = facts.status.clusterToken ?? "";
    const object = buildVolume(facts.cluster, {
      member: name,
      role: "member",
      token,
      size: joiningSize(facts),
    });
    return stepPlan({ kind: "create", object }, "ScalingUp", `creating the volume of ${name}`);
  }
  if (member.volume.deleting) {
    // Do not wait: a dead node can block the deletion indefinitely.
    const step = { kind: "latch", set: { joining: undefined } } as const;
    return stepPlan(
      step,
      "ScalingUp",
      `the volume of ${name} is being deleted: another member joins instead`,
    );
  }
  const blocked = growthBlocked(facts);
  if (blocked !== undefined) return blocked;
  const step = { kind: "memberAdd", member: name, peerUrl: peerUrl(facts.cluster, name) } as const;
  return stepPlan(step, "ScalingUp", `adding ${name} as a learner`);
}

/** Waits unless the healthy voters and the new one would form a quorum of the larger cluster. */
export function growthBlocked(facts: Facts): Plan | undefined {
  if (facts.healthyVoters + 1 >= quorum(facts.voterCount + 1) && facts.healthyVoters > 0)
    return undefined;
  const message = `waiting: ${facts.healthyVoters} of ${facts.voterCount} members are healthy, too few to add one`;
  return waitPlan("ScalingUp", message);
}
