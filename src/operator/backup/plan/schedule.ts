/** Plans a schedule's CronJob, an EtcdBackup for each Job, and the deletion of old ones. Pure. */
import {
  conditionOf,
  type EtcdBackup,
  type EtcdBackupScheduleStatus,
  hasReason,
  holdsNow,
  isControlledBy,
} from "../../types/index.ts";
import {
  buildAdopted,
  buildCronJob,
  buildExtra,
  buildImmediate,
  historyLimit,
  isCurrent,
  isSuspended,
} from "../objects/cron-job.ts";
import { notReady } from "../objects/jobs.ts";
import { immediateName, isOrphanOfSchedule } from "../objects/names.ts";
import type { ObservedSchedule } from "../observe/observe.ts";
import { archiveNews } from "./archive-status.ts";
import { isArchiverRefused, planArchiver } from "./archiver.ts";
import { isEnded } from "./backup.ts";
import { planCopy } from "./copy.ts";
import { droppedText, droppedWitness, isLeaking } from "./encryption.ts";
import { lastBackupName, wakeBackupName } from "./hibernation.ts";
import { planReverify } from "./reverify.ts";
import { buildScheduleStatus, byStart, type ScheduleProblem, standing } from "./schedule-status.ts";
import type { BackupNotice, PartPlan, StatusPlan, Step } from "./types.ts";

type SchedulePlan = StatusPlan<EtcdBackupScheduleStatus>;

/** The interval between reconciles. The CronJob lists the members, which can change. */
const steadyMs = 20_000;
/** How often an archiver's log is read: while it runs, and while it starts. */
const archiverMs = 10_000;
const startingMs = 3_000;

interface Stopped {
  readonly problem: ScheduleProblem;
  readonly requeueMs: number;
}

interface NextStep {
  readonly step: Step;
  readonly news?: BackupNotice;
}

export function planSchedule(o: ObservedSchedule): SchedulePlan {
  const old = o.schedule.status ?? {};
  if (o.schedule.metadata.deletionTimestamp !== undefined) return { status: old };
  const dropped = droppedEncryption(o);
  const stopped = dropped ?? conflict(o) ?? unreadyCluster(o);
  const own =
    takeBack(o) ??
    suspension(o, stopped) ??
    adopt(o) ??
    history(o) ??
    // The backup fails at once, which tells a hibernation why it cannot go on.
    (dropped && aroundHibernation(o, true)) ??
    (stopped ? undefined : (immediate(o) ?? aroundHibernation(o) ?? cronJob(o)));
  const isApply = own?.step.kind === "apply";
  // A refusal stays on record until a try succeeds or the spec changes.
  const stall = holdsNow(o.schedule, "Stalled") ? conditionOf(o.schedule, "Stalled") : undefined;
  const problem: ScheduleProblem | undefined =
    isApply && stall?.reason === cronJobRefused
      ? { ...stall, reason: cronJobRefused }
      : stopped?.problem;
  const parts = { check: planReverify(o), copy: planCopy(o), archiver: planArchiver(o) };
  const { check, copy, archiver } = parts;
  const statusWith = (change: Partial<typeof parts>, why = problem): EtcdBackupScheduleStatus =>
    buildScheduleStatus(o, why, Object.values({ ...parts, ...change }));
  const status = statusWith({});
  // The copy and the check come last, so that they never hold up a backup. A refused copy pauses, and lets the
  // check pass. The archiver comes first until its step is refused, so that no refusal holds up the others.
  const others = own?.step ?? copy.step ?? check.step;
  const step = isArchiverRefused(o) ? (others ?? archiver.step) : (archiver.step ?? others);
  const refused = (why: string): EtcdBackupScheduleStatus => {
    if (step === archiver.step) return statusWith({ archiver: planArchiver(o, why) });
    if (isApply) return statusWith({}, refusal(why));
    if (step === check.step) return statusWith({ check: planReverify(o, why) });
    const isCopyStart = step === copy.step && step?.kind === "create";
    return isCopyStart ? statusWith({ copy: planCopy(o, why) }) : status;
  };
  const news = (step === own?.step ? own?.news : undefined) ?? changed(status, old);
  const ofArchive = archiveNews(status.archive, old.archive);
  return {
    status,
    ...(step ? { step, refused } : {}),
    ...(news ? { news } : {}),
    ...(ofArchive.length > 0 ? { archiveNews: ofArchive } : {}),
    requeueMs: Math.min(stopped?.requeueMs ?? steadyMs, pollMs(archiver), standing(o).brokenInMs),
  };
}

