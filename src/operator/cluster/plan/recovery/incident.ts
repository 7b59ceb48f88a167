/**
 * Describes a lost quorum in status.incident: each member's state and log, what a recovery would
 * lose, and the command to consent. See
 * src/operator/cluster/plan/recovery/DESIGN.md#quorum-recovery.
 *
 * A recovery forms a new cluster from one member's volume, the survivor. It can lose writes, so it
 * starts only once the user quotes the incident's ID in spec.quorumRecovery.
 */

import {
  type Advice,
  advise,
  commandRemedy,
  conditionOf,
  type Explained,
  editRemedy,
  explain,
  firstLine,
  hasOwnData,
  type Incident,
  type MessageLine,
  recoveryRefusal,
  render,
  repairRemedy,
  sideOf,
} from "../../../types/index.ts";
import { quorum, scaledByQuota } from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import {
  type Facts,
  hasQuorum,
  isHealthy,
  msSince,
  statusShowsQuorum,
  stepPlan,
} from "../facts/facts.ts";
import { destructionOf, goneNodeText, volumeLoss } from "../facts/loss.ts";
import { isBeforeSwitch, isInProgress, msInPhase } from "../facts/phases.ts";
import { mayOvertake } from "../pair/claims.ts";
import { competingEpoch, lostEpochProblem } from "../pair/lost.ts";
import { fullVolumes } from "../sizes/storage.ts";
import type { Plan } from "../types.ts";
import { correctTemplate, failedTemplate } from "../update/rollout.ts";
import { lastLog, logFigures } from "./log-figures.ts";
import { promoteInstead, withoutVolumes } from "./no-volume.ts";
import { storedWritesWarning } from "./stored-writes.ts";

export type IncidentMember = Incident["members"][number];

/** The wait before an incident opens. Longer than an election or a restart. */
const incidentDelayMs = 20_000;

/** Opens an incident when no member has answered for a while, and closes it when a quorum does. */
export function openOrCloseIncident(facts: Facts): Plan | undefined {
  const { incident: open, transition } = facts.status;
  if (transition?.kind === "Recovery" && isBeforeSwitch(facts, transition)) return undefined;
  if (hasQuorum(facts)) {
    if (open === undefined) return undefined;
    const message = `a quorum answers again: incident ${open.id} is over, nothing was changed`;
    return stepPlan({ kind: "latch", set: { incident: undefined } }, "QuorumReturned", message);
  }
  // A paused cluster takes no step, so the incident would not be latched. The problem would then
  // name a new ID in every reconcile.
  if (open !== undefined || facts.cluster.spec.paused === true || !isIncidentDue(facts))
    return undefined;
  const id = newId(facts);
  const opened = describeIncident(facts, { id, since: lostSince(facts), message: "", members: [] });
  const problem = { reason: "QuorumLost", message: opened.message } as const;
  const step = { kind: "latch", set: { incident: opened } } as const;
  return { ...stepPlan(step, problem.reason, problem.message), problem };
}

const newId = (facts: Facts): string => facts.context.randomNames.token.slice(0, 6);

const availability = (facts: Facts) => conditionOf(facts.cluster, "Available");

const lostSince = (facts: Facts): string =>
  availability(facts)?.lastTransitionTime ?? facts.context.now;

function isIncidentDue(facts: Facts): boolean {
  const condition = availability(facts);
  if (!hasOwnData(facts.life) || condition?.status !== "False" || statusShowsQuorum(facts))
    return false;
  // No incident opens while adopted members may still be starting.
  const isStarting =
    msSince(facts, condition.lastTransitionTime) < scaledByQuota(facts.cluster, resumeMsMax) ||
    facts.members.some((it) => it.pod?.justCreatedOrDeleted !== false);
  if (facts.life.kind === "Adopting" && isStarting) return false;
  if (facts.members.some((it) => isStopped(facts, it))) return false;
  // Give a new incarnation time to answer.
  const { transition } = facts.status;
  if (transition && isInProgress(transition) && msInPhase(facts, transition) < incidentDelayMs)
    return false;
  return (
    Date.parse(facts.context.now) - Date.parse(condition.lastTransitionTime) >= incidentDelayMs
  );
}

/**
 * How long a member may take to answer after the operator has undone a manual scaling to 0. No
 * incident opens until then.
 */
const resumeMsMax = 300_000;
/** A member that answers again may take this long to find its peers: DNS caches their absence. */
const rejoinMsMax = 90_000;

