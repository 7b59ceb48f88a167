/** Plans the phase Returning: a deleted EtcdCluster gives the old cluster back before it goes. */

import { isMixed } from "../../../types/index.ts";
import { labelServes } from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import { type Facts, isHealthy, isOldHealthy, staysDown, stepPlan } from "../facts.ts";
import type { Plan } from "../types.ts";
import { awaitAction, scaleAction, selectAction } from "./actions.ts";
import { awaitBriefly, awaitHealth, moveLeaderTo, oldInOrder, ordinalOf } from "./old-members.ts";
import { askedImport, hold, latchImport, reason } from "./phases.ts";

/** Needs no quorum. */
export function beginReturn(f: Facts): Plan | undefined {
  if (!isMixed(f.cluster)) return hold(false, "the cluster has no old member to return to");
  // A namespace takes the pods with it. An old cluster elsewhere may still get rid of them in time.
  if (f.observed.import?.isNamespaceEnding && f.observed.live === undefined) {
    return hold(false, "the namespace is being deleted, and no quorum answers");
  }
  if (f.status.import?.phase === "Returning") return undefined;
  const { joining, removing = joining } = f.status;
  const set = { joining: undefined, removing, replacing: undefined };
  return latchImport(f, { phase: "Returning" }, "returning to the old members", set);
}

/** Needs a live member list. Clean-up deletes the objects of each removed member. */
export function giveBack(f: Facts): Plan {
  const { isNamespaceEnding } = f.observed.import ?? {};
  // etcd adds no member while a voter is down.
  const isUseless = (m: ObservedMember): boolean =>
    isNamespaceEnding === true || (!isHealthy(m) && staysDown(f, m));
  const useless = f.learners[0] ?? f.voters.find(isUseless);
  if (useless !== undefined) return leave(f, useless);
  const done = hold(false, "all new members have left the old cluster");
  if (isNamespaceEnding) return done;
  const [m] = f.voters;
  if (m === undefined) return restoreServices(f) ?? done;
  return awaitOldMembers(f) ?? restoreServices(f) ?? leave(f, m);
}

/** The old members come back one at a time, before any voter leaves. */
function awaitOldMembers(f: Facts): Plan | undefined {
  const { sourceReplicas = 0 } = f.status.import ?? {};
  const wanted = Math.min(sourceReplicas, askedImport(f)?.endpoints.length ?? 0);
  const voters = f.old.filter((m) => !m.learner);
  const isNextDue = voters.length < wanted && f.old.every(isOldHealthy);
  const ordinals = f.old.map((m) => ordinalOf(f, m));
  const pods = Math.max(isNextDue ? voters.length : 0, ...ordinals) + 1;
  if ((f.observed.import?.replicas ?? pods) < pods) {
    return awaitAction(scaleAction(f, pods), "start the next old member again");
  }
  if (!isNextDue) return awaitHealth(f);
  const advice =
    "if its pod does not add itself, run etcdctl member add and start it with an empty data directory. To go on without it, remove its URL from spec.bootstrap.import.endpoints";
  return awaitBriefly(
    f,
    `waiting for old member ${voters.length + 1} of ${wanted} to join`,
    advice,
  );
}

function restoreServices(f: Facts): Plan | undefined {
  for (const { metadata, spec } of f.observed.import?.services ?? []) {
    const { name } = metadata;
    const selector = f.status.import?.selectors?.[name];
    if (selector === undefined || spec?.selector?.[labelServes] === undefined) continue;
    return awaitAction(selectAction(f, name, selector), `point Service ${name} at the old members`);
  }
  return undefined;
}

function leave(f: Facts, m: ObservedMember): Plan {
  const heir = oldInOrder(f).find(isOldHealthy);
  const move = f.leader && heir && moveLeaderTo(f, heir.name, heir.id);
  if (move !== undefined) return move;
  const step =
    f.status.removing === m.name
      ? ({ kind: "memberRemove", member: m.name, id: m.peer?.id ?? "" } as const)
      : ({ kind: "latch", set: { removing: m.name } } as const);
  return stepPlan(step, reason, `removing ${m.name} from the old cluster`);
}
