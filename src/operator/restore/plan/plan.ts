/**
 * Computes an EtcdRestore's next status and at most one object to create or delete. Pure. The
 * cluster's controller does the restore itself. See src/operator/restore/DESIGN.md#phases.
 *
 * The cluster's status.transition has the progress of its restore. In phase Switching the old
 * members stop, and in Growing clients use the restored data while further members join. Each
 * restore gives the cluster a new token.
 */

import { isDeepStrictEqual } from "node:util";
import { inheritedUse, storageUri } from "../../cluster/objects/index.ts";
import { requestOf } from "../../cluster/observe/index.ts";
import { copiedStatus } from "../../record.ts";
import {
  advise,
  annotationStartConsent,
  cancelledMessage,
  commandRemedy,
  conditionOf,
  type EtcdCluster,
  type EtcdRestoreStatus,
  explain,
  explainStop,
  hasNote,
  isFromPlugin,
  type Message,
  namesState,
  prefixed,
  restoredBy,
  sideOf,
  type Transition,
  targetOf,
  withLines,
} from "../../types/index.ts";
import { buildCluster } from "../objects.ts";
import type { ObservedRestore } from "../observe.ts";
import { awaitRetention, conflictMessage, preFlight } from "./pre-flight.ts";
import { safetyBackup, unfinishedSafety } from "./safety-backup.ts";
import { inPhase, isOver, lookUpWarning, statusFromTransition, withOutcome } from "./status.ts";
import { end, type RestorePlan, soonMs, uidOf, unchanged, withClusterProblem } from "./types.ts";

export function planRestore(observed: ObservedRestore): RestorePlan {
  const plan = decide(observed);
  const isLookUpOver = plan.status.source !== undefined || isOver(plan.status);
  return isLookUpOver && observed.lookUpJob ? { ...plan, deletesLookUpJob: true } : plan;
}

function decide(observed: ObservedRestore): RestorePlan {
  const { restore } = observed;
  if (isOver(restore.status)) return { status: restore.status ?? {} };
  const ended = endIfRecreated(observed) ?? endIfCancelled(observed);
  if (ended !== undefined) return ended;
  if (restore.status?.source === undefined) return preFlight(observed);
  const wait = awaitRetention(observed);
  if (wait !== undefined) return wait;
  return restore.spec.mode === "NewCluster" ? newCluster(observed) : inPlace(observed);
}

/**
 * Ends an EtcdRestore that is a copy of an earlier one, as after a namespace restore. A copy never
 * runs. It shows the original's outcome, or is rejected if there is none.
 */
function endIfRecreated(observed: ObservedRestore): RestorePlan | undefined {
  const { restore, now } = observed;
  const original: EtcdRestoreStatus | undefined = copiedStatus(restore);
  if (original === undefined || restore.status?.phase !== undefined) return undefined;
  const { phase } = original;
  if (phase && isOver(original))
    return { status: withOutcome(restore, { ...original, phase }, now) };
  return end(
    observed,
    "Rejected",
    "this is a copy of an EtcdRestore that had not ended or had another spec, and it changes nothing",
    advise`If the cluster's data shows that the restore is still needed, create an EtcdRestore with another name`,
  );
}

/** Once the cluster has taken the request, only its controller can stop it. */
function endIfCancelled(observed: ObservedRestore): RestorePlan | undefined {
  const { restore, cluster } = observed;
  const isTaken =
    restore.status?.newClusterToken !== undefined ||
    cluster?.status?.transition?.request === requestOf(restore);
  if (restore.spec.cancel !== true || isTaken) return undefined;
  const remove = unfinishedSafety(observed);
  return { ...end(observed, "Failed", cancelledMessage), ...(remove ? { remove } : {}) };
}

/** Creates the cluster with the resolved source, then reports its bootstrap restore. */
function newCluster(observed: ObservedRestore): RestorePlan {
  const { restore, cluster, now } = observed;
  const { name } = restore.spec.clusterRef;
  const { targetUID, source } = restore.status ?? {};
  if (cluster === undefined || (targetUID !== undefined && cluster.metadata.uid !== targetUID)) {
    if (targetUID !== undefined) {
      return end(
        observed,
        "Failed",
        `EtcdCluster ${name} was deleted before its restore was over`,
        "The backup is untouched",
      );
    }
    const status = inPhase(
      restore,
      "Restoring",
      `creating EtcdCluster ${name} from ${source?.uri}`,
      now,
    );
    return { status, make: buildCluster(restore), requeueMs: soonMs };
  }
  if (restoredBy(cluster) !== requestOf(restore)) {
    const what = `another EtcdCluster ${name} was created meanwhile and stays as it is`;
    return end(
      observed,
      "Rejected",
      explainStop(what, "create an EtcdRestore with another name in spec.clusterRef"),
    );
  }
  // The consent is given once, before the UID is latched, because a corrected source may remove it.
  const { uid, annotations } = cluster.metadata;
  const hasChosen = isFromPlugin(restore) && namesState(restore.spec.source);
  if (hasChosen && targetUID === undefined && annotations?.[annotationStartConsent] !== uid)
    return { status: restore.status ?? {}, consentFor: cluster, requeueMs: soonMs };
  const transition = cluster.status?.transition;
  const { newClusterToken: token, phase } = restore.status ?? {};
  if (phase === "Growing" && token !== undefined && transition?.token !== token)
    return endOverwritten(observed, cluster, token);
  if (transition === undefined) {
    const message = withClusterProblem(`EtcdCluster ${name} is starting`, cluster);
    return {
      status: inPhase(restore, "Restoring", message, now, uidOf(cluster)),
      requeueMs: soonMs,
    };
  }
  return mirrorTransition(observed, cluster, transition);
}