/** Whether its StatefulSet is scaled to 0, or was until recently, and its volume still exists. */
function isStopped(facts: Facts, member: ObservedMember): boolean {
  if (volumeLoss(member) !== undefined) return false;
  if (member.edit === "stopped") return true;
  if (member.recorded?.resumedAt === undefined || member.pod?.stuck !== undefined) return false;
  const waitedMs = Date.parse(facts.context.now) - Date.parse(member.recorded.resumedAt);
  if (member.probe === undefined) return waitedMs < resumeMsMax;
  const answering = facts.members.filter(({ probe }) => probe !== undefined).length;
  return waitedMs < rejoinMsMax && answering >= quorum(facts.status.replicas ?? 0);
}

/** Why no recovery is offered now, and what to do instead. */
interface Obstacle {
  readonly cause: string;
  readonly choice?: Advice;
}

export const recoveryObstacle = (facts: Facts): Obstacle | undefined =>
  hardObstacle(facts) ?? unprovenTemplate(facts);

/** The obstacles to a recovery that hold even if the user names a survivor. */
export const hardObstacle = (facts: Facts): Obstacle | undefined =>
  epochObstacle(facts) ?? stoppedByHand(facts);

/**
 * Applies to one of a pair of clusters, if the other one has claimed the right to serve (a newer
 * epoch).
 */
function epochObstacle(facts: Facts): Obstacle | undefined {
  if (facts.status.demotion !== undefined) return { cause: "this cluster is becoming a standby" };
  // A closed side's consent is to reopen, which needs a quorum.
  const { phase, ifVoided } = facts.status.handover ?? {};
  if (phase === "Reopening" && !ifVoided) return undefined;
  // With a consent to overtake the other side's epoch, a recovery is offered even if the storage is
  // down. The recovered member may still have to wait for the storage, to claim its epoch there.
  const lost = mayOvertake(facts, competingEpoch(facts)) ? undefined : lostEpochProblem(facts);
  return (
    lost && {
      cause: "this side has lost the pair's epoch",
      choice: advise`First choose the side that goes on, as problem TurnLost says`,
    }
  );
}

function stoppedByHand(facts: Facts): Obstacle | undefined {
  const stopped = facts.members.filter((it) => isStopped(facts, it)).map((it) => it.name);
  if (stopped.length === 0) return undefined;
  const choice = facts.cluster.spec.paused
    ? advise`To start them, remove spec.paused`
    : advise`Wait for their start`;
  return { cause: `members were scaled to 0 by hand (${stopped.join(", ")})`, choice };
}

/**
 * A change of the spec with which a member did not start blocks a recovery, because the survivor
 * would start with the same pod template.
 */
function unprovenTemplate(facts: Facts): Obstacle | undefined {
  const runs = facts.members.some(
    (it) => it.probe !== undefined && it.pod?.digest === facts.templateDigest,
  );
  const failed = failedTemplate(facts);
  if (runs || facts.status.provenTemplate === facts.templateDigest || !failed) return undefined;
  return { cause: `${failed.member} did not start with the changed spec`, choice: correctTemplate };
}

/** Updates the incident. Unreachable members keep their last known log positions. */
export function describeIncident(facts: Facts, before: Incident): Incident {
  const members = names(facts, before).map((name) => describeMember(facts, name, before));
  const survivor =
    recoveryObstacle(facts) === undefined ? likelySurvivor(facts, members)?.name : undefined;
  const { survivor: _old, ...kept } = before;
  // A consent that was refused must not take effect by surprise once a recovery becomes possible.
  // For example, the user quotes incident `abc` while the members are scaled to 0 by hand, so no
  // recovery is offered. When that obstacle ends, the incident gets a new ID. The old consent then
  // matches nothing, and the user has to decide again.
  const wasRefused =
    before.survivor === undefined && facts.cluster.spec.quorumRecovery?.incident === before.id;
  const id = wasRefused && survivor !== undefined ? newId(facts) : before.id;
  const next = { ...kept, id, members, ...(survivor === undefined ? {} : { survivor }) };
  return { ...next, message: render(incidentAdvice(facts, next).message) };
}

/** Every member that the cluster had, including those whose objects are gone. */
function names(facts: Facts, before: Incident): string[] {
  const known = (facts.status.members ?? [])
    .filter((it) => it.id !== undefined)
    .map((it) => it.name);
  const withVolume = facts.members
    .filter((it) => it.volume?.initialCluster !== undefined)
    .map((it) => it.name);
  return [...new Set([...before.members.map((it) => it.name), ...known, ...withVolume])].sort();
}

function describeMember(facts: Facts, name: string, before: Incident): IncidentMember {
  const member = facts.members.find((it) => it.name === name) ?? { name };
  const last = before.members.find((it) => it.name === name);
  const { state, message } = stateOf(member);
  const newest = lastLog(facts, member);
  // After a restart of the operator, the incident may know more than status.members.
  const isBehind =
    member.probe?.log === undefined && last !== undefined && compareLogs(last, newest) < 0;
  return {
    name,
    state,
    ...(isBehind ? logFigures(last) : newest),
    ...(message ? { message } : {}),
  };
}

