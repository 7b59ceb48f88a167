/** Reads a running Job's progress from its log. */
import { loggedProgress } from "../../../backup/index.ts";
import type { KubeApi } from "../../runtime/index.ts";
import { measuredProgress, type Pod, type WorkProgress } from "../../types/index.ts";
import { containerName, ownContainer } from "../objects/index.ts";

/** The log comes from the pod's node, which may be dead. */
const timeoutMs = 2_000;
const query = { container: containerName, tailLines: "10", limitBytes: "65536" };

/** Undefined if none of these pods runs, or if the log cannot be read. */
export async function readJobProgress(
  pods: readonly Pod[],
  { api, signal }: { readonly api: KubeApi; readonly signal: AbortSignal },
): Promise<WorkProgress | undefined> {
  const pod = pods.find((it) => ownContainer(it)?.state?.running !== undefined);
  if (pod === undefined) return undefined;
  const bounded = AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]);
  const log = api.logs(pod.metadata.namespace, pod.metadata.name, query, bounded);
  const lines: string[] = [];
  try {
    for await (const line of log) lines.push(line);
  } catch {
    signal.throwIfAborted();
    return undefined;
  }
  const found = loggedProgress(lines);
  if (found?.counted === undefined) return found;
  const { bytes, of, seconds } = found.counted;
  return measuredProgress(found.step, bytes, of, seconds);
}