function pollMs({ condition }: PartPlan): number {
  if (condition === undefined || hasReason(condition, "Suspended", "Hibernated", "HandedOver"))
    return steadyMs;
  return hasReason(condition, "Starting", "TakingBase") ? startingMs : archiverMs;
}

const cronJobRefused = "CronJobRefused";

const refusal = (why: string): ScheduleProblem => ({
  reason: cronJobRefused,
  message: `correct the spec: the API server refuses the CronJob built from it, so backups do not follow this spec: ${why}`,
});

function changed(
  now: EtcdBackupScheduleStatus,
  old: EtcdBackupScheduleStatus,
): BackupNotice | undefined {
  const told = now.conditions
    ?.filter((c) => !old.conditions?.some((it) => it.type === c.type && it.reason === c.reason))
    .find(
      (c) =>
        c.type === "BackupReady" ||
        hasReason(c, "BackupDamaged", "CheckFailed", "CopyFailed", "CopyNotRestorable"),
    );
  if (told === undefined) return undefined;
  const type = told.status === "True" || hasReason(told, "ClusterNotReady") ? "Normal" : "Warning";
  return { type, reason: told.reason, message: told.message };
}

/** A namespace restore brings the CronJob and the EtcdBackups back without their owner. */
function takeBack({ cronJob, schedule, orphans = [] }: ObservedSchedule): NextStep | undefined {
  const object = cronJob && isOrphanOfSchedule(cronJob, schedule) ? cronJob : orphans[0];
  return object && { step: { kind: "own", object } };
}

/** A step of its own, so that it also works while the whole CronJob cannot be built or is refused. */
function suspension(o: ObservedSchedule, stopped: Stopped | undefined): NextStep | undefined {
  const { cronJob: live, schedule } = o;
  if (live === undefined || !isControlledBy(live, schedule.metadata.uid ?? "")) return undefined;
  const suspend = isSuspended(schedule, o.cluster) || isLeaking(o);
  if (suspend === (live.spec?.suspend ?? false)) return undefined;
  // Resuming may start a Job at once, so apply it together with the rest of the spec if possible.
  if (!suspend && stopped === undefined) return undefined;
  const { name, uid = "" } = live.metadata;
  return { step: { kind: "suspend", name, uid, suspend } };
}

/** A Job made by the CronJob, or by hand from it, gets its EtcdBackup once. */
function adopt(o: ObservedSchedule): NextStep | undefined {
  const job = o.jobs.find((it) => !it.adopted);
  if (job === undefined) return undefined;
  const done = { kind: "adopted", job: job.name, uid: job.uid } as const;
  if (o.foreignBackups.has(job.name)) {
    const message = `Job ${job.name} gets no EtcdBackup, because one of that name exists outside this schedule; its artifact is still stored`;
    return { step: done, news: { type: "Warning", reason: "NameConflict", message } };
  }
  const isMade = o.backups.some((b) => b.metadata.name === job.name);
  return { step: isMade ? done : { kind: "create", object: buildAdopted(o.schedule, job) } };
}

