/** `kubectl quoin logs`: the logs of a cluster's pods in one stream. */

import { UsageError } from "../cli/index.ts";
import { messageOf } from "../lib/caught.ts";
import { parsePeriod } from "../lib/text/duration.ts";
import { containerName, ownContainer } from "../operator/cluster/objects/index.ts";
import { KubeError } from "../operator/runtime/index.ts";
import { type Pod, resources } from "../operator/types/index.ts";
import { pause } from "../ports/index.ts";
import {
  isMemberPod,
  podOfMember,
  readCluster,
  readOperators,
  readWithBackups,
} from "./cluster-objects.ts";
import type { Flags } from "./commands/flags.ts";
import type { CommandLine } from "./commands/line.ts";
import { type CommandContext, Refusal } from "./context.ts";

const tailDefault = 100;
const tailMax = 100_000;
const pollIntervalMs = 2000;
const bytesPerPodMax = 32 * 2 ** 20;

/** Parameters of Kubernetes' log request. */
type LogQuery = Readonly<Record<string, string>>;

interface LogLine {
  /** RFC 3339 with nanoseconds, so that times sort as text. */
  readonly time: string;
  readonly pod: string;
  readonly text: string;
}

/** How far the log of one pod was followed. */
interface PodLogPosition {
  /** Set while a stream is open. */
  stream?: Promise<void> | undefined;
  /** The time of the last line that was printed. Empty before the first. */
  time: string;
  /** The last error, so that a repeated one is printed once. */
  error?: string;
}

/** Resolves to the exit code: 1 if no pod's log could be read. */
export async function logs(line: CommandLine, context: CommandContext): Promise<number> {
  const { flags } = line;
  const query = queryOf(flags);
  await readCluster(line.cluster, context);
  const findPods = () => (flags.operator ? operatorPods(context) : clusterPods(line, context));
  const quotedCluster = JSON.stringify(`${context.namespace}/${line.cluster}`);
  const write = (flags.follow && context.stream) || context.stdout;
  const print = ({ pod, text }: LogLine): void => {
    if (!flags.operator || text.includes(quotedCluster)) write(`[${pod}] ${text}\n`);
  };
  const pods = await findPods();
  if (flags.follow) return followLogs(pods, findPods, query, print, context);
  if (pods.length === 0) throw new Refusal(`${line.cluster} has no such pods now`);
  const all: LogLine[] = [];
  let failures = 0;
  const read = async (pod: Pod): Promise<void> => {
    try {
      const bounded = { ...query, limitBytes: String(bytesPerPodMax) };
      for await (const entry of readLog(pod, bounded, context)) all.push(entry);
    } catch (error) {
      if (!(error instanceof KubeError)) throw error;
      failures++;
      context.stderr(`[${pod.metadata.name}] no log: ${error.message}\n`);
    }
  };
  await Promise.all(pods.map(read));
  all.sort((a, b) => (a.time < b.time ? -1 : Number(a.time > b.time))).forEach(print);
  return failures === pods.length ? 1 : 0;
}

function queryOf({ tail, since, previous, follow, operator, member, jobs }: Flags): LogQuery {
  if ([operator, member, jobs].filter((it) => it !== undefined).length > 1) {
    throw new UsageError("give only one of --member, --jobs and --operator");
  }
  if (previous && follow) throw new UsageError("give --previous or --follow, not both");
  if (tail !== undefined && !(/^\d+$/.test(tail) && Number(tail) <= tailMax)) {
    throw new UsageError(`set --tail to a number of lines from 0 to ${tailMax}; it is "${tail}"`);
  }
  const sinceMs = since === undefined ? undefined : (parsePeriod(since) ?? 0);
  if (sinceMs !== undefined && sinceMs < 1000) {
    throw new UsageError(`set --since to a duration of at least 1s, such as 10m; it is "${since}"`);
  }
  // With --operator the tail is long, because most of the operator's lines are about other clusters.
  const lines = tail ?? (since !== undefined || operator ? tailMax : tailDefault);
  return {
    tailLines: String(lines),
    ...(sinceMs === undefined ? {} : { sinceSeconds: String(Math.ceil(sinceMs / 1000)) }),
    ...(previous ? { previous: "true" } : {}),
  };
}