/** Takes the safety backup, hands the request to the cluster, then reports its progress. */
function inPlace(observed: ObservedRestore): RestorePlan {
  const { restore, cluster, now } = observed;
  const { targetUID, newClusterToken, phase } = restore.status ?? {};
  const { name } = restore.spec.clusterRef;
  if (cluster === undefined || cluster.metadata.uid !== targetUID) {
    const what = cluster === undefined ? "was deleted" : "was deleted and created again";
    const safe = "Its retention policy applied to its old volumes. The backup is untouched.";
    return end(observed, "Failed", `EtcdCluster ${name} ${what} before the restore was over`, safe);
  }
  const transition = cluster.status?.transition;
  if (transition?.request === requestOf(restore))
    return mirrorTransition(observed, cluster, transition);
  if (newClusterToken !== undefined) return endOverwritten(observed, cluster, newClusterToken);
  const other = conflictMessage(observed, cluster);
  if (other !== undefined) return end(observed, "Rejected", other);
  if (inheritedUse(cluster, restore) !== undefined) {
    return end(
      observed,
      "Rejected",
      "another restore has meanwhile brought data that has had an EtcdRestore of this name",
      unchanged,
      advise`If the restore is still needed, give the request another name`,
    );
  }
  if (phase === "Restoring") {
    const message = withClusterProblem("asked the cluster to restore", cluster);
    return { status: inPhase(restore, "Restoring", message, now), requeueMs: soonMs };
  }
  return safetyBackup(observed, cluster);
}

/** Copies the phase and the progress from the cluster. */
function mirrorTransition(
  observed: ObservedRestore,
  cluster: EtcdCluster,
  transition: Transition,
): RestorePlan {
  const done = isOver(transition);
  const warning = lookUpWarning(observed.restore.status);
  const progressMessage = done
    ? (transition.message ?? "")
    : activityText(observed, cluster, transition);
  // The last message of a completed transition repeats its notes.
  const hasWarning = transition.phase === "Completed" && hasNote(transition, warning ?? "");
  const { message } = explain(progressMessage, !hasWarning && warning);
  const progress = done ? undefined : cluster.status?.progress;
  const more = {
    newClusterToken: transition.token,
    ...uidOf(cluster),
    ...(progress ? { progress } : {}),
    ...(transition.reached && { reached: transition.reached }),
    ...editedSource(observed, transition),
  };
  const status = statusFromTransition(observed.restore, transition, message, observed.now, more);
  return done ? { status } : { status, requeueMs: soonMs };
}

/**
 * The new status.source if the user has corrected the source in a new cluster's spec. That is
 * possible until the first member has its data.
 */
function editedSource(
  { restore }: ObservedRestore,
  transition: Transition,
): Pick<EtcdRestoreStatus, "source"> {
  const { location: { key, ...storage } = {}, history } = transition.restore?.source ?? {};
  if (key === undefined || restore.spec.mode !== "NewCluster") return {};
  const uri = storageUri(storage, key);
  const target = targetOf(transition.restore?.source);
  const old = restore.status?.source;
  if (uri === old?.uri && isDeepStrictEqual(target, targetOf(old.point))) return {};
  const point = history === undefined ? {} : { point: { ...target, history } };
  return { source: { location: { ...storage, key }, uri, ...point } };
}

/** What the cluster's controller is doing, and what clients get meanwhile. */
function activityText(
  { restore }: ObservedRestore,
  cluster: EtcdCluster,
  transition: Transition,
): Message {
  const progressing = conditionOf(cluster, "Progressing");
  const work = (progressing?.status === "True" ? progressing.message : transition.message) ?? "";
  const served = transition.phase === "Growing" ? "clients can use the restored data; " : "";
  const isLate =
    restore.spec.cancel === true &&
    (transition.phase === "Switching" || transition.phase === "Growing");
  const late = isLate && "spec.cancel came after the switch and has no effect";
  return withClusterProblem(withLines(prefixed(served, work), late), cluster, transition);
}

/** A later transition has overwritten this one. The cluster's token shows whether it succeeded. */
function endOverwritten(
  observed: ObservedRestore,
  cluster: EtcdCluster,
  token: string,
): RestorePlan {
  const { clusterToken } = cluster.status ?? {};
  if (clusterToken === token) {
    const message = "the cluster serves the restored data; a later restore or recovery has begun";
    return { status: inPhase(observed.restore, "Completed", message, observed.now) };
  }
  return end(
    observed,
    "Failed",
    "another restore or recovery of this cluster followed",
    advise`To see its outcome, ${commandRemedy(sideOf(cluster), ["status"])}`,
  );
}
