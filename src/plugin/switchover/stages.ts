/**
 * Derives the stage of a switchover from the two clusters. This file does so for clusters without spec.pair.
 *
 * The command stores no state of its own. Every poll derives the stage anew from the specs and statuses, so a
 * second run continues an interrupted one, and a patch whose answer was lost is not repeated.
 * For example, from the source `orders` to its standby `spare`, with the handover ID `x`:
 *
 * 1. ARM: set standby.takeOver to `x` on spare.
 * 2. arming: wait until spare reports AwaitingHandover. Writes pause from the next step on, so orders must
 *    not close before spare is ready.
 * 3. HAND_OVER: set spec.handover on orders, which closes it.
 * 4. handingOver: wait until spare serves. The user then moves the clients.
 * 5. settling: wait until orders knows that spare has taken over, and spare has all its members and an
 *    archive of its own. The next step replaces the data of orders with what that archive has.
 * 6. TURN_AROUND: make orders a standby of spare.
 * 7. turning: wait until orders follows.
 *
 * After a forced promotion of spare there was no handover, and the command begins at step 4 or later.
 */

import {
  conditionOf,
  type EtcdCluster,
  isClosed,
  isFinal,
  isStandby,
  type KnownSuccessor,
  lifeOf,
  reportedSuccessor,
  usedTakeOver,
} from "../../operator/types/index.ts";
import { Refusal } from "../context.ts";
import { activityOf, isObserved, problemLinesOf } from "../spec-changes.ts";
import { isSuperseded } from "../status/handover.ts";
import { commandFor, reminderOf, type SwitchSide, type SwitchSides } from "./sides.ts";

/** The stages in their order. Those in capitals change a spec, and the others wait. */
const stages = [
  "ARM",
  "arming",
  "HAND_OVER",
  "handingOver",
  "settling",
  "TURN_AROUND",
  "turning",
  "done",
] as const;

export type SwitchStage = (typeof stages)[number];

export const isBefore = (a: SwitchStage, b: SwitchStage): boolean =>
  stages.indexOf(a) < stages.indexOf(b);

const standbySpec = ({ spec }: EtcdCluster) => spec.bootstrap?.restore?.standby;

/** It is a standby, or its spec makes it one. */
function isOrBecomesStandby(cluster: EtcdCluster): boolean {
  const life = lifeOf(cluster);
  const isReplaced = life.kind === "Formed" && standbySpec(cluster)?.replaces === life.clusterId;
  return isStandby(cluster) || isReplaced;
}

/**
 * Whether clients can use the cluster. The first member of a promoted standby serves while the
 * others join, in phase Growing. An older operator does not call that Available.
 */
export const serves = (cluster: EtcdCluster): boolean =>
  conditionOf(cluster, "Available")?.status === "True" ||
  cluster.status?.transition?.phase === "Growing";

const hasTakenOver = ({ status }: EtcdCluster, id: string): boolean =>
  status?.usedHandovers?.includes(usedTakeOver(id)) === true;

/** Whether a handover with this ID can no longer happen. */
export function isHandoverIdUsedUp({ from, to }: SwitchSides, id: string): boolean {
  const { spec, status } = from.cluster;
  if (spec.handover?.id === id && spec.handover.reopen) return true;
  if (status?.handover?.id === id) {
    return !["Preparing", "Closed", "HandedOver"].includes(status.handover.phase);
  }
  return status?.usedHandovers?.includes(id) === true || hasTakenOver(to.cluster, id);
}

/** The ID of a handover from `from` to `to` that has begun and has not ended. A second run must reuse it. */
export function openHandoverId(sides: SwitchSides): string | undefined {
  const { from, to } = sides;
  const { spec, status } = from.cluster;
  const begun = [status?.handover, spec.handover].filter((it) => it?.standby === to.path);
  return [...begun.map((it) => it?.id), standbySpec(to.cluster)?.takeOver].find(
    (id) => id !== undefined && !isHandoverIdUsedUp(sides, id),
  );
}

/** The last revision of `from` that `to` has, if `to` was promoted from it without a handover. */
export const supersededAt = (sides: SwitchSides): number | undefined =>
  successorOf(sides)?.revision;

/**
 * What the archiver of `from` reports about `to`, if `to` was promoted in its place without a
 * handover.
 */
export function successorOf({ from, to }: SwitchSides): KnownSuccessor | undefined {
  if (!isSuperseded(from.cluster)) return undefined;
  const successors = from.schedules.map((schedule) => reportedSuccessor(from.cluster, schedule));
  return successors.find((it) => it?.cluster === to.path);
}

/** Throws a Refusal if `from` cannot switch over to `to`. */
export function stageOf(sides: SwitchSides, id: string): SwitchStage {
  const { from, to } = sides;
  checkUnpaused(sides);
  if (isOrBecomesStandby(from.cluster)) return stageOfStandby(sides);
  if (isOrBecomesStandby(to.cluster)) return stageOfHandover(sides, id);
  const { handover } = from.cluster.status ?? {};
  const hasTaken =
    handover?.id === id &&
    !isHandoverIdUsedUp(sides, id) &&
    (standbySpec(to.cluster)?.takeOver === id || hasTakenOver(to.cluster, id));
  const isForced = supersededAt(sides) !== undefined;
  if (!hasTaken && !isForced) throw refusalOfUnrelated(sides);
  if (!serves(to.cluster)) return "handingOver";
  const isKnown = isForced || handover?.phase === "HandedOver";
  return isKnown && isPromotedAndArchiving(to) ? "TURN_AROUND" : "settling";
}

export function checkUnpaused({ from, to }: SwitchSides): void {
  for (const { cluster, title } of [from, to]) {
    if (!cluster.spec.paused) continue;
    throw new Refusal(`remove spec.paused from ${title} first: the operator does not act on it`);
  }
}

