/**
 * Recovers from a lost quorum after the user's consent. Stops the old members, ranks their disks
 * and chooses the survivor. transition.ts then makes it the seed of a new incarnation. See
 * src/operator/cluster/plan/recovery/DESIGN.md#quorum-recovery.
 *
 * An incident is the record of a lost quorum in status, and the user consents by quoting its ID.
 * The survivor is the member whose volume is kept.
 */

import {
  advise,
  type Explained,
  editRemedy,
  explain,
  type Incident,
  type Message,
  type MessageLine,
  manualRemedy,
  type Problem,
  possibleSurvivors,
  recoveryRefusal,
  type Transition,
} from "../../../types/index.ts";
import { buildInspectJob, inspectJobName, labelDetached, podName } from "../../objects/index.ts";
import type { InspectedDisk, ObservedInspection, ObservedMember } from "../../observe/types.ts";
import {
  deleteStep,
  type Facts,
  isBriefOutage,
  isHealthy,
  stepPlan,
  waitPlan,
} from "../facts/facts.ts";
import { goneNodeText } from "../facts/loss.ts";
import { isBeforeSwitch, latchPhase, withNote } from "../facts/phases.ts";
import { syncJob } from "../job.ts";
import type { Plan } from "../types.ts";
import {
  compareLogs,
  describeIncident,
  hardObstacle,
  type IncidentMember,
  incidentAdvice,
  logPositionText,
  openOrCloseIncident,
  recoveryObstacle,
  stateOf,
} from "./incident.ts";
import { storedBeyond, storedWritesRefusal } from "./stored-writes.ts";

const reason = "Recovering";

/** Runs the PreFlight phase of a recovery, and deletes its inspection Jobs afterwards. */
export function runRecovery(facts: Facts): Plan | undefined {
  const transition = facts.status.transition;
  if (transition?.kind !== "Recovery" || !isBeforeSwitch(facts, transition))
    return dropInspections(facts);
  return (
    anotherSurvivor(facts, transition) ??
    (transition.phase === "PreFlight" ? preFlight(facts, transition) : dropInspections(facts))
  );
}

/** Opens or closes an incident, and starts the recovery once the user consents. */
export function quorumIncident(facts: Facts): Plan | undefined {
  const plan = openOrCloseIncident(facts);
  if (plan !== undefined) return plan;
  const consent = consentOf(facts);
  return consent.kind === "given" ? begin(facts, consent.incident, consent.survivor) : undefined;
}

/** Without a linearizable member list, all later stages have to wait. */
export function lostQuorum(facts: Facts): Plan | undefined {
  if (facts.observed.live !== undefined) return undefined;
  const advice = quorumAdvice(facts);
  const wait = waitPlan("WaitingForQuorum", advice.message);
  return isBriefOutage(facts) ? wait : { ...wait, problem: { reason: "QuorumLost", ...advice } };
}

export function quorumProblem(facts: Facts): Problem {
  const { transition } = facts.status;
  const isRecovery = transition?.kind === "Recovery" && isBeforeSwitch(facts, transition);
  const advice = isRecovery
    ? explain(
        `Recovering from incident ${transition.request}, in phase ${transition.phase}`,
        transition.message && `Now: ${transition.message}`,
        alternative(facts, transition),
      )
    : quorumAdvice(facts);
  return { reason: "QuorumLost", ...advice };
}

/**
 * What to do if the survivor does not come up. No member has ever run on a volume without
 * `initialCluster`.
 */
function alternative(facts: Facts, transition: Transition): MessageLine {
  const left = facts.members
    .filter((it) => it.volume?.initialCluster !== undefined && it.name !== transition.survivor)
    .map((it) => it.name);
  if (transition.phase === "PreFlight" || transition.phase === "Switching") return undefined;
  if (left.length === 0) {
    const giveUp = manualRemedy("delete its volume claim", "all writes that no backup has");
    return advise`No other disk is left. If the survivor's disk or node fails permanently, ${giveUp}. The recovery then fails, and a backup can be restored in place`;
  }
  return advise`If the survivor's disk or node fails, name another member in spec.quorumRecovery.survivor: ${left.join(", ")}`;
}

/** Describes the lost quorum, and why a consent was refused if it was. */
function quorumAdvice(facts: Facts): Explained {
  const total = facts.status.members?.filter((it) => !it.learner).length ?? facts.members.length;
  const silent = facts.members.filter((it) => !isHealthy(it)).map((it) => nameWithFault(it));
  const plain = `no quorum of ${total} members answers`;
  const consent = consentOf(facts);
  const unpause =
    facts.cluster.spec.paused === true &&
    advise`A paused cluster gets no incident. To recover or restore it, first ${editRemedy({ "spec.paused": null })}`;
  const shown = facts.status.incident
    ? incidentAdvice(facts, describeIncident(facts, facts.status.incident))
    : explain(plain, `Not healthy: ${silent.join(", ") || "none"}`, unpause);
  if (consent.kind !== "refused") return shown;
  return explain(shown.message, consent.message);
}

