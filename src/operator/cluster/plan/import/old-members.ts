/**
 * The order, health and leadership of the members while old and new ones share a cluster.
 * Terms: src/operator/DESIGN.md#terms
 */

import { hostOf } from "../../../etcd/index.ts";
import { explainStop, firstLine, importFinalizer, type Message } from "../../../types/index.ts";
import type { OldMember } from "../../observe/types.ts";
import {
  type Facts,
  isHealthy,
  isOldHealthy,
  msSince,
  stepPlan,
  waitPlan,
} from "../facts/facts.ts";
import type { Plan } from "../types.ts";
import { scaleAction } from "./actions.ts";
import { blocked, reason, requestedImport } from "./phases.ts";

/** The ordinal of the member's pod in the old StatefulSet, or -1 if it is none of its pods. */
export function ordinalOf(
  facts: Facts,
  { name, peerUrl }: Pick<OldMember, "name" | "peerUrl">,
): number {
  const found = [hostOf(peerUrl).split(".")[0] ?? "", name]
    .map((pod) => /^(.+)-(\d+)$/.exec(pod))
    .find((match) => match && match[1] === requestedImport(facts)?.statefulSet);
  return Number(found?.[2] ?? -1);
}

/**
 * By ordinal. A StatefulSet shrinks from its highest one, so the member that stays longest comes
 * first.
 */
export const oldInOrder = (facts: Facts): OldMember[] =>
  facts.oldMembers.toSorted(
    (a, b) => ordinalOf(facts, a) - ordinalOf(facts, b) || a.name.localeCompare(b.name),
  );

export const namesOf = (members: readonly { readonly name: string }[]): string =>
  members.map((it) => it.name).join(", ");

/** Longer than the restart of a member, and than an election. */
const waitMsMax = 60_000;

/** A wait that becomes a problem if it lasts. */
export function waitOrReport(facts: Facts, message: string, ...steps: string[]): Plan {
  const wait = waitPlan(reason, message, 1_000);
  const isSame = facts.status.conditions?.some(
    (it) => it.type === "Progressing" && it.message === message,
  );
  if (!isSame || msSince(facts, facts.status.waitingSince) < waitMsMax) return wait;
  return { ...wait, problem: { reason: "ImportBlocked", message: explainStop(message, ...steps) } };
}

/** Between two restarts all old members are healthy, so their health does not show a rollout. */
export function awaitRollout(facts: Facts): Plan | undefined {
  if (!facts.observed.import?.isRolling) return undefined;
  const name = requestedImport(facts)?.statefulSet;
  const advice = `watch it with kubectl -n ${facts.cluster.metadata.namespace} rollout status statefulset ${name}, and look at the pod that is not ready`;
  return waitOrReport(facts, `waiting for the rollout of StatefulSet ${name} to end`, advice);
}

/** Why endpoints gave no answer, as a suffix for a message. */
export function endpointErrors(facts: Facts): string {
  const errors = [...(facts.observed.import?.old?.errors ?? [])]
    .map((pair) => pair.join(": "))
    .sort();
  return errors.length === 0 ? "" : ` (${errors.join("; ").slice(0, 600)})`;
}

/**
 * Reports an old StatefulSet that has fewer pods than the import allows. This is a problem for the
 * user to fix, and no status.import.action. An action is applied automatically by the plugin, and
 * during an election it could undo a scale-down that the import has asked for.
 */
function scaledTooFar(facts: Facts): Plan | undefined {
  const { replicas } = facts.observed.import ?? {};
  const count = facts.oldMembers.length || (facts.status.import?.oldMembers?.length ?? 0);
  const allowed = facts.status.import?.phase === "TakingOver" ? Math.max(1, count - 1) : count;
  if (replicas === undefined || replicas >= allowed) return undefined;
  const { command } = scaleAction(facts, count);
  return blocked(
    explainStop(
      `${count} pods of the old StatefulSet are still members`,
      `scale the old StatefulSet back up: ${command}`,
    ),
  );
}

/** Undefined if every old and every new voter is healthy. */
export function awaitHealth(facts: Facts): Plan | undefined {
  const old = facts.oldMembers.filter((it) => !isOldHealthy(it));
  const down = [...old, ...facts.voters.filter((it) => !isHealthy(it))];
  if (down.length === 0) return undefined;
  const consequence =
    facts.oldMembers.length === 1 ? ". The import can then no longer be cancelled" : "";
  const advice =
    old[0] === undefined
      ? ["look at its pod and its log"]
      : [
          `start it, and check that spec.bootstrap.import.endpoints has its URL${endpointErrors(facts)}`,
          `run etcdctl member remove ${old[0].id}, if it is gone for good${consequence}`,
        ];
  return (
    scaledTooFar(facts) ??
    waitOrReport(facts, `waiting for ${namesOf(down)} to become healthy`, ...advice)
  );
}

/** No recovery is offered, because the operator can neither stop nor inspect the old members. */
export function awaitQuorum(facts: Facts): Plan | undefined {
  if (facts.observed.live !== undefined) return undefined;
  const denied = facts.observed.import?.old?.denied;
  if (denied !== undefined) return blocked(loginAdvice(facts, denied));
  const release = facts.cluster.metadata.deletionTimestamp
    ? `. If the old cluster no longer exists, remove the finalizer ${importFinalizer}`
    : "";
  const advice = `start the members that are down${endpointErrors(facts)}${release}`;
  const scaled = facts.cluster.metadata.deletionTimestamp ? undefined : scaledTooFar(facts);
  return scaled ?? waitOrReport(facts, "waiting for a quorum of the old and new members", advice);
}

export function loginAdvice(facts: Facts, denied: string): Message {
  const secret = facts.cluster.spec.auth?.secretRef?.name;
  const where = secret ? `Secret ${secret}` : "a Secret, and name it in spec.auth.secretRef.name";
  const advice = `put the username and the password of a user who has the role root into ${where}`;
  return explainStop(
    `the old cluster refuses the operator (${firstLine(facts.observed.userProblem ?? denied)})`,
    advice,
  );
}

/** Undefined if this member leads already. */
export function moveLeaderTo(facts: Facts, to: string, id: string): Plan | undefined {
  const from = (facts.leader ?? facts.oldMembers.find((it) => it.probe?.leader === it.id))?.name;
  if (from === to) return undefined;
  if (from === undefined) return waitPlan(reason, "waiting for a leader", 500);
  const message = `moving the leadership from ${from} to ${to}`;
  return stepPlan({ kind: "moveLeader", from, to, id }, "MovingLeader", message);
}
