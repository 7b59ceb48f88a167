/**
 * Predicts what the same manifests and Secrets would give after a loss of the namespace, in the
 * same Kubernetes. Pure. See DESIGN.md.
 */
import {
  advise,
  annotationRestoredBy,
  type BootstrapRestore,
  backedUpCluster,
  editRemedy,
  explain,
  hasTarget,
  isImporting,
  isStandby,
  sideOf,
} from "../../../types/index.ts";
import {
  folderName,
  guardedFolders,
  locationFolder,
  readerSettings,
  scheduleFolders,
  usesSchedules,
} from "../../objects/index.ts";
import { pairRestore, pairScheduleOf } from "../intent/pair-storage.ts";
import { afterLossText, obstacleOf, refusedServiceType, waits } from "./obstacles.ts";
import { folderOf, hasAllOf, isBucket, type KnownState, knownStates } from "./states.ts";
import type { LossFacts, Prediction } from "./types.ts";
import { secondCluster, unusable } from "./usable.ts";

export function predictLoss(facts: LossFacts): Prediction {
  const prediction = obstacleOf(facts) ?? predictData(facts);
  return { ...prediction, problem: prediction.problem ?? refusedServiceType(facts) };
}

function predictData(facts: LossFacts): Prediction {
  const { cluster, schedules } = facts;
  const { pair, bootstrap } = cluster.spec;
  if (pair !== undefined) return ofPair(facts);
  if (bootstrap?.import !== undefined) return ofImport(facts);
  const restore = bootstrap?.restore;
  if (restore?.standby !== undefined)
    return waits("Standby", "its manifest makes it a standby, which serves only once it is promoted");
  const states = knownStates(facts);
  const folders = guardedFolders(cluster, schedules);
  const guarded = states.filter((state) => folders.some((it) => it.uri === state.folder));
  const ambiguous = secondCluster(facts, guarded);
  if (restore === undefined) {
    if (guarded.length === 0) return withoutState(facts, states, true);
    const prediction = waits("NoBootstrap", "its manifest has no bootstrap.restore");
    return { ...prediction, problem: ambiguous?.problem };
  }
  const prediction = ambiguous ?? ofRestore(facts, restore, states, guarded);
  return { ...prediction, problem: leftoverProblem(facts, restore, prediction) ?? prediction.problem };
}

const newestState = (folder: string): Prediction => ({
  outcome: "Newest",
  message: `the cluster would get the newest state in ${folder}`,
});

/** `guarded` are the states that the guard finds. The lookup finds those that the source selects. */
function ofRestore(
  facts: LossFacts,
  restore: BootstrapRestore,
  states: readonly KnownState[],
  guarded: readonly KnownState[],
): Prediction {
  const { cluster, schedules, sourceSchedule } = facts;
  const { source } = restore;
  const { location, scheduleRef, backupRef } = source;
  const referred = location ? undefined : schedules.find((it) => it.metadata.name === scheduleRef?.name);
  if (location === undefined && !usesSchedules(restore) && !referred && !sourceSchedule)
    return waits("LeftoverSource", `its ${backupRef ? "backupRef" : "scheduleRef"} would name nothing`);
  const named = locationFolder(cluster, schedules);
  const folder = named ?? scheduleFolders(cluster, schedules).find((it) => it.uri === guarded[0]?.folder);
  const selected = guarded.filter((it) => {
    if (referred === undefined) return usesSchedules(restore) || it.folder === named?.uri;
    return it.folder === folderOf(facts, referred) && (it.schedule ?? referred) === referred;
  });
  const [found] = selected;
  const [guardedNewest] = guarded;
  const isPinned = (location?.key ?? source.history) !== undefined || hasTarget(source);
  const start = found && (!isPinned || isPinnedTo(restore, found)) && isOfLineage(facts, restore, found) ? found : undefined;
  if (guardedNewest === undefined) {
    const isOwnName = location ? backedUpCluster(cluster, source) === sideOf(cluster) : !sourceSchedule;
    const isWatched = location === undefined || schedules.some((it) => folderOf(facts, it) === named?.uri);
    const isLost = location !== undefined && !isBucket(folderName(location, ""));
    // Nothing reports on such a source, so it is taken to have the data that the user has named.
    if (!isLost && (location?.key !== undefined || !isOwnName || (!isWatched && isRestored(facts))))
      return olderState("LeftoverSource", "the data that bootstrap.restore.source names, without the later writes");
    return withoutState(facts, states, restore.ifNoBackup === "StartEmpty" && !isPinned && !hasOnlyVolumes(facts, restore));
  }
  if (start === undefined || !hasAllOf(start, guardedNewest))
    return waits("LeftoverSource", "bootstrap.restore.source does not lead to the newest stored state");
  const { encryption } = referred ? readerSettings(restore, referred) : (folder ?? {});
  const refusal = unusable(facts, start, encryption?.identitySecretRef);
  if (refusal !== undefined) return refusal;
  const [newest = start] = states;
  return hasAllOf(start, newest)
    ? newestState(start.folder)
    : olderState("NewDestination", "an earlier state, because the newest is in a destination that no schedule has now");
}

const olderState = (reason: Prediction["reason"] & string, what: string): Prediction => ({
  outcome: "Older",
  reason,
  message: `the cluster would get ${what}`,
});