const nameWithFault = (member: ObservedMember): string =>
  member.pod?.stuck ? `${member.name} (${goneNodeText(member) ?? member.pod.stuck})` : member.name;

type Consent =
  | { readonly kind: "none" }
  | { readonly kind: "refused"; readonly message: string }
  | { readonly kind: "given"; readonly incident: Incident; readonly survivor?: string };

/** A consent counts when it quotes the present incident and was never used. */
function consentOf(facts: Facts): Consent {
  const { quorumRecovery: asked } = facts.cluster.spec;
  const { incident, recoveredIncidents = [], transition } = facts.status;
  if (asked === undefined || incident === undefined) return { kind: "none" };
  const refused = (message: string): Consent => ({ kind: "refused", message });
  const used = recoveredIncidents.includes(asked.incident);
  if (asked.incident !== incident.id || used) {
    const why = used ? "was used already" : "is not the present one";
    return refused(
      `spec.quorumRecovery quotes incident ${asked.incident}, which ${why}. Incident ${incident.id} needs its own consent`,
    );
  }
  const { survivor } = asked;
  const refusal = recoveryRefusal(facts.cluster, incident, survivor);
  if (transition !== undefined && refusal === "Transition") {
    return refused(
      `spec.quorumRecovery waits for the end of ${transition.kind.toLowerCase()} ${transition.request} (${transition.phase}). Deleting that request does not stop it. If it fails, this recovery starts`,
    );
  }
  if (refusal === "NoVolume") return refused("spec.quorumRecovery cannot help: no volume is left");
  const isOffered = recoveryObstacle(facts) === undefined && incident.survivor !== undefined;
  // Naming the survivor overrides a failed template, which may not be the real cause.
  if (!isOffered && (asked.survivor === undefined || hardObstacle(facts) !== undefined)) {
    return refused("spec.quorumRecovery is not carried out while no recovery is offered");
  }
  if (survivor === undefined) return { kind: "given", incident };
  if (refusal !== "UnknownSurvivor") return { kind: "given", incident, survivor };
  return refused(
    `spec.quorumRecovery.survivor ${survivor} has no volume left; choose one of ${possibleSurvivors(incident).join(", ")}, or none`,
  );
}

/** Starts the recovery. This uses up the consent, even if the recovery fails. */
function begin(facts: Facts, incident: Incident, survivor: string | undefined): Plan {
  const { token, member: seed } = facts.context.randomNames;
  const what: Transition = {
    kind: "Recovery",
    request: incident.id,
    phase: "PreFlight",
    token,
    seed,
    ...(survivor === undefined ? {} : { survivor }),
    phases: [],
  };
  const message = `consent to incident ${incident.id}: the old members stop, so that their disks can be read`;
  const recoveredIncidents = [...(facts.status.recoveredIncidents ?? []), incident.id];
  return latchPhase(facts, what, "PreFlight", message, {}, { recoveredIncidents });
}

/**
 * Lets the user name another survivor under the same consent if the first one fails. After
 * PreFlight this starts another incarnation, and the first survivor's volume is detached and kept.
 */
function anotherSurvivor(facts: Facts, transition: Transition): Plan | undefined {
  const { incident, survivor } = facts.cluster.spec.quorumRecovery ?? {};
  if (transition.phase === "Switching" || survivor === undefined || incident !== transition.request)
    return undefined;
  const hasVolume = facts.members.some(
    (it) => it.name === survivor && it.volume?.initialCluster !== undefined,
  );
  if (survivor === transition.survivor || !hasVolume) return undefined;
  const { token, member: seed } = facts.context.randomNames;
  const untouched = transition.phase === "PreFlight";
  const next = untouched ? { ...transition, survivor } : { ...transition, survivor, token, seed };
  const message = `the survivor is now ${survivor} instead of ${transition.survivor ?? "the member with the longest log"}: reading the disks again`;
  return latchPhase(facts, next, "PreFlight", message);
}

/** Stops the old members, inspects their disks and chooses the survivor. Changes no disk. */
function preFlight(facts: Facts, transition: Transition): Plan {
  if (facts.observed.live !== undefined) {
    return giveUp(
      facts,
      transition,
      "a quorum answers again: nothing was changed, stopped members start again",
    );
  }
  return stopMembers(facts) ?? inspectDisks(facts) ?? choose(facts, transition);
}

function giveUp(facts: Facts, transition: Transition, message: Message): Plan {
  return latchPhase(facts, transition, "Failed", message, {}, { incident: undefined });
}

