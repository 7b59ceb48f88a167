/**
 * Deletes the objects of removed members, and finished seed Jobs.
 *
 * A seed Job fills the volume of a cluster's first member. To detach a volume is to take it out of
 * the cluster and keep its data. `member.peer` is the member's entry in the live member list.
 */

import { explainStop } from "../../../types/index.ts";
import { causeSick, causeStorage, podName } from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import {
  deleteStep,
  deleteVolumeStep,
  detachStep,
  type Facts,
  stepPlan,
  stopPlan,
  waitPlan,
} from "../facts/facts.ts";
import { isOnDeadNode } from "../facts/loss.ts";
import { syncJob } from "../job.ts";
import type { Plan } from "../types.ts";

/**
 * Needs a live member list, because it deletes the objects of every member that is neither listed
 * nor joining.
 */
export function cleanUp(facts: Facts): Plan | undefined {
  for (const member of facts.members) {
    const state = syncJob(undefined, member.job);
    if (state.kind === "Delete")
      return stepPlan(state.step, "CleaningUp", `deleting the finished seed Job of ${member.name}`);
  }
  for (const member of facts.members) {
    if (member.peer !== undefined || member.name === facts.status.joining) continue;
    const result = cleanMember(facts, member);
    if (result !== undefined) return result;
  }
  const { removing } = facts.status;
  const leaving = facts.members.find((it) => it.name === removing);
  if (removing === undefined || (leaving !== undefined && !hasOnlyBlockedObjects(facts, leaving)))
    return undefined;
  const step = { kind: "latch", set: { removing: undefined } } as const;
  return stepPlan(step, "CleaningUp", `${removing} is gone`);
}

/**
 * Whether clean-up must not wait for the member's pod. A pod on a dead node never terminates. A
 * sick member's pod may not either, because even SIGKILL does not end a process whose disk hangs.
 */
function mayNeverTerminate({ status: { replacing } }: Facts, member: ObservedMember): boolean {
  return (
    isOnDeadNode(member) || (replacing?.member === member.name && replacing.cause === causeSick)
  );
}

/** Only objects that a dead node or a hung disk blocks are left. They go when that ends. */
const hasOnlyBlockedObjects = (facts: Facts, member: ObservedMember): boolean =>
  mayNeverTerminate(facts, member) &&
  member.peer === undefined &&
  member.statefulSet === undefined &&
  (member.volume === undefined || member.volume.deleting);

/** Deletes the StatefulSet and waits for its pod. Only then is the volume deleted or detached. */
function cleanMember(facts: Facts, member: ObservedMember): Plan | undefined {
  const renamed = facts.unmanaged.find((it) => it.name === member.name);
  if (renamed !== undefined) {
    return stopPlan(
      "PeerURLChanged",
      explainStop(
        `member ${member.name} has the peer URL ${renamed.peerUrl}, which no object of this cluster serves`,
        `set the peer URL of member ${renamed.id} (${member.name}) back`,
      ),
    );
  }
  if (member.statefulSet !== undefined) {
    if (member.statefulSet.deleting)
      return waitPlan("CleaningUp", `StatefulSet ${member.name} is being deleted`);
    const step = deleteStep("StatefulSet", member.name, member.statefulSet.uid);
    return stepPlan(
      step,
      "CleaningUp",
      `${member.name} left the cluster: deleting its StatefulSet`,
    );
  }
  if (member.pod !== undefined && !mayNeverTerminate(facts, member)) {
    return waitPlan("CleaningUp", `waiting for pod ${podName(member.name)} to end`);
  }
  if (member.volume === undefined) return undefined;
  const { name } = member.volume;
  if (member.volume.deleting) {
    if (mayNeverTerminate(facts, member)) return undefined;
    return waitPlan("CleaningUp", `volume ${name} is being deleted`, 5_000);
  }
  const { replacing } = facts.status;
  if (member.name === replacing?.member && replacing.cause !== causeStorage) {
    const step = detachStep(name, member.volume.uid, replacing.cause);
    return stepPlan(
      step,
      "ReplacingMember",
      `detaching volume ${name} of ${replacing.cause === causeSick ? "sick" : "lost"} member ${member.name} and keeping its data`,
    );
  }
  if (member.name === facts.status.removing && retention(facts) === "Delete") {
    const step = deleteVolumeStep(member.volume);
    return stepPlan(step, "CleaningUp", `deleting volume ${name}`);
  }
  const step = detachStep(name, member.volume.uid);
  return stepPlan(step, "CleaningUp", `detaching volume ${name} and keeping its data`);
}

const retention = (facts: Facts): string =>
  facts.cluster.spec.storage.retentionPolicy?.whenScaled ?? "Delete";