/** Deletes surplus EtcdBackups, oldest first. The newest verified ones stay, for restores. */
function history(o: ObservedSchedule): NextStep | undefined {
  const { successfulBackupsHistoryLimit: good, failedBackupsHistoryLimit: bad } = o.schedule.spec;
  const { newest, newestWhole } = standing(o);
  const kept = [newest?.metadata.name, newestWhole?.metadata.name, lastBackupName(o)];
  const ended = o.backups
    .filter((b) => isEnded(b.status) && b.metadata.deletionTimestamp === undefined)
    .sort(byStart);
  const isGood = (b: EtcdBackup): boolean => b.status?.phase === "Succeeded";
  const [first] = [
    ...ended.filter(isGood).slice(good ?? historyLimit),
    ...ended.filter((b) => !isGood(b)).slice(bad ?? historyLimit),
  ]
    .filter((b) => !kept.includes(b.metadata.name))
    .sort((a, b) => byStart(b, a));
  if (first === undefined) return undefined;
  const { name, uid = "" } = first.metadata;
  return { step: { kind: "delete", target: "EtcdBackup", name, uid } };
}

/** A CronJob that encrypts keeps running as it is. Any other is suspended. */
function droppedEncryption(o: ObservedSchedule): Stopped | undefined {
  const witness = droppedWitness(o);
  if (witness === undefined) return undefined;
  const message = droppedText("set spec.encryption again", witness);
  return { problem: { reason: "EncryptionDropped", message }, requeueMs: steadyMs };
}

function conflict(o: ObservedSchedule): Stopped | undefined {
  const { cronJob, schedule } = o;
  if (cronJob === undefined || isOrphanOfSchedule(cronJob, schedule)) return undefined;
  if (isControlledBy(cronJob, schedule.metadata.uid ?? "")) return undefined;
  const message = `delete CronJob ${cronJob.metadata.name}, or create this schedule under another name: the CronJob does not belong to this schedule, so nothing is backed up`;
  return { problem: { reason: "NameConflict", message }, requeueMs: 10_000 };
}

/** An existing CronJob keeps running, because the members may outlive their EtcdCluster. */
function unreadyCluster(o: ObservedSchedule): Stopped | undefined {
  const { cluster, schedule } = o;
  if (cluster === undefined) {
    const goesOn =
      o.cronJob && !schedule.spec.suspend && !isLeaking(o)
        ? "; the CronJob keeps running with the last known members"
        : "";
    const message = `there is no EtcdCluster ${schedule.spec.clusterRef.name} in this namespace${goesOn}`;
    return { problem: { reason: "ClusterNotFound", message }, requeueMs: 5_000 };
  }
  const message = notReady(cluster);
  if (message === undefined) return undefined;
  return { problem: { reason: "ClusterNotReady", message }, requeueMs: 3_000 };
}

/** Runs before the CronJob is created. Once status.cronJob is set, it never runs again. */
function immediate(o: ObservedSchedule): NextStep | undefined {
  const { spec, status, metadata } = o.schedule;
  if (spec.immediate !== true || spec.suspend === true) return undefined;
  if ((status?.cronJob ?? o.cronJob) !== undefined) return undefined;
  const name = immediateName(metadata.name);
  if (o.foreignBackups.has(name) || o.backups.some((b) => b.metadata.name === name)) {
    return undefined;
  }
  return { step: { kind: "create", object: buildImmediate(o.schedule) } };
}

function aroundHibernation(o: ObservedSchedule, isDropped = false): NextStep | undefined {
  const name = lastBackupName(o) ?? wakeBackupName(o);
  if (name === undefined || o.foreignBackups.has(name)) return undefined;
  if (o.backups.some((b) => b.metadata.name === name)) return undefined;
  return { step: { kind: "create", object: buildExtra(o.schedule, name, isDropped) } };
}

function cronJob(o: ObservedSchedule): NextStep | undefined {
  const { cluster, cronJob: live, schedule } = o;
  if (cluster === undefined) return undefined;
  const object = buildCronJob(schedule, cluster, o.defaultImage, o.chosen);
  if (live !== undefined && isCurrent(live, object)) return undefined;
  if (live?.metadata.deletionTimestamp !== undefined) return undefined;
  return { step: { kind: "apply", object, uid: live?.metadata.uid } };
}
