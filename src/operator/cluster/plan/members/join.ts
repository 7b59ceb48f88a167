/**
 * Adds one member at a time: creates its volume, adds it as a learner, writes its join order, and
 * promotes it once it runs. See src/operator/cluster/DESIGN.md#scaling.
 */

import { measuredProgress, type WorkProgress } from "../../../types/index.ts";
import { buildVolume, causeSick, peerUrl, quorum } from "../../objects/index.ts";
import type { ObservedMember, Probe } from "../../observe/types.ts";
import {
  deleteVolumeStep,
  type Facts,
  isStalled,
  silence,
  stepPlan,
  stopPlan,
  volumeStep,
  waitPlan,
  withProgress,
  withStuckPod,
} from "../facts.ts";
import { exitJoin, lossOf, volumeLoss } from "../loss.ts";
import type { LatchSet, Plan } from "../types.ts";
import { isOutdated, joiningSize } from "./other-storage.ts";
import { isDueAsSick, symptomOf } from "./sick.ts";

/** The third member's pod starts while the second copies the last of its data. */
const copyLeftSecondsMax = 20;

const joining = (f: Facts): ObservedMember | undefined =>
  f.members.find((m) => m.name === f.status.joining);

/** Cancels a join that is no longer needed: removes the learner, or deletes the unused volume. */
export function abandonJoin(f: Facts): Plan | undefined {
  const early = startedEarly(f);
  if (early !== undefined && f.voterCount + f.learners.length >= f.targetVoters)
    return dropEarly(early);
  if (f.voterCount < f.targetVoters) return undefined;
  const learner = f.learners[0];
  if (learner?.peer !== undefined) {
    if (f.status.removing !== learner.name) {
      const set = { removing: learner.name, joining: undefined };
      const message = `${learner.name} is no longer needed`;
      return stepPlan({ kind: "latch", set }, "ScalingDown", message);
    }
    const step = { kind: "memberRemove", member: learner.name, id: learner.peer.id } as const;
    return stepPlan(step, "ScalingDown", `removing learner ${learner.name}`);
  }
  if (f.status.joining === undefined) return undefined;
  const m = joining(f);
  if (m?.peer === undefined && m?.volume !== undefined) {
    if (m.volume.deleting) return waitPlan("ScalingDown", `volume of ${m.name} is being deleted`);
    const step = deleteVolumeStep(m.volume);
    return stepPlan(step, "ScalingDown", `${m.name} was never added: deleting its empty volume`);
  }
  const step = { kind: "latch", set: { joining: undefined } } as const;
  return stepPlan(step, "ScalingUp", `${f.status.joining} is no longer joining`);
}

/** Takes the current learner towards promotion. A learner added by someone else stops the plan. */
export function learner(f: Facts): Plan | undefined {
  const stranger = f.strangers.find((s) => s.learner && s.peerUrl !== joiningUrl(f));
  if (stranger !== undefined) {
    return stopPlan(
      "UnknownLearner",
      `remove member ${stranger.id} (${stranger.peerUrl}) or promote it: this operator did not add it, and there can be only one learner`,
    );
  }
  const m = f.learners[0];
  if (m?.peer === undefined) return undefined;
  const fault = faultOf(f, m);
  if (fault !== undefined || m.volume === undefined) {
    // The third member's join order names this learner.
    const early = startedEarly(f);
    return early === undefined ? replaceLearner(f, m, m.peer.id, fault) : dropEarly(early);
  }
  if (f.status.removing === m.name) {
    const step = { kind: "latch", set: { removing: undefined, joining: m.name } } as const;
    return stepPlan(step, "ScalingUp", `${m.name} is needed again`);
  }
  if (m.volume.joinOrder === undefined) {
    const joinOrder = orderFor(f, m);
    const step = volumeStep(m.volume.name, m.volume.uid, { kind: "joinOrder", joinOrder });
    return stepPlan(step, "ScalingUp", `learner ${m.name} may join`);
  }
  if (m.probe === undefined) {
    const wait = waitPlan(
      "ScalingUp",
      `waiting for learner ${m.name} to answer${silence(m)}`,
      1_000,
    );
    return withStuckPod(wait, m);
  }
  if (isStalled(m)) return waitPlan("ScalingUp", `learner ${m.name} is sick, so it gets no vote`);
  const copying = awaitCopy(f, m);
  const third = awaitThird(f, m, copying?.progress);
  if (copying !== undefined && third?.step === undefined) return copying;
  if (third !== undefined) return third;
  const step = { kind: "memberPromote", member: m.name, id: m.peer.id } as const;
  return stepPlan(step, "ScalingUp", `promoting ${m.name} as soon as it is in sync`);
}

