/** Says why a Job failed. Pure. */
import type { JobReport } from "../../../backup/index.ts";
import type { BackupJob } from "../observe/observe.ts";

/** An image refuses the flags and commands of a later release before it opens the storage. */
export const isImageTooOld = ({ reason, message }: JobReport): boolean =>
  reason === "InvalidConfig" && /unknown (option|command)/i.test(message);

export function reportedText(report: JobReport): string {
  const { message } = report;
  if (!isImageTooOld(report)) return message;
  return `upgrade the cluster's image: the Job runs it, and it is too old for this spec. Nothing was stored or changed. It said: ${message}`;
}

/** For a Job of spec.reverify or spec.copy that has failed, or does not start. */
export function failureText({ name, stuck, failure, report, exitMessage }: BackupJob): string {
  if (stuck !== undefined) return `the pod of Job ${name} does not start: ${stuck}`;
  if (failure === "DeadlineExceeded")
    return `raise spec.activeDeadlineSeconds: Job ${name} ran out of time`;
  if (report !== undefined) return `Job ${name} failed: ${report.reason}: ${reportedText(report)}`;
  return `Job ${name} ended without a report${exitMessage ? ` (${exitMessage})` : ""}`;
}