const isRestored = ({ cluster }: LossFacts): boolean => (cluster.status?.ancestors ?? []).length > 0;

/** Whether the source's `key` or `history` happens to name this state. */
function isPinnedTo({ source }: BootstrapRestore, state: KnownState): boolean {
  const { targetTime, targetRevision, targetIndex, history, location } = source;
  if ((targetTime ?? targetRevision ?? targetIndex) !== undefined) return false;
  return history === undefined ? location?.key === state.key : history === state.history;
}

function isOfLineage({ cluster }: LossFacts, { source }: BootstrapRestore, state: KnownState): boolean {
  const { lineage, ancestors = [] } = cluster.status ?? {};
  return [undefined, state.lineage, lineage, ...ancestors].includes(source.location?.lineage);
}

/** Volumes alone never justify an empty start. */
const hasOnlyVolumes = (facts: LossFacts, { source }: BootstrapRestore): boolean =>
  source.location === undefined && !facts.schedules.some((it) => isBucket(folderOf(facts, it)));

/** No folder that a new cluster reads is known to have a state. `states` are in other folders. */
function withoutState(facts: LossFacts, states: readonly KnownState[], startsEmpty: boolean): Prediction {
  const { schedules } = facts;
  const [reason, why] =
    schedules.length === 0
      ? (["NoSchedule", "it has no schedule"] as const)
      : !schedules.some((it) => isBucket(folderOf(facts, it)))
        ? (["OnlyVolumes", "its backups are on volumes, which are deleted with the namespace"] as const)
        : states.some((it) => it.schedule)
          ? (["NewDestination", "the new destination has no backup yet"] as const)
          : (["NothingStored", "its schedules have stored nothing yet"] as const);
  if (!startsEmpty) return waits(reason, why);
  return { outcome: "Empty", reason, message: `the cluster would start empty, because ${why}` };
}

/**
 * Reports a source that does not follow the schedules. That is decided from the manifests, so that
 * the problem does not come and go as the schedules take turns.
 */
function leftoverProblem(facts: LossFacts, restore: BootstrapRestore, prediction: Prediction): Prediction["problem"] {
  const { cluster, schedules } = facts;
  if (!schedules.some((it) => isBucket(folderOf(facts, it)))) return undefined;
  const fault = faultOfSource(facts, restore);
  if (fault === undefined && prediction.reason !== "LeftoverSource") return undefined;
  const isMadeByRestore = cluster.metadata.annotations?.[annotationRestoredBy] !== undefined;
  const clear = editRemedy({ "spec.bootstrap.restore.source": null });
  return explain(
    afterLossText("the cluster's bootstrap.restore.source could miss the newest stored state"),
    fault,
    "Without a source, a new cluster reads the storages of its schedules",
    isMadeByRestore && "A restore has made this cluster, so check that your files have a manifest of it",
    advise`To mend that without a restart, edit the EtcdCluster and its manifest: ${clear}`,
  );
}

function faultOfSource(facts: LossFacts, restore: BootstrapRestore): string | undefined {
  const { cluster, schedules } = facts;
  const { source } = restore;
  const { location, scheduleRef } = source;
  if (location?.key !== undefined) return "Its key names one file";
  if (source.history !== undefined || hasTarget(source)) return "It names one history or one point in time";
  if (usesSchedules(restore)) return undefined;
  const folder = locationFolder(cluster, schedules)?.uri;
  const read = schedules.filter((it) =>
    location ? folderOf(facts, it) === folder : it.metadata.name === scheduleRef?.name,
  );
  if (read.length === 0) return "It names no storage of the cluster's schedules";
  const active = schedules.filter((it) => !it.spec.suspend && isBucket(folderOf(facts, it)));
  // An archive is ahead of every backup.
  const isAhead = active.some((it) => read.includes(it) && it.spec.continuous);
  const other = active.find((it) => !read.includes(it) && (!isAhead || it.spec.continuous));
  return other && `It leaves out schedule ${other.metadata.name}`;
}

function ofImport({ cluster }: LossFacts): Prediction {
  const why = "its manifest imports an etcd, and does not read the backups";
  if (isImporting(cluster)) return waits("Import", why);
  const mend = editRemedy({ "spec.bootstrap.import": null, "spec.bootstrap.restore.ifNoBackup": "Wait" });
  return waits("Import", why, advise`To mend that without a restart, edit the EtcdCluster and its manifest: ${mend}`);
}

/** A side skips the guard, and reads only the pair's storage. */
function ofPair(facts: LossFacts): Prediction {
  const { cluster, schedules } = facts;
  const schedule = pairScheduleOf(cluster, schedules.filter((it) => it.spec.continuous));
  if ("summary" in schedule) return waits("NoSchedule", "the pair has no usable schedule");
  if (isStandby(cluster))
    return { outcome: "Newest", message: "the cluster would follow the other side again" };
  const folder = folderOf(facts, schedule);
  const state = knownStates(facts).find((it) => it.folder === folder);
  if (state === undefined) return withoutState(facts, [], cluster.spec.pair?.sides[0] === sideOf(cluster));
  const identity = pairRestore(cluster, schedule).encryption?.identitySecretRef;
  return unusable(facts, state, identity) ?? newestState(folder);
}