/** Both sides have members, and nothing shows that `to` has replaced `from`. */
export function refusalOfUnrelated(sides: SwitchSides): Refusal {
  const { from, to } = sides;
  if (supersededAt({ ...sides, from: to, to: from }) !== undefined) {
    return new Refusal(
      `${to.title} was superseded by ${from.title}, and must become its standby first: ${commandFor(to)} switchover ${to.name} --to=${from.path}`,
    );
  }
  return new Refusal(
    `${to.title} is no standby, and is not known to have taken over from ${from.title}. After a forced promotion, give it a schedule with the storage of ${from.title}, and wait until that has the condition Superseded. To make its archiver check at once, delete the archiver's pod`,
  );
}

export const refusalOfStandby = ({ title }: SwitchSide): Refusal =>
  new Refusal(
    `${title} is a standby itself: name the cluster that serves, and its standby with --to`,
  );

export const awaitsHandover = (cluster: EtcdCluster): boolean =>
  isObserved(cluster) && cluster.status?.standby?.state === "AwaitingHandover";

export const follows = (cluster: EtcdCluster): boolean =>
  awaitsHandover(cluster) ||
  (isObserved(cluster) && cluster.status?.standby?.state === "Following");

/** The stage once `from` is or becomes a standby. */
function stageOfStandby({ from, to }: SwitchSides): SwitchStage {
  const source = from.cluster.spec.bootstrap?.restore?.source.location?.cluster ?? from.path;
  if (source !== to.path || isOrBecomesStandby(to.cluster)) throw refusalOfStandby(from);
  return follows(from.cluster) && serves(to.cluster) ? "done" : "turning";
}

/** The stage while `to` is still a standby. */
function stageOfHandover(sides: SwitchSides, id: string): SwitchStage {
  const { from, to } = sides;
  const { spec, status } = from.cluster;
  const { takeOver, promote } = standbySpec(to.cluster) ?? {};
  const present = status?.handover;
  if (isHandoverIdUsedUp(sides, id)) {
    const why = present?.id === id && present.message ? `: ${present.message}` : "";
    throw new Refusal(`handover ${id} has ended without a switchover${why}`);
  }
  if (present?.id !== id && (isClosed(from.cluster) || present?.phase === "Preparing")) {
    throw new Refusal(
      `${from.title} is in handover ${present?.id} to ${present?.standby}. Complete that, or end it: ${commandFor(from)} switchover ${from.name} --reopen`,
    );
  }
  if (promote !== undefined) {
    throw new Refusal(`remove standby.promote from ${to.title}: a promotion can lose writes`);
  }
  if (takeOver !== id) return "ARM";
  if (spec.handover?.id === id || isClosed(from.cluster)) return "handingOver";
  return awaitsHandover(to.cluster) ? "HAND_OVER" : "arming";
}

/**
 * Whether the side has archived since it became Available. Its schedule may still have the status from an
 * earlier time as the source, so an older time does not count. True without a schedule.
 */
function hasArchivedSinceStart({ cluster, schedules: [schedule] }: SwitchSide): boolean {
  const since = conditionOf(cluster, "Available")?.lastTransitionTime ?? "";
  const complete = schedule?.status?.archive?.completeTime ?? "";
  return schedule === undefined || Date.parse(complete) >= Date.parse(since);
}

/** Whether the new source has finished its promotion, and has an archive that the old source can follow. */
export const isPromotedAndArchiving = (to: SwitchSide): boolean =>
  isFinal(to.cluster.status?.transition?.phase ?? "Completed") && hasArchivedSinceStart(to);

/** What the stage waits for. Undefined for one that changes a spec. */
export function stageText({ from, to }: SwitchSides, stage: SwitchStage): string | undefined {
  const texts: Partial<Record<SwitchStage, string>> = {
    arming: `waiting until ${to.title} is ready to take over`,
    handingOver: `waiting until ${to.title} has taken over`,
    settling: `waiting for the members and the archive of ${to.title}`,
    turning: `waiting until ${from.title} follows as the standby`,
  };
  return texts[stage];
}

/** What the operators do in a stage, and their problems. */
export const waitLines = (sides: SwitchSides, stage: SwitchStage): string[] =>
  stageLines(sides, stage, (cluster) => [activityOf(cluster), ...problemLinesOf(cluster)]);

/** The same for those sides only that have a problem, or that their operator has not seen. */
export const troubleLines = (sides: SwitchSides, stage: SwitchStage): string[] =>
  stageLines(sides, stage, (cluster) => {
    const isFine = isObserved(cluster) && conditionOf(cluster, "Degraded")?.status !== "True";
    return isFine ? [] : [activityOf(cluster), ...problemLinesOf(cluster)];
  });

function stageLines(
  { from, to }: SwitchSides,
  stage: SwitchStage,
  linesOf: (cluster: EtcdCluster) => string[],
): string[] {
  const about = (side: SwitchSide): string[] => {
    const lines = linesOf(side.cluster).map((text) => `${side.title}: ${text}`);
    return lines.length === 0 ? [] : [...lines, ...reminderOf(side)];
  };
  if (stage === "arming") return about(to);
  if (stage === "turning") return [...about(from), ...(serves(to.cluster) ? [] : about(to))];
  const [schedule] = to.schedules;
  const archiving = schedule && conditionOf(schedule, "Archiving");
  const isStopped =
    stage === "settling" && !hasArchivedSinceStart(to) && archiving?.status === "False";
  const archive = isStopped ? [`${to.title} does not archive: ${archiving.message}`] : [];
  return [...about(from), ...about(to), ...archive];
}
