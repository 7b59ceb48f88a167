/**
 * Finds the backup of an EtcdRestore, or decides how long to wait for it. Pure.
 *
 * To latch the source is to write it to status.source, so that later reconciles restore the same
 * backup. The operator cannot read a storage, so a lookup Job searches it.
 */

import {
  type BackupSearch,
  buildLookUpJob,
  lookUpMsMax,
  sizeRefusal,
} from "../../cluster/objects/index.ts";
import type { Resolution } from "../../cluster/observe/index.ts";
import { lookUp } from "../../cluster/plan/index.ts";
import {
  advise,
  backedUpCluster,
  type EtcdCluster,
  explainStop,
  isExpectedSource,
  type Message,
  manualRemedy,
  prefixed,
  type ResolvedSource,
  sideOf,
  withLines,
} from "../../types/index.ts";
import { buildCluster } from "../objects.ts";
import type { ObservedRestore } from "../observe.ts";
import { inPhase } from "./status.ts";
import {
  awaitPreFlight,
  end,
  type RestorePlan,
  soonMs,
  tryAgain,
  uidOf,
  unchanged,
} from "./types.ts";

/** A source that was applied together with the request shows up within this time. */
const sourceMsMax = 30_000;

const msSince = (time: string | undefined, now: string): number =>
  Date.parse(now) - Date.parse(time ?? now);

/**
 * Latches the source, or waits for it. A restore in place waits without a limit only for an
 * EtcdBackup that exists and has not ended. A missing source fails it after `sourceMsMax`.
 * Otherwise a backup that appears days later would roll the data back when nobody expects it.
 */
export function findSource(observed: ObservedRestore): RestorePlan {
  const { restore, resolution, lookUpCluster, now } = observed;
  const rejection = rejectOtherCluster(observed);
  if (rejection !== undefined) return rejection;
  if (resolution?.kind === "found") return latchSource(observed, resolution);
  if (resolution?.kind === "search" && lookUpCluster !== undefined) {
    return searchStorage(observed, resolution.search, lookUpCluster);
  }
  if (resolution === undefined || resolution.kind === "search" || resolution.kind === "follow") {
    return awaitPreFlight(observed, "looking for the backup");
  }
  const what = prefixed(`${resolution.reason}: `, resolution.message);
  if (resolution.kind === "unfit") return end(observed, "Failed", what, tryAgain);
  const mayWait =
    restore.spec.mode === "NewCluster" ||
    resolution.reason === "BackupNotReady" ||
    msSince(restore.metadata.creationTimestamp, now) < sourceMsMax;
  if (mayWait) return awaitPreFlight(observed, what);
  return end(observed, "Failed", what, tryAgain);
}

/** `key` is that of the backup, once it is found. A location shows its cluster before that. */
function rejectOtherCluster(observed: ObservedRestore, key?: string): RestorePlan | undefined {
  const { restore, cluster } = observed;
  const { mode, source, sourceCluster } = restore.spec;
  if (mode !== "InPlace" || cluster === undefined) return undefined;
  const backedUp = backedUpCluster(cluster, source, key);
  if (isExpectedSource(cluster, backedUp, sourceCluster)) return undefined;
  const { name } = cluster.metadata;
  const replace = manualRemedy(
    `create a new EtcdRestore with spec.sourceCluster: ${backedUp}`,
    `the present data of ${name}`,
  );
  return end(
    observed,
    "Rejected",
    `the source is a backup of ${backedUp}, and not of ${sourceCluster ?? sideOf(cluster)}`,
    unchanged,
    advise`If that is a mistake, create a new EtcdRestore with another source`,
    advise`To give ${name} the data of ${backedUp}, ${replace}`,
  );
}