/** A snapshot has about the size of the leader's data, which stands in until the learner knows it. */
function awaitCopy(f: Facts, { name, probe }: ObservedMember): Plan | undefined {
  if (probe?.snapshotCopy === undefined) return undefined;
  const { step, doneBytes, totalBytes, seconds } = probe.snapshotCopy;
  const total = totalBytes || ((f.leader ?? f.old[0])?.probe?.dbSizeBytes ?? 0);
  const progress = { ...measuredProgress(step, doneBytes, total, seconds), member: name };
  return withProgress(waitPlan("ScalingUp", `learner ${name} copies the data`, 500), progress);
}

/**
 * Two voters stop at the loss of either. So the second member stays a learner until the third one's
 * container has started: a quota, the scheduler or the storage may hold that up for any time.
 */
export function awaitThird(
  f: Facts,
  second: ObservedMember,
  copy: WorkProgress | undefined,
  first: { readonly probe?: Probe | undefined } | undefined = f.voters[0],
): Plan | undefined {
  if (f.voterCount !== 1 || f.targetVoters < 3 || first === undefined) return undefined;
  // The first member is losing its volume, so the second must take over now.
  if (f.voters.some(volumeLoss)) return undefined;
  const name = f.status.joining ?? second.name;
  if (name === second.name) {
    // The third member waits only a minute to be added, so the second must be promotable soon. 90%
    // is etcd's threshold for a promotion.
    const isNear =
      copy === undefined
        ? (second.probe?.raftIndex ?? 0) >= 0.9 * (first.probe?.raftIndex ?? 0)
        : (copy.remainingSeconds ?? Number.POSITIVE_INFINITY) <= copyLeftSecondsMax;
    if (!isNear) return waitPlan("ScalingUp", `waiting for learner ${name} to catch up`, 500);
    const { member } = f.context.fresh;
    const message = `starting ${member} before ${name} is promoted`;
    return stepPlan({ kind: "latch", set: { joining: member } }, "ScalingUp", message);
  }
  const m = joining(f);
  if (m?.volume === undefined || m.volume.deleting) return join(f);
  if (m.volume.joinOrder === undefined) {
    const change = { kind: "joinOrder", joinOrder: orderFor(f, m) } as const;
    return stepPlan(
      volumeStep(m.volume.name, m.volume.uid, change),
      "ScalingUp",
      `${name} may start`,
    );
  }
  if (lossOf(f.cluster, m) !== undefined || isOutdated(f, m.volume)) return dropEarly(m);
  // `exitJoin` shows that the process started and reached the join. Any other exit does not.
  const { exit, running } = m.pod ?? {};
  if (exit === undefined ? running === true : exit.code === exitJoin) return undefined;
  const wait = waitPlan("ScalingUp", `${second.name} stays a learner until ${name} has started`);
  return withStuckPod(wait, m);
}

/** The third member of `awaitThird`, while it is not in the member list. */
function startedEarly(f: Facts): ObservedMember | undefined {
  const m = joining(f);
  if (m === undefined || m.peer !== undefined) return undefined;
  return f.learners.length > 0 || m.statefulSet !== undefined ? m : undefined;
}

/** Cancels the join of the third member. Clean-up deletes its objects. */
const dropEarly = ({ name }: ObservedMember): Plan =>
  stepPlan(
    { kind: "latch", set: { removing: name, joining: undefined } },
    "CleaningUp",
    `${name} was never added: deleting its objects`,
  );

/** `cause` decides whether its volume is kept. */
type LearnerFault = { readonly what: string; readonly cause?: string };

