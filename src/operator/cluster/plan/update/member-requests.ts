/**
 * Carries out spec.restart and spec.leaderChange, each value once. See
 * src/operator/cluster/plan/update/DESIGN.md#requests.
 *
 * Status keeps the last request with its outcome (it is "latched" there), so a value that stays in
 * the spec does not act again.
 */

import {
  isHibernatedOrWaking,
  isSameRequest,
  type LeaderChangeStatus,
  type MemberRequest,
  type RequestStatus,
  type RestartStatus,
} from "../../../types/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import { type Facts, isFitToLead, isHealthy, msSince, stepPlan } from "../facts/facts.ts";
import type { Plan } from "../types.ts";

/** A leader change that has not happened by then fails, so that it cannot surprise anyone later. */
const moveMsMax = 60_000;

function outcome(
  facts: Facts,
  { requestedAt, member }: MemberRequest,
  phase: RequestStatus["phase"],
  message: string,
): RequestStatus {
  const named = member === undefined ? {} : { member };
  return { requestedAt, ...named, phase, message, since: facts.context.now };
}

function record(
  field: "restart" | "leaderChange",
  status: RestartStatus | LeaderChangeStatus,
): Plan {
  const reason = field === "restart" ? "Restarting" : "MovingLeader";
  const { message } = status;
  const plan = stepPlan({ kind: "latch", set: { [field]: status } }, reason, message);
  if (status.phase !== "Failed") return plan;
  return { ...plan, warning: { reason: "RequestFailed", message: `spec.${field}: ${message}` } };
}

function unknownMember(facts: Facts, name: string | undefined): string | undefined {
  if (name === undefined || facts.members.some((it) => it.name === name)) return undefined;
  return `there is no member ${name}: name one of ${facts.members.map((it) => it.name).join(", ")}`;
}

/** A spec that was copied from another cluster may carry that cluster's requests. */
const tooEarly = "nothing was done: the request is older than the cluster";

/** Records which pods a requested restart replaces. The rolling change then replaces them. */
export function requestedRestart(facts: Facts): Plan | undefined {
  const asked = facts.cluster.spec.restart;
  const latched = facts.status.restart;
  const end = (request: MemberRequest, phase: "Completed" | "Failed", message: string): Plan =>
    record("restart", outcome(facts, request, phase, message));
  if (asked === undefined) {
    return latched?.phase === "Running"
      ? end(latched, "Failed", "the request was removed")
      : undefined;
  }
  const due = latched?.podUIDs ?? [];
  const isDue = ({ pod }: ObservedMember): boolean => pod !== undefined && due.includes(pod.uid);
  if (isSameRequest(asked, latched)) {
    if (latched?.phase !== "Running" || facts.members.some(isDue)) return undefined;
    if (facts.voters.length === 0 || !facts.voters.every(isHealthy)) return undefined;
    return end(asked, "Completed", `restarted ${asked.member ?? "all members"}`);
  }
  if (facts.life.kind !== "Formed") return end(asked, "Completed", tooEarly);
  const unknown = unknownMember(facts, asked.member);
  if (unknown !== undefined) return end(asked, "Failed", unknown);
  // The pods of an unfinished earlier request still restart.
  const podUIDs = facts.members
    .filter((it) => isDue(it) || (asked.member ?? it.name) === it.name)
    .flatMap((it) => it.pod?.uid ?? []);
  if (podUIDs.length === 0) return end(asked, "Completed", "no pod runs that could be restarted");
  const message = `restarting ${asked.member ?? "all members, one at a time"}`;
  return record("restart", { ...outcome(facts, asked, "Running", message), podUIDs });
}

/** Latches the member that is to lead, moves the leadership to it, and records the outcome. */
export function requestedLeaderChange(facts: Facts): Plan | undefined {
  const asked = facts.cluster.spec.leaderChange;
  const latched = facts.status.leaderChange;
  if (asked !== undefined && !isSameRequest(asked, latched)) return chooseLeader(facts, asked);
  if (latched?.phase !== "Running") return undefined;
  const { target = "" } = latched;
  const end = (phase: "Completed" | "Failed", message: string): Plan =>
    record("leaderChange", { ...outcome(facts, latched, phase, message), target });
  if (facts.leader?.name === target) return end("Completed", `${target} is the leader`);
  if (asked === undefined) return end("Failed", "the request was removed");
  if (msSince(facts, latched.since) >= moveMsMax) {
    return end(
      "Failed",
      `${target} did not become the leader within a minute: it has to be a healthy voter that is not sick`,
    );
  }
  const to = facts.voters.find((it) => it.name === target && isFitToLead(it));
  if (to?.peer === undefined || facts.leader === undefined) return undefined;
  const step = { kind: "moveLeader", from: facts.leader.name, to: target, id: to.peer.id } as const;
  return stepPlan(step, "MovingLeader", `moving the leadership from ${step.from} to ${target}`);
}

function chooseLeader(facts: Facts, asked: MemberRequest): Plan {
  const end = (phase: "Completed" | "Failed", message: string): Plan =>
    record("leaderChange", outcome(facts, asked, phase, message));
  if (facts.life.kind !== "Formed") return end("Completed", tooEarly);
  const unknown = unknownMember(facts, asked.member);
  if (unknown !== undefined) return end("Failed", unknown);
  if (isHibernatedOrWaking(facts.cluster)) return end("Failed", "the cluster is hibernated");
  const [follower] = facts.voters
    .filter((it) => facts.leader !== undefined && it !== facts.leader && isFitToLead(it))
    .sort((a, b) => (b.probe?.raftIndex ?? 0) - (a.probe?.raftIndex ?? 0));
  const target = asked.member ?? follower?.name;
  if (target === undefined) return end("Failed", "there is no healthy follower that could lead");
  const running = outcome(facts, asked, "Running", `${target} is to become the leader`);
  return record("leaderChange", { ...running, target });
}
