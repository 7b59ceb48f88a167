/**
 * Plans spec.bootstrap.restore. It has the phases of an in-place restore, except Switching, and
 * uses the cluster's own token and seed.
 */

import type { Transition } from "../../../types/index.ts";
import { bootstrapRequest, revisionBump, storageUri } from "../../objects/index.ts";
import { type Facts, stepPlan, stopPlan, waitPlan } from "../facts.ts";
import type { Plan } from "../types.ts";
import {
  beginTransition,
  expectationOf,
  inherited,
  isUnderWay,
  latchPhase,
  seedProblem,
  withNote,
} from "./phases.ts";
import { awaitSeedAccess, returnedUsers } from "./seed-access.ts";

/** The bootstrap restore, until the cluster has formed. */
export function bootstrapTransition(f: Facts): Transition | undefined {
  const t = f.status.transition;
  if (t === undefined || !isUnderWay(t) || t.token !== f.status.clusterToken) return undefined;
  return f.status.clusterID === undefined ? t : undefined;
}

/** Latches the backup to restore. Follows changes of the spec until the seed's volume is filled. */
export function bootstrapSource(f: Facts): Plan | undefined {
  const t = bootstrapTransition(f);
  const other = f.status.transition;
  if (other !== undefined && isUnderWay(other) && other.token !== f.status.clusterToken) {
    return waitPlan("Restoring", `${other.request} is under way`);
  }
  const seed = f.members.find((m) => m.name === f.status.seed);
  if (seed?.volume?.joinOrder !== undefined) return undefined;
  const restore = f.cluster.spec.bootstrap?.restore;
  if (restore === undefined) {
    if (t === undefined) return undefined;
    const step = { kind: "latch", set: { transition: undefined } } as const;
    return stepPlan(
      step,
      "Bootstrapping",
      "spec.bootstrap.restore was removed: the cluster starts empty",
    );
  }
  const request = bootstrapRequest(restore);
  if (t?.request === request) return undefined;
  const found = f.observed.bootstrapSource;
  if (found === undefined) return waitPlan("Restoring", "looking for the backup");
  if (found.kind !== "found") {
    const safe = "Nothing was restored; spec.bootstrap.restore may be changed.";
    return stopPlan("RestoreSourceMissing", `${found.reason}: ${found.message}. ${safe}`);
  }
  const { location, revision, encryption } = found.source;
  const expected = revision === undefined ? {} : { revision: revision + revisionBump(restore) };
  const resolved = { ...(encryption && { encryption }), ...restore, source: { location } };
  const identity = { token: f.status.clusterToken ?? "", seed: f.status.seed ?? "" };
  return beginTransition(f, { kind: "Restore", request, restore: resolved, expected }, identity);
}

/** Enters Validating once the seed has its data. Later changes of the source are ignored. */
export function bootstrapFilled(f: Facts): Plan | undefined {
  const t = bootstrapTransition(f);
  const seed = f.members.find((m) => m.name === t?.seed);
  if (t?.phase !== "Restoring" || seed?.volume?.joinOrder === undefined) return undefined;
  const location = t.restore?.source.location;
  const uri = location === undefined ? "its backup" : storageUri(location, location.key);
  const message = `${t.seed} holds ${uri}: starting and validating it`;
  return latchPhase(f, t, "Validating", message, expectationOf(t, seed.job?.report));
}

/** Enters Growing once the seed answers and matches the backup. */
export function bootstrapValidated(f: Facts): Plan | undefined {
  const t = bootstrapTransition(f);
  const { live } = f.observed;
  if (t === undefined || live === undefined) return undefined;
  const problem = seedProblem(t, f.observed);
  if (problem !== undefined) {
    const what = `${t.seed} does not match the restored backup: ${problem}. The backup is untouched`;
    return stopPlan("RestoreInvalid", `delete this EtcdCluster and create it again: ${what}.`);
  }
  const wait = awaitSeedAccess(f, t);
  if (wait !== undefined) return wait;
  const message = `cluster ${live.clusterId} runs with the restored data: adding the other members`;
  const { clusterId: clusterID } = live;
  return latchPhase(
    f,
    withNote(t, returnedUsers(f, t)),
    "Growing",
    message,
    { clusterID },
    { clusterID, ...inherited(f, t) },
  );
}