export function stateOf(member: ObservedMember): Pick<IncidentMember, "state" | "message"> {
  const { volume, pod, probe } = member;
  const destruction = destructionOf(member);
  if (destruction !== undefined) return { state: "Destroyed", message: destruction };
  if (isHealthy(member)) return { state: "Healthy" };
  if (probe !== undefined) return { state: "Answering" };
  if (volume?.deleting) return { state: "Stopped", message: `${volume.name} is being deleted` };
  if (pod === undefined) return { state: "Stopped", message: "no pod runs on its volume" };
  if (pod.unreachable !== undefined) {
    return {
      state: "Unreachable",
      message: `its node has not answered since ${pod.unreachable.since}`,
    };
  }
  // A pod is also stuck if only another container fails.
  if (pod.stuck !== undefined && !pod.running) {
    const state = pod.unschedulable ? "Unreachable" : "Stopped";
    return { state, message: (goneNodeText(member) ?? pod.stuck).slice(0, 300) };
  }
  return { state: "Unreachable", message: "its pod exists but does not answer" };
}

const hasKnownLog = (member: IncidentMember): boolean => member.lastLogIndex !== undefined;

/** Raft's order of logs, by last term and then last index. Longest first, unknown last. */
export function compareLogs(a: Partial<IncidentMember>, b: Partial<IncidentMember>): number {
  const term = (b.lastLogTerm ?? -1) - (a.lastLogTerm ?? -1);
  return term !== 0 ? term : (b.lastLogIndex ?? -1) - (a.lastLogIndex ?? -1);
}

/** From most to least reachable. */
const states: readonly IncidentMember["state"][] = [
  "Healthy",
  "Answering",
  "Stopped",
  "Unreachable",
  "Destroyed",
];

const unreachableRank = (member: IncidentMember): number => Number(member.state === "Unreachable");

const goneHost = (facts: Facts, { name }: IncidentMember): string | undefined =>
  facts.members.find((it) => it.name === name)?.goneNode?.host;

/**
 * The likely survivor, before the disks are read. Unreachable members come last even if their logs
 * are longer. The incident's message says what would be lost with them. No Job can read a disk
 * whose Node is gone.
 */
const likelySurvivor = (
  facts: Facts,
  members: readonly IncidentMember[],
): IncidentMember | undefined =>
  members
    .filter((it) => it.state !== "Destroyed" && goneHost(facts, it) === undefined)
    .sort(
      (a, b) =>
        unreachableRank(a) - unreachableRank(b) ||
        compareLogs(a, b) ||
        states.indexOf(a.state) - states.indexOf(b.state),
    )[0];

/** The consent, as a command to copy. */
function consentCommand(facts: Facts, id: string): string {
  const { name, namespace } = facts.cluster.metadata;
  const patch = JSON.stringify({ spec: { quorumRecovery: { incident: id } } });
  return `kubectl -n ${namespace} patch etcdcluster ${name} --type=merge -p '${patch}'`;
}

export const logPositionText = (member: Partial<IncidentMember>): string =>
  member.lastLogIndex === undefined
    ? "log unknown"
    : `log up to term ${member.lastLogTerm} index ${member.lastLogIndex}${member.revision === undefined ? "" : `, revision ${member.revision}`}`;

/**
 * The age counts from the incident's start, so that the message does not change with every
 * reconcile.
 */
function age(member: IncidentMember, since: string): string | undefined {
  if (!hasKnownLog(member)) return undefined;
  if (member.logReadAt === undefined) {
    return member.state === "Healthy" || member.state === "Answering"
      ? "read now"
      : "read at an unknown time";
  }
  const seconds = (Date.parse(since) - Date.parse(member.logReadAt)) / 1000;
  return `read ${Math.abs(seconds)} s ${seconds < 0 ? "after" : "before"} the quorum was lost`;
}

const listed = (members: readonly IncidentMember[], since: string): string =>
  members
    .map(
      (member) =>
        `${member.name} (${[member.message, logPositionText(member), age(member, since)].filter(Boolean).join("; ")})`,
    )
    .join(", ");

/** Leaves out learners, and a joining member that was not added yet. */
const votersOf = ({ status }: Facts, members: readonly IncidentMember[]): IncidentMember[] =>
  members.filter(({ name }) => {
    const last = status.members?.find((it) => it.name === name);
    return last?.learner !== true && (last?.id !== undefined || name !== status.joining);
  });

