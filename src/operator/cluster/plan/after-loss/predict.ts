/**
 * Predicts what the same manifests and Secrets would give after a loss of the namespace, in the
 * same Kubernetes. Pure. See DESIGN.md.
 */
import { type BootstrapRestore, isHandedOver, isStandby } from "../../../types/index.ts";
import { guardedFolders } from "../../objects/index.ts";
import { pairRestore, pairScheduleOf } from "../intent/pair-storage.ts";
import { leftoverImport, leftoverSource, leftoverStandby } from "./leftovers.ts";
import { obstacleOf, refusedServiceType } from "./obstacles.ts";
import { newestIn, older, waits } from "./outcomes.ts";
import {
  hasUnreportedFolder,
  identityFor,
  isPinned,
  namesNothing,
  namesUnknownData,
  reads,
  takenStates,
} from "./source.ts";
import { folderOf, hasAllOf, hasBucket, type KnownState, knownStates } from "./states.ts";
import type { LossFacts, Prediction } from "./types.ts";
import { secondCluster, unusable } from "./usable.ts";

export function predictLoss(facts: LossFacts): Prediction {
  const prediction = obstacleOf(facts) ?? predictData(facts);
  return { ...prediction, problem: prediction.problem ?? refusedServiceType(facts) };
}

function predictData(facts: LossFacts): Prediction {
  const { cluster, schedules } = facts;
  const { pair, bootstrap } = cluster.spec;
  const restore = bootstrap?.restore;
  if (pair !== undefined) return ofPair(facts);
  if (bootstrap?.import !== undefined) return leftoverImport(facts);
  if (restore?.standby !== undefined) return leftoverStandby(facts);
  const folders = guardedFolders(cluster, schedules);
  const readable = knownStates(facts).filter(({ folder }) =>
    folders.some((it) => it.uri === folder),
  );
  const ambiguous = secondCluster(facts, readable);
  if (restore === undefined) {
    if (readable.length === 0) return withoutState(facts, true);
    const prediction = waits(
      "NoBootstrap",
      "its manifest has no bootstrap.restore, and would start empty if its schedule came later",
    );
    return { ...prediction, problem: ambiguous?.problem };
  }
  const prediction = ambiguous ?? ofRestore(facts, restore, readable);
  const isMissing = prediction.reason === "LeftoverSource";
  return {
    ...prediction,
    problem: leftoverSource(facts, restore, isMissing) ?? prediction.problem,
  };
}

/** `readable` are the states in the folders of the source and of the schedules, newest first. */
function ofRestore(
  facts: LossFacts,
  restore: BootstrapRestore,
  readable: readonly KnownState[],
): Prediction {
  if (namesNothing(facts, restore))
    return waits(
      "LeftoverSource",
      "bootstrap.restore.source names a resource that would not exist",
    );
  const taken = takenStates(facts, restore, readable);
  // The guard objects only to the loss of a state in a schedule's folder.
  const guarded = readable.find(({ folder }) =>
    facts.schedules.some((it) => folderOf(facts, it) === folder),
  );
  const [first] = taken;
  // A key or a target in a former destination may name a state that the guard's folders lack.
  const best = first ?? readable.find((it) => reads(facts, restore, it.folder, it.schedule));
  const isAhead = best && guarded && readable.indexOf(best) < readable.indexOf(guarded);
  const isBehind = guarded !== undefined && !isAhead && !(first && hasAllOf(first, guarded));
  if (isBehind)
    return waits("LeftoverSource", "bootstrap.restore.source misses the newest stored state");
  const named = older(
    "LeftoverSource",
    "at best the data that bootstrap.restore.source names, without the later writes",
  );
  if (first === undefined) {
    if (readable.length > 0 || namesUnknownData(facts, restore)) return named;
    // Volumes alone never justify an empty start.
    const canProveEmpty = restore.source.location !== undefined || hasBucket(facts);
    const startsEmpty = restore.ifNoBackup === "StartEmpty" && !isPinned(restore) && canProveEmpty;
    const prediction = withoutState(facts, startsEmpty);
    // What a removed schedule has stored there was known only to its status.
    const unless = ", unless an earlier schedule has left a backup in its source's location";
    return hasUnreportedFolder(facts, restore)
      ? { ...prediction, message: prediction.message + unless }
      : prediction;
  }
  // Of several copies of one state, a restore takes one that it can use.
  const refusalOf = (state: KnownState) =>
    unusable(facts, state, identityFor(facts, restore, state));
  const start = taken.find((it) => hasAllOf(it, first) && refusalOf(it) === undefined) ?? first;
  // A schedule that is gone may have stored later states in that folder.
  if (isPinned(restore) && start.schedule === undefined) return refusalOf(start) ?? named;
  const [newest = start] = knownStates(facts);
  const isNewest = hasAllOf(start, newest) || hasAllOf(first, newest);
  const earlier = older(
    "NewDestination",
    "an earlier state, because the newest is in a schedule's former destination",
  );
  return refusalOf(start) ?? (isNewest ? newestIn(start.folder) : earlier);
}

/** No folder that a new cluster reads is known to have a state. */
function withoutState(facts: LossFacts, startsEmpty: boolean): Prediction {
  const [reason, why] = whyNoState(facts);
  if (!startsEmpty) return waits(reason, why);
  return { outcome: "Empty", reason, message: `the cluster would start empty, because ${why}` };
}

function whyNoState(facts: LossFacts): [NonNullable<Prediction["reason"]>, string] {
  if (facts.schedules.length === 0) return ["NoSchedule", "it has no schedule"];
  if (!hasBucket(facts))
    return ["OnlyVolumes", "its backups are on volumes, which are deleted with the namespace"];
  return facts.schedules.some((it) => it.status?.stored)
    ? ["NewDestination", "the new destination has no backup yet"]
    : ["NothingStored", "its schedules have stored nothing yet"];
}

/** A side skips the guard, and reads only the pair's storage. */
function ofPair(facts: LossFacts): Prediction {
  const { cluster, schedules } = facts;
  const schedule = pairScheduleOf(
    cluster,
    schedules.filter((it) => it.spec.continuous),
  );
  if ("summary" in schedule) return waits("NoSchedule", "the pair has no usable schedule");
  if (isStandby(cluster) || isHandedOver(cluster))
    return { outcome: "Newest", message: "the cluster would follow the other side as its standby" };
  const folder = folderOf(facts, schedule);
  const state = knownStates(facts).find((it) => it.folder === folder);
  if (state === undefined) return withoutState(facts, cluster.status?.pair?.start === "New");
  const identity = pairRestore(cluster, schedule).encryption?.identitySecretRef;
  return unusable(facts, state, identity) ?? newestIn(folder);
}
