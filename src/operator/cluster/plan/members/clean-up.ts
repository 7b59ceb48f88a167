/** Deletes the objects of removed members, and finished seed Jobs. */

import { causeSick, causeStorage, podName, seedJobName } from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import {
  deleteStep,
  deleteVolumeStep,
  detachStep,
  type Facts,
  stepPlan,
  stopPlan,
  waitPlan,
} from "../facts.ts";
import { isOnDeadNode } from "../loss.ts";
import type { Plan } from "../types.ts";

/** Needs a live member list. A member that is neither listed nor joining was removed. */
export function cleanUp(f: Facts): Plan | undefined {
  for (const m of f.members) {
    if (m.job !== undefined && !m.job.deleting) {
      const step = deleteStep("Job", seedJobName(m.name), m.job.uid);
      return stepPlan(step, "CleaningUp", `deleting the finished seed Job of ${m.name}`);
    }
  }
  for (const m of f.members) {
    if (m.peer !== undefined || m.name === f.status.joining) continue;
    const result = cleanMember(f, m);
    if (result !== undefined) return result;
  }
  const { removing } = f.status;
  const there = f.members.find((m) => m.name === removing);
  if (removing === undefined || (there !== undefined && !isLeftBehind(f, there))) return undefined;
  const step = { kind: "latch", set: { removing: undefined } } as const;
  return stepPlan(step, "CleaningUp", `${removing} is gone`);
}

/** Not even SIGKILL ends a process whose disk hangs, so a sick member's pod is as one on a dead node. */
function mayNeverEnd({ status: { replacing } }: Facts, m: ObservedMember): boolean {
  return isOnDeadNode(m) || (replacing?.member === m.name && replacing.cause === causeSick);
}

/** Only objects that a dead node or a hung disk blocks are left. They go when that ends. */
const isLeftBehind = (f: Facts, m: ObservedMember): boolean =>
  mayNeverEnd(f, m) &&
  m.peer === undefined &&
  m.statefulSet === undefined &&
  (m.volume === undefined || m.volume.deleting);

/** Deletes the StatefulSet and waits for its pod. Only then is the volume deleted or detached. */
function cleanMember(f: Facts, m: ObservedMember): Plan | undefined {
  const renamed = f.strangers.find((s) => s.name === m.name);
  if (renamed !== undefined) {
    return stopPlan(
      "PeerURLChanged",
      `set the peer URL of member ${renamed.id} (${m.name}) back: it is ${renamed.peerUrl}, which no object of this cluster serves`,
    );
  }
  if (m.statefulSet !== undefined) {
    if (m.statefulSet.deleting)
      return waitPlan("CleaningUp", `StatefulSet ${m.name} is being deleted`);
    const step = deleteStep("StatefulSet", m.name, m.statefulSet.uid);
    return stepPlan(step, "CleaningUp", `${m.name} left the cluster: deleting its StatefulSet`);
  }
  if (m.pod !== undefined && !mayNeverEnd(f, m)) {
    return waitPlan("CleaningUp", `waiting for pod ${podName(m.name)} to end`);
  }
  if (m.volume === undefined) return undefined;
  const { name } = m.volume;
  if (m.volume.deleting) {
    if (mayNeverEnd(f, m)) return undefined;
    return waitPlan("CleaningUp", `volume ${name} is being deleted`, 5_000);
  }
  const { replacing } = f.status;
  if (m.name === replacing?.member && replacing.cause !== causeStorage) {
    const step = detachStep(name, m.volume.uid, replacing.cause);
    return stepPlan(
      step,
      "ReplacingMember",
      `detaching volume ${name} of ${replacing.cause === causeSick ? "sick" : "lost"} member ${m.name} and keeping its data`,
    );
  }
  if (m.name === f.status.removing && retention(f) === "Delete") {
    const step = deleteVolumeStep(m.volume);
    return stepPlan(step, "CleaningUp", `deleting volume ${name}`);
  }
  const step = detachStep(name, m.volume.uid);
  return stepPlan(step, "CleaningUp", `detaching volume ${name} and keeping its data`);
}

const retention = (f: Facts): string =>
  f.cluster.spec.storage.retentionPolicy?.whenScaled ?? "Delete";