export function incidentAdvice(facts: Facts, incident: Incident): Explained {
  const { id, since, members } = incident;
  const inState = (...states: IncidentMember["state"][]) =>
    members.filter((it) => states.includes(it.state));
  const destroyed = inState("Destroyed");
  const answering = inState("Healthy", "Answering");
  const possiblyAlive = inState("Stopped", "Unreachable");
  return explain(
    `Incident ${id}: no quorum of ${votersOf(facts, members).length} members since ${since}, so writes fail`,
    destroyed.length > 0
      ? `Destroyed: ${listed(destroyed, since)}`
      : "Nothing is known to be destroyed",
    ...(answering.length > 0 ? [`Answering: ${listed(answering, since)}`] : []),
    ...(possiblyAlive.length > 0 ? [`May be alive: ${listed(possiblyAlive, since)}`] : []),
    ...endedHandover(facts, since),
    ...outlook(facts, incident, members.length - destroyed.length, possiblyAlive.length > 0),
  );
}

/**
 * Says how a handover has ended during this incident. Before a recovery or a restore, the user must
 * know whether the standby serves.
 */
function endedHandover({ status: { handover } }: Facts, since: string): string[] {
  const isOfIncident =
    handover?.phase === "Withdrawn" && Date.parse(handover.since) >= Date.parse(since);
  return isOfIncident ? [`Handover ${handover.id} was ${handover.message}`] : [];
}

/** What can be done: wait, consent, or restore. */
function outlook(
  facts: Facts,
  incident: Incident,
  remaining: number,
  mayReturn: boolean,
): MessageLine[] {
  const { members } = incident;
  const obstacle = remaining > 0 ? recoveryObstacle(facts) : epochObstacle(facts);
  if (obstacle !== undefined)
    return [`No recovery is offered, because ${obstacle.cause}`, obstacle.choice];
  const survivor = members.find((it) => it.name === incident.survivor);
  const nodeReturn = returnOfNodes(facts, members);
  if (survivor === undefined) {
    const none = "No volume is left to recover from";
    return [none, ...nodeReturn, ...promoteInstead(facts), ...withoutVolumes(facts)];
  }
  // A member that was joining may have an empty disk, and the same recovery would then fail again and again.
  const { kind, phase, message } = facts.status.transition ?? {};
  if (kind === "Recovery" && phase === "Failed" && !survivor.lastLogIndex)
    return [
      `No log is known on ${survivor.name}, and the last recovery has failed (${firstLine(message ?? "")}). Unless you have fixed that cause, do not recover again`,
      ...withoutVolumes(facts),
    ];
  const voters = votersOf(facts, members);
  const back =
    voters.filter((it) => it.state !== "Destroyed").length >= quorum(voters.length)
      ? [
          advise`${repairRemedy("RunPod", "Bringing back the members that may be alive")} returns the quorum without any loss`,
        ]
      : [];
  const ahead = members.filter((it) => hasKnownLog(it) && compareLogs(it, survivor) < 0);
  const more = ahead.map((it) => `${it.name} had its ${logPositionText(it)}`);
  const stored = storedWritesWarning(facts, survivor);
  const loss =
    more.length > 0
      ? `the entries that other members held beyond it would be lost: ${more.join(", ")}`
      : `writes that only the others held would be lost${stored.length > 0 ? "" : ", but no such write is known"}`;
  const isFull = fullVolumes(facts) !== undefined;
  return [
    ...back,
    ...nodeReturn,
    isFull &&
      advise`Before you consider a recovery, make room on the full volumes, as problem VolumeFull says`,
    `Recovery would keep ${survivor.name} with its whole log (${logPositionText(survivor)}); ${loss}`,
    offer(facts, incident, mayReturn),
    ...stored,
    ...promoteInstead(facts),
  ];
}

/** A choice, if the Node of a member's local volume is gone. */
function returnOfNodes(facts: Facts, members: readonly IncidentMember[]): Advice[] {
  const hosts = new Set(members.flatMap((it) => goneHost(facts, it) ?? []));
  if (hosts.size === 0) return [];
  const register = repairRemedy("RunPod", `let ${[...hosts].join(", ")} register again`);
  return [advise`If the deleted Nodes' machines still have their disks, ${register}`];
}

function offer(facts: Facts, incident: Incident, mayReturn: boolean): Advice {
  const refusal = recoveryRefusal(facts.cluster, incident);
  if (refusal === "Paused") return advise`To recover, first ${editRemedy({ "spec.paused": null })}`;
  if (refusal !== undefined)
    return advise`A recovery has to wait for the end of ${facts.status.transition?.request}`;
  const command = ["recover", `--incident=${incident.id}`];
  const recover = commandRemedy(
    sideOf(facts.cluster),
    command,
    "any writes that only the other members had",
  );
  return advise`To consent${mayReturn ? ", once the members that may be alive are given up" : ""}, ${recover}\nWithout the plugin: ${consentCommand(facts, incident.id)}`;
}