function latchSource(
  observed: ObservedRestore,
  { source, takenAt, warning }: Extract<Resolution, { kind: "found" }>,
): RestorePlan {
  const { restore, cluster, lookUpJob, now } = observed;
  const isNew = restore.spec.mode === "NewCluster";
  const rejection = rejectOtherCluster(observed, source.location.key);
  if (rejection !== undefined) return rejection;
  const isLater = takenAt && msSince(restore.metadata.creationTimestamp, takenAt) > sourceMsMax;
  if (!isNew && lookUpJob !== undefined && isLater) {
    return end(
      observed,
      "Failed",
      "the backup was taken after this request, so it may have the data that was to be replaced",
      `${source.uri} was taken at ${takenAt}`,
      unchanged,
      advise`To go on, create a new EtcdRestore, and name an older backup by its key if you need that`,
    );
  }
  const refusal = refusedSize(observed, source);
  if (refusal !== undefined) return end(observed, "Failed", refusal, tryAgain);
  const more = isNew ? { source } : { source, ...uidOf(cluster) };
  const status = inPhase(restore, "PreFlight", `found ${sourceText(source)}`, now, more);
  if (warning === undefined) return { status, requeueMs: 0 };
  const phases = (status.phases ?? []).map((entry) =>
    entry.phase === "PreFlight" ? { ...entry, message: warning } : entry,
  );
  return { status: { ...status, phases }, requeueMs: 0 };
}

/**
 * Why the backup does not fit, if that fails the request. For a new cluster it does so only if a
 * larger volume is all that is needed. If the cluster needs more, such as a larger quota, it is
 * created and waits without a volume. The plugin has no flag for a quota, so its user needs that
 * EtcdCluster to set one.
 */
function refusedSize(
  { restore, cluster }: ObservedRestore,
  { sizes }: ResolvedSource,
): Message | undefined {
  if (restore.spec.mode === "InPlace") return cluster && sizeRefusal(cluster, sizes)?.message;
  // Nothing has validated spec.clusterSpec yet.
  if (typeof restore.spec.clusterSpec?.storage?.size !== "string") return undefined;
  const { cause = "", size } = sizeRefusal(buildCluster(restore), sizes) ?? {};
  return (
    size &&
    explainStop(
      cause,
      `set spec.storage.size to ${size} in the new cluster's spec (spec.clusterSpec, or --size=${size})`,
    )
  );
}

function sourceText({ uri, revision, point }: ResolvedSource): string {
  if (point === undefined) return revision === undefined ? uri : `${uri} (revision ${revision})`;
  const { history, targetRevision, targetIndex, targetTime = point.time } = point;
  const byTime = targetTime ?? `entry ${targetIndex}`;
  const end = targetRevision === undefined ? byTime : `revision ${targetRevision}`;
  return `${uri} and the log of history ${history} up to ${end}`;
}

/**
 * The Job's deadline is later than the operator's own limit. At the deadline Kubernetes deletes the
 * pod, and with it the cause that the operator wants to report.
 */
const deadlineSeconds = lookUpMsMax / 1000 + 60;

function searchStorage(
  observed: ObservedRestore,
  search: BackupSearch,
  { cluster, defaultImage }: { readonly cluster: EtcdCluster; readonly defaultImage: string },
): RestorePlan {
  const { restore, lookUpJob, now } = observed;
  const isInPlace = restore.spec.mode === "InPlace";
  const deadline = isInPlace ? deadlineSeconds : undefined;
  const job = buildLookUpJob(restore, cluster, search, defaultImage, deadline);
  const result = lookUp(search, job, lookUpJob);
  if (result.kind === "found") return latchSource(observed, result);
  const { kind, message, next } = result;
  const fail = (why: Message): RestorePlan => end(observed, "Failed", why, tryAgain);
  // With a schedule, an early failure may pass. The schedule may have been applied with the
  // request, and be about to finish its first backup. Or its archive may not yet have reached a
  // very recent time to restore.
  const isEarly =
    restore.spec.source.scheduleRef !== undefined &&
    msSince(restore.metadata.creationTimestamp, now) < sourceMsMax;
  if (isInPlace && !isEarly && (kind === "failed" || kind === "empty")) return fail(message);
  if (isInPlace && msSince(restore.status?.startTime, now) >= lookUpMsMax) {
    return fail(
      withLines(`no backup was found within ${lookUpMsMax / 60_000} minutes`, withLines(message)),
    );
  }
  return {
    ...awaitPreFlight(observed, message),
    ...(next === "create" ? { make: job } : {}),
    ...(next === "delete" ? { deletesLookUpJob: true } : {}),
    ...(kind === "running" || isInPlace ? { requeueMs: soonMs } : {}),
  };
}
