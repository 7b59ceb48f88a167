/**
 * Reads the state and the reports of the Jobs that inspect volumes. Pure.
 *
 * During a quorum recovery, one such Job reads the last log position from each stopped member's
 * volume, and writes it to its termination message.
 */

import type { Job, KubeObject, Pod } from "../../../types/index.ts";
import {
  componentInspect,
  labelComponent,
  labelMember,
  ownContainer,
} from "../../objects/index.ts";
import type { ObservedInspection } from "../types.ts";
import { podsOfJob, reduceJob } from "../workloads/jobs.ts";

export const isInspection = (object: KubeObject): boolean =>
  object.metadata.labels?.[labelComponent] === componentInspect;

/** The result is keyed by the member whose volume is inspected. */
export function observeInspections(
  objects: { readonly jobs: readonly Job[]; readonly pods: readonly Pod[] },
  ownerUid: string,
  nowMs: number,
): Map<string, ObservedInspection> {
  const member = (object: KubeObject): string => object.metadata.labels?.[labelMember] ?? "";
  const reduce = (job: Job): ObservedInspection => {
    const own = podsOfJob(job, objects.pods);
    const found = own.map(reportOf).find((it) => it !== undefined);
    const { exitMessage: _notAReport, ...observed } = reduceJob(job, own, ownerUid, nowMs);
    return { ...observed, ...(found && { found }) };
  };
  return new Map(objects.jobs.filter(isInspection).map((job) => [member(job), reduce(job)]));
}

function reportOf(pod: Pod): ObservedInspection["found"] {
  const message = ownContainer(pod)?.state?.terminated?.message;
  try {
    const report = JSON.parse(message ?? "") as Record<string, unknown> | null;
    const isReport = typeof report?.["lastLogIndex"] === "number" || report?.["error"];
    return isReport ? (report as unknown as ObservedInspection["found"]) : undefined;
  } catch {
    return undefined;
  }
}
