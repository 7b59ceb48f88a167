/** Finds a spec.encryption that a definition has dropped. Pure. See ../DESIGN.md#encryption. */
import { releaseWith, witnessOf } from "../../types/index.ts";
import { specVersion } from "../objects/cron-job.ts";
import { encrypts } from "../objects/jobs.ts";
import { annotationEncryptedFor } from "../objects/names.ts";
import type { ObservedSchedule } from "../observe/observe.ts";

export const droppedText = (again: string, witness: string): string =>
  `apply the definitions of ${releaseWith("spec.encryption")} (crds/, or helm upgrade), then ${again}: ${witness} asks for encryption, but spec.encryption is missing, as when older definitions drop it. The operator stores no plain text instead`;

/** What asks for the encryption that the schedule's spec lacks. */
export function droppedWitness({ schedule, cronJob }: ObservedSchedule): string | undefined {
  if (schedule.spec.encryption !== undefined) return undefined;
  const isLost = cronJob?.metadata.annotations?.[annotationEncryptedFor] === specVersion(schedule);
  return (
    witnessOf(schedule, "spec.encryption") ?? (isLost ? "the CronJob of this same spec" : undefined)
  );
}

export const wantsEncryption = (o: ObservedSchedule): boolean =>
  (o.schedule.spec.encryption ?? droppedWitness(o)) !== undefined;

/** Whether the live CronJob would store plain text against the user's wish. */
export const isLeaking = (o: ObservedSchedule): boolean =>
  wantsEncryption(o) && !encrypts(o.cronJob?.spec?.jobTemplate.spec);
