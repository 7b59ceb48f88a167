/**
 * Plans the extra backups of a schedule: those that it takes out of turn. Pure. See
 * ../DESIGN.md#extra-backups.
 *
 * status.extra remembers the cluster and the destination as they were last seen. A change makes a
 * backup due. The status names that backup before it is created, so a new operator carries on.
 */
import { digestOf } from "../../cluster/objects/index.ts";
import { timeText } from "../../runtime/index.ts";
import {
  areUsersPending,
  type DueBackup,
  type EtcdBackup,
  type EtcdBackupSchedule,
  type EtcdCluster,
  type ExtraStatus,
  isHibernatedOrWaking,
  restoreObstacle,
} from "../../types/index.ts";
import { buildExtraBackup, isSuspended } from "../objects/cron-job.ts";
import { whyNoBackupYet } from "../objects/jobs.ts";
import { destinationDigest, isExtraBackup } from "../objects/names.ts";
import type { ObservedSchedule } from "../observe/observe.ts";
import { isEnded } from "./backup.ts";
import { pauseMs } from "./failure.ts";
import { backupState, byStart, startOf } from "./schedule-status.ts";
import type { PartPlan, Step } from "./types.ts";

/**
 * About a day of tries. After that the CronJob's runs go on alone, because a try that fails its
 * verification leaves a file in the storage.
 */
const triesMax = 30;

export function planExtra(observed: ObservedSchedule): PartPlan {
  const extra = nextStatus(observed);
  const name = preHibernationBackupName(observed) ?? startableName(observed, extra?.due);
  const step = deleteOutdated(observed, extra?.due) ?? create(observed, name);
  return { status: extra ? { extra } : {}, step };
}

/** Name of the EtcdBackup that the cluster awaits from this schedule before its members stop. */
export function preHibernationBackupName({
  cluster,
  schedule,
}: ObservedSchedule): string | undefined {
  const { phase, backup, schedule: from } = cluster?.status?.hibernation ?? {};
  return phase === "BackingUp" && from === schedule.metadata.name ? backup : undefined;
}

function nextStatus(observed: ObservedSchedule): ExtraStatus | undefined {
  const { schedule, cluster, nowMs } = observed;
  const old = schedule.status?.extra;
  if (cluster === undefined || whyNoBackupYet(cluster) !== undefined) return old;
  const seen: ExtraStatus = {
    clusterID: cluster.status?.clusterID ?? old?.clusterID ?? "",
    storage: destinationDigest(schedule.spec.destination),
    ...(isHibernatedOrWaking(cluster) && { hibernated: true }),
  };
  const cause = causeOf(observed, cluster, seen);
  if (cause !== undefined) {
    const name = nameOf(schedule, cause, [seen, old?.due?.backup, nowMs]);
    const first = cause === "Immediate" ? `${schedule.metadata.name}-immediate` : name;
    return { ...seen, due: { cause, since: timeText(nowMs), backup: first, failures: 0 } };
  }
  // A cluster that was created again without data must not hide the backups of the one before it.
  const isSameCluster = old?.clusterID === seen.clusterID || old?.clusterID === "";
  const due = isSameCluster && old.due && stillDue(observed, seen, old.due);
  return due ? { ...seen, due } : seen;
}

/** Why a backup becomes due in this reconcile. */
function causeOf(
  observed: ObservedSchedule,
  cluster: EtcdCluster,
  seen: ExtraStatus,
): DueBackup["cause"] | undefined {
  const { spec, status } = observed.schedule;
  const isNew = (status?.extra ?? status?.cronJob ?? observed.cronJob) === undefined;
  if (isNew && spec.immediate === true && spec.suspend !== true) return "Immediate";
  if (isNew) return isRestored(cluster) ? "Restored" : undefined;
  const before = status?.extra ?? lastBackedUp(observed) ?? seen;
  if (before.storage !== seen.storage) return "Moved";
  if (before.clusterID !== seen.clusterID && isRestored(cluster)) return "Restored";
  const hasWoken = before.hibernated === true && !seen.hibernated && before.due === undefined;
  return hasWoken && backupState(observed).isRpoExceeded ? "Woken" : undefined;
}