function stopMembers(facts: Facts): Plan | undefined {
  for (const member of facts.members) {
    if (member.statefulSet === undefined || member.statefulSet.deleting) continue;
    const step = deleteStep("StatefulSet", member.name, member.statefulSet.uid);
    return stepPlan(step, reason, `stopping ${member.name}: its volume stays`);
  }
  const left = facts.members.find(
    (it) => it.statefulSet !== undefined || (it.pod !== undefined && !isOnUnreachableNode(it)),
  );
  if (left === undefined) return undefined;
  return waitPlan(reason, `waiting for ${podName(left.name)} to end`, 500);
}

/** The node is unreachable, so the pod may or may not still run. */
const isOnUnreachableNode = (member: ObservedMember): boolean =>
  member.pod?.unreachable !== undefined;

/** Members whose disk can be read: it is there, and nothing runs on it. */
const readable = (facts: Facts): ObservedMember[] =>
  facts.members.filter(
    (it) =>
      it.volume?.initialCluster !== undefined && !it.volume.lost && !it.volume.deleting && !it.pod,
  );

const hasLostReport = ({ state, found }: ObservedInspection): boolean =>
  state === "complete" && found === undefined;

function inspectDisks(facts: Facts): Plan | undefined {
  const disks = readable(facts);
  for (const { name, volume, inspect } of disks) {
    const wanted = buildInspectJob(
      facts.cluster,
      name,
      volume?.name ?? "",
      facts.context.defaultImage,
    );
    const state = syncJob(wanted, inspect, { isSpent: hasLostReport });
    if (state.kind === "Create") return stepPlan(state.step, reason, `reading the disk of ${name}`);
    if (state.kind === "Delete")
      return stepPlan(
        state.step,
        reason,
        `the report on ${name} is missing: reading its disk again`,
      );
  }
  const open = disks.filter((it) => it.inspect?.state === "running" || it.inspect?.deleting);
  if (open.length === 0) return undefined;
  const list = open.map((it) => `${it.name}${it.inspect?.stuck ? ` (${it.inspect.stuck})` : ""}`);
  return waitPlan(reason, `reading the disks of ${list.join(", ")}`, 500);
}

interface MemberDisk extends InspectedDisk {
  readonly name: string;
}

/** Chooses the survivor, or fails the recovery with the reason why there is none. */
function choose(facts: Facts, transition: Transition): Plan {
  const disks = usableDisks(facts).sort(
    (a, b) => compareLogs(a, b) || Number(a.learner) - Number(b.learner),
  );
  const members = (facts.status.incident?.members ?? []).map((it) => afterInspection(facts, it));
  const shown = facts.status.incident && { ...facts.status.incident, members };
  const best = disks[0];
  if (best === undefined) {
    return giveUp(
      facts,
      transition,
      `no disk is usable for a recovery: ${outcomes(members)}; restore a backup`,
    );
  }
  const chosen =
    transition.survivor === undefined ? best : disks.find((it) => it.name === transition.survivor);
  if (chosen === undefined) {
    return giveUp(
      facts,
      transition,
      `the disk of the requested survivor ${transition.survivor} cannot be used: ${outcomes(members)}; ${best.name} could be kept`,
    );
  }
  if (transition.survivor === undefined) {
    const ofDisks = unconsentedLoss(facts, best);
    const refusal = storedWritesRefusal(facts, best, ofDisks) ?? ofDisks;
    if (refusal !== undefined) return giveUp(facts, transition, refusal);
  }
  const stored = storedBeyond(facts, chosen);
  const note =
    stored &&
    `${stored.title} has revision ${stored.revision}, with writes that the recovered data lacks`;
  const message = `keeping ${chosen.name} (${logPositionText(chosen)}) ${comparison(chosen, disks)}; ${outcomes(members.filter((it) => it.name !== chosen.name))}${volumesText(facts, chosen)}`;
  return latchPhase(
    facts,
    withNote(transition, note),
    "Restoring",
    message,
    { survivor: chosen.name },
    shown === undefined ? {} : { incident: { ...shown, survivor: chosen.name } },
  );
}

/**
 * Why the recovery must fail instead of losing more than the user has accepted.
 *
 * The user consented to a message that named a survivor. For example, it said that a would be kept,
 * with its log up to index 900. Now a's volume cannot be attached, and the best readable disk is
 * b's, with index 850. Keeping b would lose 50 entries that the message promised to keep, and a may
 * still come back with them. So the recovery fails without changing a disk. The user can bring the
 * volume back, or name b as the survivor of the next incident.
 */
