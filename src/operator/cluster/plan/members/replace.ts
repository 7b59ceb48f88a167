/**
 * Replaces lost members one at a time, under new names, while the cluster has a quorum.
 *
 * 1. Latch `replacing` and `removing`, move the leadership if needed, and remove the member.
 * 2. Clean-up deletes its StatefulSet and detaches its volume.
 * 3. A new member joins as a learner. After its promotion, `replacing` is cleared.
 *
 * See src/operator/cluster/DESIGN.md#lost-members.
 */
import { timeText } from "../../../runtime/index.ts";
import type { Problem, Replacing } from "../../../types/index.ts";
import { causeSick, causeStorage, quorum } from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import { type Facts, isHealthy, stepPlan } from "../facts.ts";
import { graceMs, isRetirement, keptVolumesMax, type Loss, lossOf } from "../loss.ts";
import type { Plan, Step } from "../types.ts";
import { failedTemplate, failedTemplateAdvice, surplus } from "../update/rollout.ts";
import { handOver } from "../update/template.ts";

/** Needs a live member list. Skips a loss that has an `obstacle`, which `lossProblem` reports. */
export function replace(f: Facts): Plan | undefined {
  const { replacing, removing } = f.status;
  const losses = lostVoters(f);
  const loss = losses.find((l) => l.member.name === replacing?.member) ?? losses[0];
  if (loss === undefined || obstacle(f, loss) !== undefined) return finish(f, losses);
  const { member: m } = loss;
  if (m.peer === undefined) return undefined;
  const problem: Problem = { reason: "MemberLost", message: lossText(f, loss) };
  if (replacing?.member !== m.name || removing !== m.name) {
    const since = replacing?.member === m.name ? replacing.since : f.context.now;
    // The member may have just been promoted. Clear `joining`, so that it is not added again.
    const joined = f.status.joining === m.name ? { joining: undefined } : {};
    const set = { replacing: record(loss, since), removing: m.name, ...joined };
    return { ...step({ kind: "latch", set }, problem.message), problem };
  }
  const move = m === f.leader ? handOver(f, m) : undefined;
  if (move !== undefined) return { ...move, problem };
  const remove = { kind: "memberRemove", member: m.name, id: m.peer.id } as const;
  return { ...step(remove, `removing lost member ${m.name}`), problem };
}

const step = (what: Step, message: string): Plan => stepPlan(what, "ReplacingMember", message);

const record = ({ member, cause, what }: Loss, since: string): Replacing => ({
  member: member.name,
  cause,
  message: what,
  since,
});

/** Clears `replacing` when the new member is a voter or the lost member has come back. */
function finish(f: Facts, losses: readonly Loss[]): Plan | undefined {
  const { replacing, removing } = f.status;
  if (replacing === undefined) return undefined;
  const { member } = replacing;
  const still = f.voters.find((m) => m.name === member);
  if (still !== undefined) {
    if (isRetirement(replacing) || losses.some((l) => l.member === still) || !isHealthy(still))
      return undefined;
    const set = { replacing: undefined, ...(removing === member ? { removing: undefined } : {}) };
    return step({ kind: "latch", set }, `${member} came back: it stays`);
  }
  if (removing === member || f.voterCount < f.places) return undefined;
  const message = `${member} is replaced: ${f.voterCount} members vote`;
  return step({ kind: "latch", set: { replacing: undefined } }, message);
}

/** The lost voters, with those that no longer serve first. */
function lostVoters(f: Facts): Loss[] {
  const losses = f.voters.map((m) => lossOf(f.cluster, m)).filter((l) => l !== undefined);
  return losses.sort((a, b) => Number(isHealthy(a.member)) - Number(isHealthy(b.member)));
}

/** Why the member cannot be replaced now, or undefined if it can. */
function obstacle(f: Facts, { member: m }: Loss): Problem | undefined {
  const name = m.name;
  if (f.cluster.spec.repair?.automatic === false) {
    const care = isHealthy(m) ? "it still serves, so do not delete its pod; " : "";
    const byHand =
      f.voterCount > 1 && quorumObstacle(f, m) === undefined
        ? `, or remove it by hand (etcdctl member remove ${m.peer?.id})`
        : "";
    const message = `${care}set spec.repair.automatic to true${byHand}: then a new member takes its place`;
    return { reason: "MemberLost", message };
  }
  if ((f.observed.keptVolumes ?? 0) >= keptVolumesMax && f.status.removing !== name) {
    const message = `not replaced: ${f.observed.keptVolumes} volumes of lost members are kept already, so look for what destroys them; then delete those you do not need (kubectl get pvc -l quoin.dev/detached-from=${f.cluster.metadata.name},quoin.dev/lost)`;
    return { reason: "TooManyLostVolumes", message };
  }
  if (isHealthy(m) && f.voterCount < f.places) {
    const message =
      "it still serves: a new member gets its data before it leaves; do not delete its pod";
    return { reason: "MemberLost", message };
  }
  return quorumObstacle(f, m);
}