/** Why the learner must not become a voter. A slow one may, because it is better than none. */
function faultOf(f: Facts, m: ObservedMember): LearnerFault | undefined {
  const loss = lossOf(f.cluster, m);
  if (loss !== undefined) return loss;
  if (keepsCrashing(f, m)) return { what: "it does not start" };
  if (m.volume && isOutdated(f, m.volume)) return { what: "spec.storage has changed" };
  const isSick = (m.probe === undefined || isStalled(m)) && isDueAsSick(f, m);
  return isSick ? { what: symptomOf(f, m), cause: causeSick } : undefined;
}

/** Removes a learner that can never be promoted. The next one gets a new name. */
function replaceLearner(
  f: Facts,
  m: ObservedMember,
  id: string,
  fault: LearnerFault | undefined,
): Plan {
  const message = `learner ${m.name}: ${fault?.what ?? "it does not start"}; it never had a vote, so nothing is lost: replacing it`;
  if (f.status.removing === m.name) {
    const step = { kind: "memberRemove", member: m.name, id } as const;
    return stepPlan(step, "ReplacingLearner", message);
  }
  const set = { removing: m.name, joining: undefined, ...keptOf(f, m, fault) };
  return stepPlan({ kind: "latch", set }, "ReplacingLearner", message);
}

/** A learner's data is only a copy, so its volume is marked as lost only if it has foreign data, or counts as sick. */
function keptOf(f: Facts, m: ObservedMember, fault: LearnerFault | undefined): LatchSet {
  const { cause, what = "" } = fault ?? {};
  if (cause !== "DataForeign" && cause !== causeSick) return {};
  return { replacing: { member: m.name, cause, message: what, since: f.context.now } };
}

/** Whether the process keeps exiting although it has the current template. */
const keepsCrashing = (f: Facts, m: ObservedMember): boolean =>
  m.pod?.stuck !== undefined && m.pod.restarts >= 5 && m.statefulSet?.digest === f.digest;

const joiningUrl = (f: Facts): string =>
  f.status.joining === undefined ? "" : peerUrl(f.cluster, f.status.joining);

/**
 * The --initial-cluster of a joining member. It must list every member, or the member refuses to
 * start. Only URLs are compared, so an entry without a name uses its objects' name or its id.
 */
function orderFor(f: Facts, m: ObservedMember): string {
  const ours = new Map(f.members.map((member) => [member.peer?.id, member.name]));
  const others = (f.observed.live?.peers ?? [])
    .filter((p) => p.id !== m.peer?.id)
    .map((p) => `${p.name || ours.get(p.id) || p.id}=${p.peerUrl}`);
  return [...others, `${m.name}=${m.peer?.peerUrl ?? peerUrl(f.cluster, m.name)}`].sort().join(",");
}

/** Creates the volume of status.joining, then adds that member as a learner. */
export function join(f: Facts): Plan | undefined {
  const { joining: name } = f.status;
  if (name === undefined) return undefined;
  const m = joining(f);
  if (m?.peer !== undefined) {
    const step = { kind: "latch", set: { joining: undefined } } as const;
    return stepPlan(step, "ScalingUp", `${name} is a voter`);
  }
  if (m?.volume === undefined) {
    const token = f.status.clusterToken ?? "";
    const object = buildVolume(f.cluster, {
      member: name,
      role: "member",
      token,
      size: joiningSize(f),
    });
    return stepPlan({ kind: "create", object }, "ScalingUp", `creating the volume of ${name}`);
  }
  if (m.volume.deleting) {
    // Do not wait: a dead node can block the deletion indefinitely.
    const step = { kind: "latch", set: { joining: undefined } } as const;
    return stepPlan(
      step,
      "ScalingUp",
      `the volume of ${name} is being deleted: another member joins instead`,
    );
  }
  const blocked = growthBlocked(f);
  if (blocked !== undefined) return blocked;
  const step = { kind: "memberAdd", member: name, peerUrl: peerUrl(f.cluster, name) } as const;
  return stepPlan(step, "ScalingUp", `adding ${name} as a learner`);
}

/** Waits unless the healthy voters and the new one would form a quorum of the larger cluster. */
export function growthBlocked(f: Facts): Plan | undefined {
  if (f.healthyVoters + 1 >= quorum(f.voterCount + 1) && f.healthyVoters > 0) return undefined;
  const message = `waiting: ${f.healthyVoters} of ${f.voterCount} members are healthy, too few to add one`;
  return waitPlan("ScalingUp", message);
}
