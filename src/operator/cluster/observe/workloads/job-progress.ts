/** Reads a running Job's progress from its log. */
import { loggedProgress } from "../../../../backup/index.ts";
import { jsonFields } from "../../../../lib/text/json-fields.ts";
import type { KubeApi } from "../../../runtime/index.ts";
import { measuredProgress, type Pod, type WorkProgress } from "../../../types/index.ts";
import { containerName, ownContainer } from "../../objects/index.ts";

export interface LogContext {
  readonly api: Pick<KubeApi, "logs">;
  readonly signal: AbortSignal;
}

/** The log comes from the pod's node, which may be dead. */
const timeoutMs = 2_000;

/** The last `count` lines. Empty if none of these pods runs, or if the log cannot be read. */
export async function readJobLog(
  pods: readonly Pod[],
  count: number,
  context: LogContext,
  sinceSeconds?: number,
): Promise<string[]> {
  const pod = pods.find((it) => ownContainer(it)?.state?.running !== undefined);
  if (pod === undefined) return [];
  const since = sinceSeconds === undefined ? {} : { sinceSeconds: String(sinceSeconds) };
  return await readLog(pod, { tailLines: String(count), ...since }, context);
}

/** Of Quoin's container. Empty if the log cannot be read. */
export async function readLog(
  { metadata: { namespace, name } }: Pod,
  part: Readonly<Record<string, string>>,
  { api, signal }: LogContext,
): Promise<string[]> {
  const bounded = AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]);
  const query = { container: containerName, limitBytes: "262144", ...part };
  const log = api.logs(namespace, name, query, bounded);
  const lines: string[] = [];
  try {
    for await (const line of log) lines.push(line);
  } catch {
    signal.throwIfAborted();
    return [];
  }
  return lines;
}

/** The progress in the last of these log lines that reports any. */
export function progressIn(lines: readonly string[]): WorkProgress | undefined {
  const found = loggedProgress(lines);
  if (found?.counted === undefined) return found;
  const { bytes, of, seconds } = found.counted;
  const progress = measuredProgress(found.step, bytes, of, seconds);
  // While the Job replays a log, it counts entries, but logs their number in the field for bytes.
  const { phase } = lines.map(jsonFields).findLast(({ step }) => step !== undefined) ?? {};
  const { doneBytes, totalBytes = 0, ...rest } = progress;
  if (phase !== "entries" || doneBytes === undefined) return progress;
  return { ...rest, doneEntries: doneBytes, totalEntries: totalBytes };
}

export const readJobProgress = async (
  pods: readonly Pod[],
  context: LogContext,
): Promise<WorkProgress | undefined> => progressIn(await readJobLog(pods, 10, context));
