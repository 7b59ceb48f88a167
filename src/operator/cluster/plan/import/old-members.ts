/** The order, health and leadership of the members while old and new ones share a cluster. */

import { hostOf } from "../../../etcd/index.ts";
import { importFinalizer } from "../../../types/index.ts";
import type { OldMember } from "../../observe/types.ts";
import { type Facts, isHealthy, isOldHealthy, msSince, stepPlan, waitPlan } from "../facts.ts";
import type { Plan } from "../types.ts";
import { scaleAction } from "./actions.ts";
import { askedImport, blocked, reason } from "./phases.ts";

/** The ordinal of the member's pod in the old StatefulSet, or -1 if it is none of its pods. */
export function ordinalOf(
  f: Facts,
  { name, peerUrl }: Pick<OldMember, "name" | "peerUrl">,
): number {
  const found = [hostOf(peerUrl).split(".")[0] ?? "", name]
    .map((pod) => /^(.+)-(\d+)$/.exec(pod))
    .find((match) => match && match[1] === askedImport(f)?.statefulSet);
  return Number(found?.[2] ?? -1);
}

/** The member that stays longest comes first. */
export const oldInOrder = (f: Facts): OldMember[] =>
  f.old.toSorted((a, b) => ordinalOf(f, a) - ordinalOf(f, b) || a.name.localeCompare(b.name));

export const namesOf = (members: readonly { readonly name: string }[]): string =>
  members.map((m) => m.name).join(", ");

/** Longer than the restart of a member, and than an election. */
const patienceMs = 60_000;

/** A wait that becomes a problem if it lasts. */
export function awaitBriefly(f: Facts, message: string, advice: string): Plan {
  const wait = waitPlan(reason, message, 1_000);
  const isSame = f.status.conditions?.some(
    (c) => c.type === "Progressing" && c.message === message,
  );
  if (!isSame || msSince(f, f.status.waitingSince) < patienceMs) return wait;
  return { ...wait, problem: { reason: "ImportBlocked", message: `${message}: ${advice}` } };
}

/** Between two restarts all old members are healthy, so their health does not show a rollout. */
export function awaitRollout(f: Facts): Plan | undefined {
  if (!f.observed.import?.isRolling) return undefined;
  const name = askedImport(f)?.statefulSet;
  const advice = `watch it with kubectl -n ${f.cluster.metadata.namespace} rollout status statefulset ${name}, and look at the pod that is not ready`;
  return awaitBriefly(f, `waiting for the rollout of StatefulSet ${name} to end`, advice);
}

/** Why endpoints gave no answer, as a suffix for a message. */
export function endpointErrors(f: Facts): string {
  const errors = [...(f.observed.import?.old?.errors ?? [])].map((pair) => pair.join(": ")).sort();
  return errors.length === 0 ? "" : ` (${errors.join("; ").slice(0, 600)})`;
}

/** A status.import.action would not do: it could undo an ordinary step during an election. */
function scaledTooFar(f: Facts): Plan | undefined {
  const { replicas } = f.observed.import ?? {};
  const count = f.old.length || (f.status.import?.oldMembers?.length ?? 0);
  const allowed = f.status.import?.phase === "TakingOver" ? Math.max(1, count - 1) : count;
  if (replicas === undefined || replicas >= allowed) return undefined;
  const { command } = scaleAction(f, count);
  return blocked(
    `scale the old StatefulSet back up, since ${count} of its pods are still members: ${command}`,
  );
}

/** Undefined if every voter of both sides is healthy. */
export function awaitHealth(f: Facts): Plan | undefined {
  const old = f.old.filter((m) => !isOldHealthy(m));
  const down = [...old, ...f.voters.filter((m) => !isHealthy(m))];
  if (down.length === 0) return undefined;
  const price = f.old.length === 1 ? ", which ends the way back" : "";
  const advice =
    old[0] === undefined
      ? "look at its pod and its log"
      : `start it, and check that spec.bootstrap.import.endpoints has its URL${endpointErrors(f)}. If it is gone for good, run etcdctl member remove ${old[0].id}${price}`;
  return (
    scaledTooFar(f) ?? awaitBriefly(f, `waiting for ${namesOf(down)} to become healthy`, advice)
  );
}

/** No recovery is offered, because the operator can neither stop nor inspect the old members. */
export function awaitQuorum(f: Facts): Plan | undefined {
  if (f.observed.live !== undefined) return undefined;
  const denied = f.observed.import?.old?.denied;
  if (denied !== undefined) return blocked(loginAdvice(f, denied));
  const release = f.cluster.metadata.deletionTimestamp
    ? `. If the old cluster no longer exists, remove the finalizer ${importFinalizer}`
    : "";
  const advice = `start the members that are down${endpointErrors(f)}${release}`;
  const scaled = f.cluster.metadata.deletionTimestamp ? undefined : scaledTooFar(f);
  return scaled ?? awaitBriefly(f, "waiting for a quorum of the old and new members", advice);
}

export function loginAdvice(f: Facts, denied: string): string {
  const secret = f.cluster.spec.auth?.secretRef?.name;
  const where = secret ? `Secret ${secret}` : "a Secret, and name it in spec.auth.secretRef.name";
  const advice = `put the username and the password of a user who has the role root into ${where}`;
  return `${advice}: the old cluster refuses the operator (${f.observed.userProblem ?? denied})`;
}

/** Undefined if this member leads already. */
export function moveLeaderTo(f: Facts, to: string, id: string): Plan | undefined {
  const from = (f.leader ?? f.old.find((m) => m.probe?.leader === m.id))?.name;
  if (from === to) return undefined;
  if (from === undefined) return waitPlan(reason, "waiting for a leader", 500);
  const message = `moving the leadership from ${from} to ${to}`;
  return stepPlan({ kind: "moveLeader", from, to, id }, "MovingLeader", message);
}
