/** `kubectl quoin plan`: the operator's next step, the work after it, and its last steps. */
import {
  annotationTemplate,
  quantityBytes,
  templateDigest,
} from "../../operator/cluster/objects/index.ts";
import {
  conditionOf,
  type EtcdCluster,
  hasReason,
  isFinal,
  isImporting,
  type Pod,
  resources,
  runbookOf,
} from "../../operator/types/index.ts";
import {
  type ClusterEvent,
  isMemberPod,
  memberOf,
  readCluster,
  readEvents,
  readOwned,
  timeOf,
} from "../cluster-objects.ts";
import type { CommandLine } from "../command-line.ts";
import type { CommandContext } from "../context.ts";
import { age, indent, table } from "./table.ts";
import { type Look, watch } from "./watch.ts";

const stepsShown = 8;

export async function plan(line: CommandLine, context: CommandContext): Promise<number> {
  const look: Look = async () => {
    const cluster = await readCluster(line.cluster, context);
    const [pods, events] = await Promise.all([
      readOwned<Pod>(resources.pods, line.cluster, context),
      readEvents([cluster], context),
    ]);
    return (nowMs) => describePlan(cluster, pods, events, nowMs);
  };
  if (line.flags.watch) return watch(look, context);
  context.stdout((await look())(context.clock.wallMs()));
  return 0;
}

/** The next step is the operator's own, from status. The work after it is derived from the spec. */
export function describePlan(
  cluster: EtcdCluster,
  pods: readonly Pod[],
  events: readonly ClusterEvent[],
  nowMs: number,
): string {
  const { namespace, name } = cluster.metadata;
  const work = workLeft(cluster, pods.filter(isMemberPod));
  const steps = events
    .filter(({ type }) => type === "Normal")
    .slice(-stepsShown)
    .map((event) => [age(timeOf(event), nowMs), event.reason, event.note]);
  return [
    `EtcdCluster ${namespace}/${name}\n${indent(nextStep(cluster))}`,
    ...(work.length === 0 ? [] : [`Left to do\n${work.map((it) => `  - ${it}\n`).join("")}`]),
    ...(steps.length === 0 ? [] : [`Last steps\n${indent(table(["AGE", "REASON", ""], steps))}`]),
  ].join("\n");
}

const row = (title: string, text: string): string => `${title.padEnd(12)} ${text}\n`;

function nextStep(cluster: EtcdCluster): string {
  const now = conditionOf(cluster, "Progressing");
  if (now === undefined || cluster.status?.observedGeneration !== cluster.metadata.generation) {
    return row(
      "Waits for",
      "the operator, which has not seen the current spec yet; is it running?",
    );
  }
  const text = `${now.message} (${now.reason})`;
  const isWaiting = /^waiting\b/.test(now.message) || now.reason === "AwaitingWindow";
  const isAtRest = hasReason(now, "Stable", "Hibernated", "Standby");
  const busy = isWaiting ? "Waits" : "Next step";
  const step = row(now.status === "True" ? busy : isAtRest ? "At rest" : "Stopped", text);
  const problem = conditionOf(cluster, "Degraded");
  if (problem?.status !== "True") return step;
  const isRepeated = problem.message === now.message;
  const cause = isRepeated ? "" : row("Problem", `${problem.message} (${problem.reason})`);
  const runbook = runbookOf("cluster", problem.reason);
  return step + cause + (runbook === undefined ? "" : row("What to do", runbook));
}

function workLeft(cluster: EtcdCluster, pods: readonly Pod[]): string[] {
  const { spec, status = {} } = cluster;
  const { transition, incident, replacing, joining, removing, volumeSize, members = [] } = status;
  const isGrowing =
    quantityBytes(volumeSize ?? spec.storage.size) < quantityBytes(spec.storage.size);
  const voters = members.filter((m) => !m.learner && m.id !== undefined).length;
  const stale = staleMembers(cluster, pods);
  const count = (n: number): string => `${n} ${n === 1 ? "member" : "members"}`;
  const isUnderWay = transition !== undefined && !isFinal(transition.phase);
  if (status.standby !== undefined) return [`after the promotion, start ${count(spec.replicas)}`];
  if (isImporting(cluster)) return [`finish the import, which is in phase ${status.import?.phase}`];
  return [
    isGrowing && `grow the volumes from ${volumeSize} to ${spec.storage.size}`,
    isUnderWay &&
      `finish the ${transition.kind.toLowerCase()}, which is in phase ${transition.phase}`,
    incident !== undefined &&
      !isUnderWay &&
      `regain the quorum: kubectl quoin recover ${cluster.metadata.name} shows the choices`,
    replacing !== undefined && `replace ${replacing.member}: ${replacing.message}`,
    voters < spec.replicas &&
      `add ${count(spec.replicas - voters)}${joining === undefined ? "" : `, first ${joining}`}`,
    stale.length > 0 && `restart with the changed spec, the leader last: ${stale.join(", ")}`,
    voters > spec.replicas &&
      `remove ${count(voters - spec.replicas)}${removing === undefined ? "" : `, first ${removing}`}`,
  ].filter((text) => text !== false);
}

function staleMembers(cluster: EtcdCluster, pods: readonly Pod[]): string[] {
  const { clusterID, image, leader } = cluster.status ?? {};
  // A newer operator may know fields that this plugin leaves out of the digest.
  const isSettled =
    conditionOf(cluster, "Progressing")?.reason === "Stable" &&
    cluster.status?.observedGeneration === cluster.metadata.generation;
  if (clusterID === undefined || image === undefined || isSettled) return [];
  const digest = templateDigest(cluster, image);
  return pods
    .filter(({ metadata }) => metadata.annotations?.[annotationTemplate] !== digest)
    .map(memberOf)
    .sort((a, b) => Number(a === leader) - Number(b === leader));
}
