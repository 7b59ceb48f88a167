/** The conditions of a schedule that need attention. */
import type { EtcdBackupSchedule } from "./backup.ts";
import type { Condition } from "./conditions.ts";
import { hasReason } from "./reasons.ts";

/** A check that cannot run leaves its condition Unknown. The other conditions repeat BackupReady. */
const isProblem = (it: Condition<"schedule">): boolean =>
  ["BackupReady", "BackupsIntact", "Copied", "Archiving"].includes(it.type) &&
  (it.status === "False" || hasReason(it, "CheckFailed", "CheckRefused", "NoReport"));

/** One condition for each reason, since BackupReady repeats that of Archiving. */
export const scheduleProblems = ({ status }: EtcdBackupSchedule): Condition<"schedule">[] =>
  (status?.conditions ?? [])
    .filter(isProblem)
    .filter((it, i, all) => all.findIndex(({ reason }) => reason === it.reason) === i);

/** The schedule only rests with its cluster. */
export const restsWithCluster = (it: Condition<"schedule">): boolean =>
  hasReason(it, "Hibernated", "HandedOver", "ClusterNotReady");