function unconsentedLoss(facts: Facts, best: MemberDisk): string | undefined {
  const { survivor, members = [] } = facts.status.incident ?? {};
  const shown = members.find((it) => it.name === survivor);
  if (shown === undefined || compareLogs(shown, best) >= 0) return undefined;
  const { state, message } = afterInspection(facts, shown);
  if (state !== "Unreachable") return undefined;
  return `${shown.name} was to be kept (its ${logPositionText(shown)}), but it is unreachable (${message}), and ${best.name} holds less (its ${logPositionText(best)}): nothing was changed. Bring it back, or give consent to the next incident with spec.quorumRecovery.survivor: ${best.name}`;
}

function comparison(chosen: MemberDisk, disks: readonly MemberDisk[]): string {
  const ahead = disks.filter((it) => compareLogs(it, chosen) < 0);
  if (ahead.length === 0) return "because no disk that can be read has a longer log";
  const list = ahead.map(
    (it) => `${it.name} holds more (${logPositionText(it)}), and those entries are lost`,
  );
  return `as requested; WARNING: ${list.join(", ")}`;
}

const outcomes = (members: readonly IncidentMember[]): string =>
  members
    .map(
      (member) =>
        `${member.name} ${member.state}${member.message ? ` (${member.message})` : ""}, ${logPositionText(member)}`,
    )
    .join("; ") || "there is no other member";

function volumesText(facts: Facts, chosen: MemberDisk): string {
  const volumes = facts.members
    .filter((it) => it.volume !== undefined && it.name !== chosen.name)
    .map((it) => it.volume?.name);
  if (volumes.length === 0) return "";
  return `. Volumes ${volumes.join(", ")} are detached and kept unchanged (label ${labelDetached}=${facts.cluster.metadata.name}): their members can never rejoin`;
}

const diskOf = (inspect: ObservedInspection | undefined): InspectedDisk | undefined =>
  inspect?.found !== undefined && "lastLogIndex" in inspect.found ? inspect.found : undefined;

function usableDisks(facts: Facts): MemberDisk[] {
  return readable(facts).flatMap((member) => {
    const disk = diskOf(member.inspect);
    if (disk === undefined || unusable(facts, disk) !== undefined) return [];
    return [{ ...disk, name: member.name }];
  });
}

function unusable(facts: Facts, disk: InspectedDisk): string | undefined {
  if (facts.life.kind === "Formed" && disk.clusterID !== facts.life.clusterId)
    return `it holds data of cluster ${disk.clusterID}`;
  if (disk.lastLogIndex === 0) return "its log is empty";
  return disk.removed ? "it was removed from the cluster before" : undefined;
}

function whyNotRead(member: ObservedMember): string {
  // A member that is not `readable`, as on a dead node, gets no Job.
  if (member.inspect === undefined) return stateOf(member).message ?? "its pod has not ended";
  const { stranded } = member.inspect;
  if (stranded !== undefined) return `node ${stranded.node} stopped answering while it was read`;
  // Kubernetes deletes the pod at the Job's deadline, so only the Events still have the cause.
  return `its volume was not read in time, see the Events of Job ${inspectJobName(member.name)} and of its pod`;
}

/** The inspection's report replaces what the member last reported. */
function afterInspection(facts: Facts, before: IncidentMember): IncidentMember {
  const member = facts.members.find((it) => it.name === before.name);
  if (member?.volume === undefined) return { ...before, state: "Destroyed" };
  const found = member.inspect?.found;
  if (found !== undefined && "error" in found) {
    const gone = ["empty", "foreign", "damaged"].includes(found.error.code);
    const state = gone ? "Destroyed" : "Unreachable";
    return { ...before, state, message: found.error.message.slice(0, 300) };
  }
  const disk = diskOf(member.inspect);
  if (disk === undefined) {
    return { ...before, state: "Unreachable", message: `${whyNotRead(member)}; it may be alive` };
  }
  const { lastLogTerm, lastLogIndex, revision } = disk;
  const { message: _message, ...kept } = before;
  const bad = unusable(facts, disk);
  return {
    ...kept,
    state: bad === undefined ? "Stopped" : "Destroyed",
    lastLogTerm,
    lastLogIndex,
    revision,
    logReadAt: facts.context.now,
    ...(bad === undefined ? {} : { message: bad }),
  };
}

/**
 * Deletes the inspection Jobs, to free the volumes and so that a later recovery inspects them
 * again.
 */
function dropInspections(facts: Facts): Plan | undefined {
  for (const { name, inspect } of facts.members) {
    const state = syncJob(undefined, inspect);
    if (state.kind === "Delete")
      return stepPlan(state.step, reason, `the disk of ${name} has been read`);
  }
  const { transition } = facts.status;
  if (transition === undefined || !isBeforeSwitch(facts, transition)) return undefined;
  const survivorInspection = facts.members.find((it) => it.name === transition.survivor)?.inspect;
  if (survivorInspection === undefined) return undefined;
  return waitPlan(reason, `waiting for Job ${survivorInspection.name} to end`, 500);
}
