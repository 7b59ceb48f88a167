/** Finds a spec.encryption that an older CRD has dropped. Pure. See ../DESIGN.md#encryption. */
import {
  evidenceOfField,
  explainStop,
  type Message,
  releaseWith,
  withLines,
} from "../../types/index.ts";
import { specVersion } from "../objects/cron-job.ts";
import { encrypts } from "../objects/jobs.ts";
import { annotationEncryptedFor } from "../objects/names.ts";
import type { ObservedSchedule } from "../observe/observe.ts";

/**
 * The message for a lost spec.encryption. `again` is what the user must repeat after upgrading the
 * CRDs.
 */
export const droppedText = (again: string, evidence: string): Message =>
  explainStop(
    withLines(
      `${evidence} asks for encryption, but spec.encryption is missing, as when older definitions drop it`,
      "The operator stores no plain text instead",
    ),
    `apply the definitions of ${releaseWith("spec.encryption")} (crds/, or helm upgrade), then ${again}`,
  );

/**
 * Names the evidence that a schedule without spec.encryption was given that field. Undefined if it
 * has the field, or if there is no evidence.
 *
 * An older CRD drops the field without an error, and the backups would then be stored as plain
 * text. The operator must tell that from a user who removes the field on purpose. One kind of
 * evidence is an annotation on the schedule (`evidenceOfField`). The other is the CronJob, which records
 * the schedule's uid and generation when it is built with encryption.
 *
 * For example, the CronJob is built with encryption at generation 3. A user who removes the field
 * makes that generation 4, so the record no longer matches. A downgrade of the CRD removes the
 * field and leaves generation 3. The record then still matches, which shows that nobody has edited
 * the spec.
 */
export function lostEncryptionEvidence({
  schedule,
  cronJob,
}: ObservedSchedule): string | undefined {
  if (schedule.spec.encryption !== undefined) return undefined;
  const isLost = cronJob?.metadata.annotations?.[annotationEncryptedFor] === specVersion(schedule);
  return (
    evidenceOfField(schedule, "spec.encryption") ??
    (isLost ? "the CronJob of this same spec" : undefined)
  );
}

export const wantsEncryption = (observed: ObservedSchedule): boolean =>
  (observed.schedule.spec.encryption ?? lostEncryptionEvidence(observed)) !== undefined;

/** Whether the live CronJob would store plain text against the user's wish. */
export const cronJobLacksEncryption = (observed: ObservedSchedule): boolean =>
  wantsEncryption(observed) && !encrypts(observed.cronJob?.spec?.jobTemplate.spec);