/** Stands in for a missing status.extra, as after a namespace restore or an upgrade. */
function lastBackedUp({ backups }: ObservedSchedule): ExtraStatus | undefined {
  const last = backups.toSorted(byStart).find((it) => it.status?.phase === "Succeeded");
  const clusterID = last?.status?.artifact?.clusterID;
  if (last === undefined || clusterID === undefined) return undefined;
  return { clusterID, storage: destinationDigest(last.spec.destination) };
}

/**
 * Whether the members began with a restore, a recovery or a promotion. A later transition
 * overwrites status.transition even if it fails, so the token and the ancestors count too.
 */
function isRestored({ status = {} }: EtcdCluster): boolean {
  const { clusterToken: token, lineage, ancestors = [], transition } = status;
  if (token === undefined) return false;
  return token !== lineage || ancestors.length > 0 || transition?.token === token;
}

/** Any later backup of the schedule ends the tries, such as a run by hand after a fix. */
function stillDue(
  { schedule, backups, foreignBackups, nowMs }: ObservedSchedule,
  seen: ExtraStatus,
  due: DueBackup,
): DueBackup | undefined {
  const isLater = (backup: EtcdBackup): boolean =>
    backup.status?.artifact?.clusterID === seen.clusterID &&
    destinationDigest(backup.spec.destination) === seen.storage &&
    startOf(backup) >= Date.parse(due.since);
  const tried = backups.find((it) => it.metadata.name === due.backup);
  const isDone = backups
    .filter((it) => it.status?.phase === "Succeeded" && it.status.possiblyStale !== true)
    .some((it) => it === tried || isLater(it));
  if (isDone) return undefined;
  const backup = nameOf(schedule, due.cause, due.backup);
  if (foreignBackups.has(due.backup)) return { ...due, backup };
  if (!isEnded(tried?.status)) return due;
  const failures = due.failures + 1;
  return { ...due, backup, failures, retryTime: timeText(nowMs + pauseMs(failures)) };
}

/** Fits a Job's name with the longest name of a schedule. */
const nameOf = ({ metadata }: EtcdBackupSchedule, cause: string, unique: unknown): string =>
  `${metadata.name}-${cause.toLowerCase()}-${digestOf([metadata.uid, unique], 7)}`;

/** The name of the backup that is due, if it may start now. */
function startableName(
  { schedule, cluster, nowMs }: ObservedSchedule,
  due: DueBackup | undefined,
): string | undefined {
  if (due === undefined || cluster === undefined || isSuspended(schedule, cluster))
    return undefined;
  if (due.failures >= triesMax || nowMs < Date.parse(due.retryTime ?? "")) return undefined;
  // A cluster that woke only for its final backup would be gone before this one ends.
  if (cluster.metadata.deletionTimestamp !== undefined) return undefined;
  // The next restore replaces this data, and its Job may need the storage's volume.
  if (restoreObstacle(cluster) === "Transition") return undefined;
  // Just after a switch, status.members still has the old members, which have stopped.
  const isServing = cluster.status?.members?.some((it) => it.healthy) === true;
  return isServing && !areUsersPending(cluster.status, nowMs) ? due.backup : undefined;
}

function create(
  { schedule, backups, foreignBackups }: ObservedSchedule,
  name: string | undefined,
): Step | undefined {
  if (name === undefined || foreignBackups.has(name)) return undefined;
  if (backups.some((it) => it.metadata.name === name)) return undefined;
  return { kind: "create", object: buildExtraBackup(schedule, name) };
}

/**
 * Deletes an unfinished extra backup whose place another has taken. It is for replaced members or
 * an old destination, and its failure could end after its successor's success.
 */
function deleteOutdated(observed: ObservedSchedule, due: DueBackup | undefined): Step | undefined {
  if (due === undefined) return undefined;
  const wanted = [due.backup, preHibernationBackupName(observed)];
  const outdated = observed.backups
    .filter((it) => isExtraBackup(it) && !isEnded(it.status) && !it.metadata.deletionTimestamp)
    .find((it) => !wanted.includes(it.metadata.name));
  if (outdated === undefined) return undefined;
  const { name, uid = "" } = outdated.metadata;
  return { kind: "delete", target: "EtcdBackup", name, uid };
}
