/** Notices that a schedule's CronJob has stopped starting Jobs. Pure. See ../DESIGN.md#schedules. */
import { conditionOf } from "../../types/index.ts";
import { isSuspended } from "../objects/cron-job.ts";
import type { ObservedSchedule } from "../observe/observe.ts";
import { isEnded } from "./backup.ts";
import { areTwoRunsDue } from "./cron.ts";

/** Time for the CronJob controller to start a Job, and for clocks that differ. */
const graceMs = 5 * 60_000;

/** The library's types say Date, but the JSON has strings. */
const latestMs = (...times: readonly (string | Date | undefined)[]): number =>
  Math.max(0, ...times.map((it) => Date.parse(String(it)) || 0));

/** Whether two runs in a row were due, and no Job has started for either. */
export function hasMissedRuns(observed: ObservedSchedule): boolean {
  const { schedule, cluster, cronJob, jobs, backups, nowMs } = observed;
  if (cronJob === undefined || isSuspended(schedule, cluster)) return false;
  // Runs are skipped while a Job runs. Its deadline makes it fail if it hangs.
  const isRunning =
    (cronJob.status?.active ?? []).length > 0 ||
    jobs.some((it) => !it.adopted) ||
    backups.some((it) => it.status?.startTime !== undefined && !isEnded(it.status));
  if (isRunning) return false;
  // The CronJob's own status also has the runs of a time when the operator was down.
  const lastRunMs = latestMs(
    cronJob.status?.lastScheduleTime,
    cronJob.status?.lastSuccessfulTime,
    ...backups.map((it) => it.status?.completionTime),
  );
  // Once runs were missed, only a run ends the problem. An edit does not.
  const before = conditionOf(schedule, "BackupReady");
  if (before?.reason === "RunsMissed" && lastRunMs < latestMs(before.lastTransitionTime))
    return true;
  const { schedule: times, timeZone } = schedule.spec;
  const ready = conditionOf(schedule, "Ready");
  const isInPlace =
    ready?.status !== "False" &&
    cronJob.spec?.suspend !== true &&
    cronJob.spec?.schedule === times &&
    cronJob.spec.timeZone === timeZone;
  if (!isInPlace) return false;
  // Ready changes with each edit of the CronJob's timing. The cluster's Available changes at the
  // end of a hibernation, of a handover and of a standby's wait.
  const countedFromMs = latestMs(
    cronJob.metadata.creationTimestamp,
    ready?.lastTransitionTime,
    cluster && conditionOf(cluster, "Available")?.lastTransitionTime,
  );
  const afterMs = Math.max(lastRunMs, countedFromMs);
  return afterMs > 0 && areTwoRunsDue(schedule.spec, afterMs, nowMs - graceMs);
}
