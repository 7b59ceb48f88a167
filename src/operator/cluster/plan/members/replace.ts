/**
 * Nominates lost voters, and reports them. See
 * src/operator/cluster/plan/members/DESIGN.md#lost-members.
 *
 * A voter is lost if its volume, its data or its node is gone for good. This file only chooses the
 * next one to replace, and leave.ts removes it.
 */

import { timeText } from "../../../runtime/index.ts";
import {
  advise,
  type Explained,
  editRemedy,
  explain,
  type MessageLine,
  manualRemedy,
  type Problem,
  repairRemedy,
} from "../../../types/index.ts";
import { causeSick, causeStorage, quorum } from "../../objects/index.ts";
import { areOthersHealthy, type Facts, hasQuorum, isHealthy } from "../facts/facts.ts";
import { graceMs, keptVolumesMax, type Loss, lossOf } from "../facts/loss.ts";
import type { Diagnosis } from "../types.ts";
import { correctTemplate, failedTemplate, surplus } from "../update/rollout.ts";
import { removalWaitsFor } from "./leave.ts";

/** The next lost voter that the operator may replace. */
export const lostVoter = (facts: Facts): Loss | undefined =>
  lostVoters(facts).find((loss) => refusal(facts, loss) === undefined);

/**
 * The lost voters, in the order of their replacement: those that no longer serve first, and among
 * equals the one in status.replacing.
 */
function lostVoters(facts: Facts): Loss[] {
  const priority = ({ member }: Loss): number =>
    2 * Number(isHealthy(member)) + Number(member.name !== facts.status.replacing?.member);
  return facts.voters
    .flatMap((it) => lossOf(facts.cluster, it) ?? [])
    .sort((a, b) => priority(a) - priority(b));
}

/** Why a lost member stays, as the lines that follow the loss in a message. */
interface ReplacementDelay {
  readonly reason: Problem["reason"];
  readonly lines: readonly MessageLine[];
}

/** Why the member is not nominated, or undefined if it is. */
function refusal(facts: Facts, { member }: Loss): ReplacementDelay | undefined {
  if (facts.cluster.spec.repair?.automatic === false) {
    const caution = isHealthy(member) && "It still serves, so do not delete its pod";
    const isSafe =
      facts.voterCount > 1 &&
      (isHealthy(member) ? areOthersHealthy(facts, member) : !removalWaitsFor(facts, member));
    const byHand =
      isSafe && advise`Or remove it by hand (etcdctl member remove ${member.peer?.id})`;
    const automatic = editRemedy({ "spec.repair.automatic": true });
    return {
      reason: "MemberLost",
      lines: [caution, advise`To let a new member take its place, ${automatic}`, byHand],
    };
  }
  if (
    (facts.observed.keptLostVolumes ?? 0) >= keptVolumesMax &&
    facts.status.removing !== member.name
  ) {
    const dropKept = manualRemedy(
      `delete those you do not need (kubectl get pvc -l quoin.dev/detached-from=${facts.cluster.metadata.name},quoin.dev/lost)`,
      "the old data on them",
    );
    const lines = [
      `It is not replaced: ${facts.observed.keptLostVolumes} volumes of lost members are kept already`,
      advise`Look for what destroys them, then ${dropKept}`,
    ];
    return { reason: "TooManyLostVolumes", lines };
  }
  return undefined;
}

/** Why the member is not removed yet, or undefined if it is. */
function delay(facts: Facts, { member, cause }: Loss): ReplacementDelay | undefined {
  const wait = removalWaitsFor(facts, member, cause);
  if (wait === undefined) return undefined;
  if (wait === "replacement") {
    const line =
      "It still serves, so do not delete its pod. A new member gets its data before it leaves";
    return { reason: "MemberLost", lines: [line] };
  }
  const silent = facts.voters.filter((it) => it !== member && !isHealthy(it)).map((it) => it.name);
  const who = [...silent, ...facts.unmanaged.map((it) => `member ${it.id}`)].join(", ");
  const bringBack = repairRemedy("RunPod", `bring ${who} back first`);
  const why = isHealthy(member)
    ? "It still serves and stays until all other members are healthy, so do not delete its pod"
    : `It is not replaced yet: without it ${facts.healthyVoters} healthy of ${facts.voterCount - 1} members would be left, and ${quorum(facts.voterCount - 1)} must agree on every write`;
  return { reason: "QuorumAtRisk", lines: [why, advise`To have it replaced, ${bringBack}`] };
}

/** Reports lost members and unreachable nodes in condition Degraded. */
export function lossProblem(facts: Facts): Diagnosis | undefined {
  const losses = lostVoters(facts);
  const [first] = losses;
  if (first !== undefined) {
    const members = losses.map((it) => it.member);
    const why = refusal(facts, first) ?? delay(facts, first);
    if (why === undefined) return { reason: "MemberLost", ...lossText(facts, first), members };
    const others = losses.slice(1).map((it) => it.member.name);
    const also = others.length === 0 ? "" : ` (lost too: ${others.join(", ")})`;
    const advice = explain(
      `member ${first.member.name} is lost: ${first.what}${also}`,
      ...why.lines,
    );
    return { reason: why.reason, ...advice, members };
  }
  return (
    unreachableNode(facts) ??
    goneNode(facts) ??
    replacingProblem(facts) ??
    unschedulableVoter(facts)
  );
}

