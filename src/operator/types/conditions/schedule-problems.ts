/** The conditions of a schedule that need attention. */
import type { EtcdBackupSchedule } from "../backup/backup.ts";
import type { Condition } from "./conditions.ts";
import { hasReason } from "./reasons.ts";

/**
 * One of these four conditions is a problem if it is False. So is one that is Unknown because
 * spec.reverify cannot run, or because the pod of spec.continuous does not report. Ready,
 * Reconciling and Stalled only repeat BackupReady.
 */
const isProblem = (condition: Condition<"schedule">): boolean =>
  ["BackupReady", "BackupsIntact", "Copied", "Archiving"].includes(condition.type) &&
  (condition.status === "False" || hasReason(condition, "CheckFailed", "CheckRefused", "NoReport"));

/** One condition for each reason, since BackupReady repeats that of Archiving. */
export const scheduleProblems = ({ status }: EtcdBackupSchedule): Condition<"schedule">[] =>
  (status?.conditions ?? [])
    .filter(isProblem)
    .filter((it, index, all) => all.findIndex(({ reason }) => reason === it.reason) === index);

/** Whether the condition only says that the schedule is idle because its cluster is. */
export const isIdleWithCluster = (condition: Condition<"schedule">): boolean =>
  hasReason(condition, "Hibernated", "HandedOver", "ClusterNotReady");