async function clusterPods(
  { cluster, flags }: CommandLine,
  context: CommandContext,
): Promise<Pod[]> {
  const all = await readWithBackups<Pod>(resources.pods, cluster, context);
  const pods = all.filter((pod) => (flags.jobs === true ? !isMemberPod(pod) : isMemberPod(pod)));
  return flags.member === undefined ? pods : [podOfMember(pods, flags.member)];
}

export const operatorPods = (context: CommandContext): Promise<readonly Pod[]> =>
  readOperators<Pod>(resources.pods, context);

/** Reads the log of Quoin's container. Throws KubeError. */
export async function* readLog(
  { metadata, spec }: Pod,
  query: LogQuery,
  { api, signal }: CommandContext,
): AsyncGenerator<LogLine> {
  const names = (spec?.containers ?? []).map(({ name }) => name);
  const container = names.find((name) => [containerName, "operator"].includes(name)) ?? names[0];
  const all = { ...query, container: container ?? containerName, timestamps: "true" };
  for await (const line of api.logs(metadata.namespace, metadata.name, all, signal)) {
    const [, seconds, fraction = "", text = line] = /^(\S+?)(?:\.(\d+))?Z (.*)$/s.exec(line) ?? [];
    const time = seconds === undefined ? "" : `${seconds}.${fraction.padEnd(9, "0")}Z`;
    yield { time, pod: metadata.name, text };
  }
}

/** Follows every pod until the user interrupts it, including pods that start or restart later. */
async function followLogs(
  initialPods: readonly Pod[],
  findPods: () => Promise<readonly Pod[]>,
  query: LogQuery,
  print: (line: LogLine) => void,
  context: CommandContext,
): Promise<number> {
  const { clock, signal, stderr } = context;
  const followed = new Map<string, PodLogPosition>();
  const stream = async (pod: Pod, from: LogQuery, position: PodLogPosition) => {
    // Kubernetes rounds sinceTime down to a second, so a resumed stream repeats lines.
    const printedUntil = position.time;
    const start = printedUntil === "" ? from : { sinceTime: `${printedUntil.slice(0, 19)}Z` };
    try {
      for await (const line of readLog(pod, { ...start, follow: "true" }, context)) {
        if (line.time <= printedUntil) continue;
        position.time = line.time;
        print(line);
      }
    } catch (error) {
      const text = messageOf(error);
      if (!signal.aborted && text !== position.error)
        stderr(`[${pod.metadata.name}] no log: ${text}\n`);
      position.error = text;
    }
  };
  for (let pods = initialPods; !signal.aborted;) {
    for (const pod of pods) {
      const uid = pod.metadata.uid ?? "";
      const position = followed.get(uid) ?? { time: "" };
      const state = (ownContainer(pod) ?? pod.status?.containerStatuses?.[0])?.state;
      const isRunning = state?.running !== undefined;
      // The log of a container that has ended is read once.
      const isUnread = state?.terminated !== undefined && !followed.has(uid);
      if (position.stream !== undefined || !(isRunning || isUnread)) continue;
      followed.set(uid, position);
      position.stream = stream(pod, initialPods.includes(pod) ? query : {}, position).then(() => {
        position.stream = undefined;
      });
    }
    await pause(clock, pollIntervalMs, signal);
    const found = await findPods().catch((error: unknown) => {
      if (error instanceof KubeError || error instanceof Refusal) return undefined;
      throw error;
    });
    pods = found ?? [];
    // A failed listing does not show that a pod is gone. Forgetting it would print its log again.
    if (found === undefined) continue;
    for (const uid of followed.keys()) {
      if (!pods.some(({ metadata }) => metadata.uid === uid)) followed.delete(uid);
    }
  }
  await Promise.all([...followed.values()].map((position) => position.stream));
  return 0;
}