/** Says what happened, which data is safe, and what happens next. */
function lossText(facts: Facts, { member, what }: Loss): Explained {
  const rest = facts.healthyVoters - Number(isHealthy(member));
  return explain(
    `member ${member.name} is lost: ${what}`,
    `The ${rest} healthy members have every acknowledged write`,
    "It is removed, its volume is kept if there is one, and a new member takes its place",
  );
}

function unreachableNode(facts: Facts): Diagnosis | undefined {
  const members = facts.voters.filter(
    (it) => it.pod?.unreachable !== undefined && it.probe === undefined,
  );
  const [member] = members;
  const unreachable = member?.pod?.unreachable;
  if (member === undefined || unreachable === undefined) return undefined;
  const advice = explain(
    `the node of ${member.name} has not answered since ${unreachable.since}`,
    outlook(facts, unreachable.since),
  );
  return { reason: "NodeUnreachable", ...advice, members };
}

function goneNode(facts: Facts): Diagnosis | undefined {
  const members = facts.voters.filter((it) => it.goneNode !== undefined);
  const [member] = members;
  if (member?.goneNode === undefined) return undefined;
  const { host, since } = member.goneNode;
  const advice = explain(
    `node ${host}, which has the volume of ${member.name}, has been gone since ${since}`,
    outlook(facts, since),
  );
  return { reason: "NodeUnreachable", ...advice, members };
}

/** What happens if a node that has been missed since this time stays away. */
function outlook(facts: Facts, since: string): string {
  const due = timeText(Date.parse(since) + graceMs(facts.cluster));
  const next =
    facts.cluster.spec.repair?.automatic === false
      ? "The operator keeps waiting, because spec.repair.automatic is false"
      : `If it does not return by ${due} (spec.repair.gracePeriod) the member is replaced`;
  return `${next}; ${facts.healthyVoters} of ${facts.voterCount} members serve`;
}

/**
 * Reports an unschedulable pod. Usually the node of its local volume was drained. It may also be
 * gone without `goneNode` showing it, so the user has to decide.
 */
function unschedulableVoter(facts: Facts): Problem | undefined {
  const member = facts.voters.find((it) => it.pod?.unschedulable);
  if (member?.volume === undefined || surplus(facts).includes(member)) return undefined;
  const replace = manualRemedy(
    `have the member replaced: run kubectl -n ${facts.cluster.metadata.namespace} delete pvc ${member.volume.name}`,
    "this member's copy of the data",
  );
  const pending = (...choices: MessageLine[]): Problem => ({
    reason: "MemberPending",
    ...explain(
      `${member.name} waits for a node, and ${facts.healthyVoters} of ${facts.voterCount} members serve`,
      `Cause: ${member.pod?.stuck}`,
      ...choices,
    ),
  });
  if (failedTemplate(facts)?.member === member.name) {
    // A replacement would get the same template and find no node either, unless the obstacle is
    // the zone of this member's volume.
    const free = repairRemedy("RunPod", "free resources on its node to fit spec.resources");
    const mayMove = hasQuorum(facts) && member.pod?.stuck?.includes("topology spread");
    return pending(
      "It did not start with the changed spec",
      correctTemplate,
      advise`To keep the change, ${free}`,
      mayMove && advise`If its volume is in a zone that the spread forbids, ${replace}`,
    );
  }
  const freeCapacity = repairRemedy("RunPod", "uncordon its node or make room on it");
  return pending(
    advise`To bring it back with its data, ${freeCapacity}`,
    advise`If the node is gone for good, ${replace}`,
  );
}

/** Reports a replacement between the removal and the new member's promotion. */
function replacingProblem(facts: Facts): Problem | undefined {
  const { replacing } = facts.status;
  if (replacing === undefined || facts.voters.some((it) => it.name === replacing.member))
    return undefined;
  if (facts.voterCount >= facts.targetVoters || replacing.cause === causeStorage) return undefined;
  const isSick = replacing.cause === causeSick;
  const stuck = facts.learners.find((it) => it.pod?.stuck !== undefined);
  const advice = explain(
    `member ${replacing.member} was ${isSick ? "sick" : "lost"}: ${replacing.message}`,
    `The ${facts.healthyVoters} healthy members have every acknowledged write`,
    `It was removed, and a new member is joining${stuck ? `, but ${stuck.name} does not start (${stuck.pod?.stuck})` : ""}`,
  );
  return { reason: isSick ? "MemberSick" : "MemberLost", ...advice };
}
