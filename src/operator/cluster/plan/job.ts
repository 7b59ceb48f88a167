/**
 * The life cycle of a cluster's Jobs. Callers say which Job they want, and word the messages. See
 * src/operator/cluster/plan/DESIGN.md#jobs.
 */

import type { Job } from "../../types/index.ts";
import { annotationTemplate } from "../objects/index.ts";
import type { ObservedJob, ObservedStandaloneJob } from "../observe/types.ts";
import type { Step } from "./types.ts";

/** What differs between the kinds of Jobs. */
export interface JobRules<J = ObservedStandaloneJob> {
  /** Whether the Job has to make way for another attempt. Default: never. */
  readonly isSpent?: (job: J) => boolean;
  /** The next Job does not wait for this one's pod at all. By default it waits while that is ending. */
  readonly inBackground?: boolean;
  /** The deletion waits for the pod even on a dead node, because that pod could still do harm. */
  readonly awaitsStrandedPod?: boolean;
  /** The Job's name lacks the cluster's UID, so a Job of that name may be another's. */
  readonly hasSharedName?: boolean;
}

export type JobState<J = ObservedStandaloneJob> =
  /** No Job is wanted, and there is none. */
  | { readonly kind: "Absent" }
  | { readonly kind: "Create"; readonly step: Step }
  | {
      readonly kind: "Delete";
      readonly cause: "Unwanted" | "Spent" | "Outdated" | "Stranded";
      readonly job: J;
      readonly step: Step;
    }
  /** Another's Job has the name, or the last one is not gone yet. */
  | { readonly kind: "Foreign" | "Deleting" }
  | { readonly kind: "Running" | "Ended"; readonly job: J }
  /** Its pod is refused, finds no node, or does not run. */
  | { readonly kind: "Stuck"; readonly job: J; readonly why: string };

export const deletionCauses = {
  Unwanted: "it is no longer needed",
  Spent: "it has no result and no pod that works",
  Outdated: "its settings have changed",
  Stranded: "its pod does not end",
};

/** Compares the Job that exists with the one that should. Both have the same name. */
export function syncJob<J extends ObservedJob>(
  wanted: Job | undefined,
  job: J | undefined,
  rules: JobRules<J> = {},
): JobState<J> {
  if (job === undefined)
    return wanted
      ? { kind: "Create", step: { kind: "create", object: wanted } }
      : { kind: "Absent" };
  if (rules.hasSharedName && !job.controlled) return { kind: "Foreign" };
  if (job.isDeletionStuck && !rules.awaitsStrandedPod) {
    const step = deleteJobStep(job, { inBackground: true });
    return { kind: "Delete", cause: "Stranded", job, step };
  }
  if (job.deleting) return { kind: "Deleting" };
  const deletion = { kind: "Delete", job, step: deleteJobStep(job, rules) } as const;
  if (wanted === undefined) return { ...deletion, cause: "Unwanted" };
  if (rules.isSpent?.(job)) return { ...deletion, cause: "Spent" };
  if (!isBuiltFrom(job, wanted)) return { ...deletion, cause: "Outdated" };
  if (hasEnded(job)) return { kind: "Ended", job };
  return job.stuck === undefined
    ? { kind: "Running", job }
    : { kind: "Stuck", job, why: job.stuck };
}

/** The Job, if its report answers what `wanted` asks. Any other Job's report must not be read. */
export const currentJob = (
  wanted: Job | undefined,
  job: ObservedStandaloneJob | undefined,
): ObservedStandaloneJob | undefined =>
  wanted && job && !job.deleting && isBuiltFrom(job, wanted) ? job : undefined;

/** Empty for an inspection, which no change of the spec replaces. */
export const jobDigest = ({ metadata }: Job): string =>
  metadata.annotations?.[annotationTemplate] ?? "";

export const isBuiltFrom = (job: ObservedJob, wanted: Job): boolean =>
  job.digest === jobDigest(wanted);

/** Kubernetes will start no further pod. A report can come some seconds earlier. */
export const hasEnded = ({ state }: ObservedJob): boolean => state !== "running";

export const deleteJobStep = (
  { name, uid }: ObservedJob,
  { inBackground }: Pick<JobRules, "inBackground"> = {},
): Step => ({ kind: "delete", target: "Job", name, uid, ...(inBackground && { inBackground }) });
