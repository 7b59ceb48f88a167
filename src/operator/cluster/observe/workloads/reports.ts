/**
 * Completes a report that the kubelet has cut. The kubelet shares 12 KiB among the termination
 * messages of all containers of a pod, and injected ones count too. Every Job also prints its
 * report, so the rest is in its log.
 */

import { reportBytesMax } from "../../../../backup/index.ts";
import type { Pod } from "../../../types/index.ts";
import { ownContainer } from "../../objects/index.ts";
import { type LogContext, readLog } from "./job-progress.ts";

/** MaxPodTerminationMessageLogLength in Kubernetes' pkg/kubelet/container. */
const podBytesMax = 12 * 1024;

/** A few lines of stderr may follow the report. */
const tailLines = "20";

const containerCount = ({ spec }: Pod): number =>
  [spec?.containers, spec?.initContainers, spec?.ephemeralContainers].flatMap((it) => it ?? [])
    .length;

const keptBytes = (pod: Pod): number => Math.floor(podBytesMax / containerCount(pod));

/** Whether this termination message of the pod is the beginning of a report. */
export function isCut(message: string | undefined, pod: Pod): boolean {
  const limit = keptBytes(pod);
  if (limit >= reportBytesMax || !message?.startsWith('{"')) return false;
  // A container that fails without a report gets the end of its log, which has several lines.
  if (Buffer.byteLength(message) < limit || message.includes("\n")) return false;
  try {
    JSON.parse(message);
    return false;
  } catch {
    return true;
  }
}

export const cutReportText = (pod: Pod): string =>
  `Kubernetes has cut the report to ${keptBytes(pod)} bytes, because the pod has ${containerCount(pod)} containers, and the operator cannot read the rest from the pod's log`;

/** A pod stays as it is if its log cannot be read. Rejects only when `signal` is aborted. */
export const withWholeReports = (pods: readonly Pod[], context: LogContext): Promise<Pod[]> =>
  Promise.all(pods.map((pod) => withWholeReport(pod, context)));

async function withWholeReport(pod: Pod, context: LogContext): Promise<Pod> {
  const run = ownContainer(pod)?.state?.terminated ? "state" : "lastState";
  const message = ownContainer(pod)?.[run]?.terminated?.message;
  if (message === undefined || !isCut(message, pod)) return pod;
  const lines = await readLog(pod, { tailLines, previous: String(run === "lastState") }, context);
  // The cut may have split a character.
  const beginning = message.replace(/\uFFFD+$/, "");
  const whole = lines.findLast((it) => it.startsWith(beginning));
  if (whole === undefined) return pod;
  const copy = structuredClone(pod);
  Object.assign(ownContainer(copy)?.[run]?.terminated ?? {}, { message: whole });
  return copy;
}