function quorumObstacle(f: Facts, m: ObservedMember): Problem | undefined {
  const rest = f.voters.filter((v) => v !== m);
  const healthy = f.healthyVoters - Number(isHealthy(m));
  const needed = quorum(f.voterCount - 1);
  // A member that still serves is removed only when all others are healthy.
  if (healthy >= (isHealthy(m) ? f.voterCount - 1 : needed)) return undefined;
  const silent = rest.filter((v) => !isHealthy(v)).map((v) => v.name);
  const who = [...silent, ...f.strangers.map((s) => `member ${s.id}`)].join(", ");
  const message = isHealthy(m)
    ? `it still serves and stays until all other members are healthy: bring ${who} back first, and do not delete its pod`
    : `not replaced yet: without it ${healthy} healthy of ${f.voterCount - 1} members would be left, and ${needed} must agree on every write; bring ${who} back first`;
  return { reason: "QuorumAtRisk", message };
}

/** Reports lost members and unreachable nodes in condition Degraded. */
export function lossProblem(f: Facts): Problem | undefined {
  const losses = lostVoters(f);
  const [first] = losses;
  if (first !== undefined) {
    const why = obstacle(f, first);
    if (why === undefined) return { reason: "MemberLost", message: lossText(f, first) };
    const others = losses.slice(1).map((l) => l.member.name);
    const also = others.length === 0 ? "" : ` (lost too: ${others.join(", ")})`;
    const message = `member ${first.member.name} is lost: ${first.what}${also}; ${why.message}`;
    return { reason: why.reason, message };
  }
  return silentNode(f) ?? replacingProblem(f) ?? unplaced(f);
}

/** Says what happened, which data is safe, and what happens next. */
function lossText(f: Facts, { member, what }: Loss): string {
  const rest = f.healthyVoters - Number(isHealthy(member));
  return `member ${member.name} is lost: ${what}; the ${rest} healthy members have every acknowledged write; it is removed, its volume is kept if there is one, and a new member takes its place`;
}

function silentNode(f: Facts): Problem | undefined {
  const m = f.voters.find((v) => v.pod?.unreachable !== undefined && v.probe === undefined);
  const silence = m?.pod?.unreachable;
  if (m === undefined || silence === undefined) return undefined;
  const dueMs = Date.parse(silence.since) + graceMs(f.cluster);
  const due = timeText(dueMs);
  const next =
    f.cluster.spec.repair?.automatic === false
      ? "the operator keeps waiting, because spec.repair.automatic is false"
      : `if it does not return by ${due} (spec.repair.gracePeriod) the member is replaced`;
  const message = `the node of ${m.name} has not answered since ${silence.since}: ${next}; ${f.healthyVoters} of ${f.voterCount} members serve`;
  return { reason: "NodeUnreachable", message };
}

/**
 * Reports an unschedulable pod. Usually the node of its local volume was drained. The operator
 * cannot distinguish a drained node from a deleted one, so the user has to decide.
 */
function unplaced(f: Facts): Problem | undefined {
  const m = f.voters.find((v) => v.pod?.stuck?.startsWith("Unschedulable"));
  if (m?.volume === undefined || surplus(f).includes(m)) return undefined;
  if (failedTemplate(f)?.member === m.name) {
    // A replacement would get the same template and find no node either.
    const message = `${failedTemplateAdvice(f)}, or free resources on its node; ${f.healthyVoters} of ${f.voterCount} members serve`;
    return { reason: "MemberPending", message };
  }
  const message = `${m.name} waits for a node (${m.pod?.stuck}). To bring it back with its data, uncordon its node. If the node is gone for good, delete its volume (kubectl -n ${f.cluster.metadata.namespace} delete pvc ${m.volume.name}) to have the member replaced. ${f.healthyVoters} of ${f.voterCount} members serve`;
  return { reason: "MemberPending", message };
}

/** Reports a replacement between the removal and the new member's promotion. */
function replacingProblem(f: Facts): Problem | undefined {
  const { replacing } = f.status;
  if (replacing === undefined || f.voters.some((m) => m.name === replacing.member))
    return undefined;
  if (f.voterCount >= f.places || replacing.cause === causeStorage) return undefined;
  const isSick = replacing.cause === causeSick;
  const stuck = f.learners.find((m) => m.pod?.stuck !== undefined);
  const but = stuck ? `, but ${stuck.name} does not start (${stuck.pod?.stuck})` : "";
  const message = `member ${replacing.member} was ${isSick ? "sick" : "lost"}: ${replacing.message}; the ${f.healthyVoters} healthy members have every acknowledged write; it was removed, and a new member is joining${but}`;
  return { reason: isSick ? "MemberSick" : "MemberLost", message };
}
