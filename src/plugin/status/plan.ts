/** `kubectl quoin plan`: the operator's next step, the work after it, and its last steps. */
import {
  annotationTemplate,
  quantityBytes,
  storageSize,
  templateDigest,
} from "../../operator/cluster/objects/index.ts";
import {
  conditionOf,
  type EtcdCluster,
  hasReason,
  isFinal,
  isImporting,
  lifeOf,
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
import type { Flags } from "../commands/flags.ts";
import type { CommandLine } from "../commands/line.ts";
import { pluginFor, type Reach, withReminder } from "../commands/printed.ts";
import type { CommandContext } from "../context.ts";
import { awaitedHandover } from "./archive.ts";
import { describeAbandoned, handoverWork } from "./handover.ts";
import { outdatedDefinition } from "./problems.ts";
import { age, hanging, indent, jsonLine, table } from "./table.ts";
import { type Poll, watch } from "./watch.ts";

const stepsShown = 8;

export async function plan(line: CommandLine, context: CommandContext): Promise<number> {
  const isJson = line.flags.output === "json";
  const poll: Poll = async () => {
    const cluster = await readCluster(line.cluster, context);
    const [pods, events] = await Promise.all([
      readOwned<Pod>(resources.pods, line.cluster, context),
      readEvents([cluster], context),
    ]);
    if (isJson) return () => jsonLine(planOf(cluster, pods, events, line.flags));
    return (nowMs) => describePlan(cluster, pods, events, nowMs, line.flags);
  };
  if (line.flags.watch) return watch(poll, isJson, context);
  context.stdout((await poll())(context.clock.wallMs()));
  return 0;
}

const stateTitles = {
  Unobserved: "Waits for",
  Working: "Next step",
  Waiting: "Waits",
  AtRest: "At rest",
  Stopped: "Stopped",
};

/** The document of `-o json`. docs/plugin.md promises these fields. */
interface PlanDocument {
  readonly namespace: string | undefined;
  readonly name: string;
  readonly state: keyof typeof stateTitles;
  readonly reason?: string;
  readonly message?: string;
  readonly problem?: {
    readonly reason: string;
    readonly message: string;
    readonly runbook: string | undefined;
  };
  readonly workLeft: readonly string[];
  readonly lastSteps: readonly {
    readonly time: string;
    readonly reason: string | undefined;
    readonly message: string | undefined;
  }[];
}

type NextStep = Pick<PlanDocument, "state" | "reason" | "message" | "problem">;

/** The next step is the operator's own, from status. The work after it is derived from the spec. */
const planOf = (
  cluster: EtcdCluster,
  pods: readonly Pod[],
  events: readonly ClusterEvent[],
  flags: Flags,
): PlanDocument => ({
  namespace: cluster.metadata.namespace,
  name: cluster.metadata.name,
  ...nextStep(cluster),
  workLeft: workLeft(cluster, pods.filter(isMemberPod), {
    namespace: cluster.metadata.namespace ?? "",
    flags,
  }),
  lastSteps: events
    .filter(({ type }) => type === "Normal")
    .slice(-stepsShown)
    .map((event) => ({ time: timeOf(event), reason: event.reason, message: event.note })),
});

export function describePlan(
  cluster: EtcdCluster,
  pods: readonly Pod[],
  events: readonly ClusterEvent[],
  nowMs: number,
  flags: Flags = {},
): string {
  const {
    namespace,
    name,
    workLeft: work,
    lastSteps,
    ...next
  } = planOf(cluster, pods, events, flags);
  const steps = lastSteps.map(({ time, reason, message }) => [age(time, nowMs), reason, message]);
  return [
    `EtcdCluster ${namespace}/${name}\n${indent(withReminder(describeStep(next), { flags }))}`,
    ...(work.length === 0 ? [] : [`Left to do\n${work.map((it) => `  - ${it}\n`).join("")}`]),
    ...(cluster.status?.abandoned === undefined ? [] : [describeAbandoned(cluster)]),
    ...(steps.length === 0 ? [] : [`Last steps\n${indent(table(["AGE", "REASON", ""], steps))}`]),
  ].join("\n");
}

const row = (title: string, text: string): string => `${title.padEnd(12)} ${hanging(text, 13)}\n`;

const withReason = (message = "", reason = ""): string => message.replace(/$/m, ` (${reason})`);

function describeStep({ state, reason, message, problem }: NextStep): string {
  const unseen = "the operator, which has not seen the current spec yet; is it running?";
  const step = row(
    stateTitles[state],
    state === "Unobserved" ? unseen : withReason(message, reason),
  );
  if (problem === undefined) return step;
  const isRepeated = problem.message === message;
  const cause = isRepeated ? "" : row("Problem", withReason(problem.message, problem.reason));
  return step + cause + (problem.runbook === undefined ? "" : row("What to do", problem.runbook));
}

function nextStep(cluster: EtcdCluster): NextStep {
  const outdated = outdatedDefinition(cluster);
  if (outdated !== undefined) {
    const stop = { reason: "DefinitionOutdated", message: outdated } as const;
    const problem = { ...stop, runbook: runbookOf("cluster", stop.reason) };
    return { state: "Stopped", ...stop, problem };
  }
  const progressing = conditionOf(cluster, "Progressing");
  if (
    progressing === undefined ||
    cluster.status?.observedGeneration !== cluster.metadata.generation
  ) {
    return { state: "Unobserved" };
  }
  // The other reasons cover steps too, and no field tells a step from a wait.
  const isWaiting = hasReason(
    progressing,
    "AwaitingApproval",
    "AwaitingConsent",
    "AwaitingHandover",
    "AwaitingImportAction",
    "AwaitingTakeOver",
    "AwaitingWindow",
    "WaitingForCertificates",
    "WaitingForMembers",
    "WaitingForQuorum",
  );
  const busy = isWaiting ? "Waiting" : "Working";
  const idle = hasReason(progressing, "Stable", "Hibernated", "Standby", "Closed")
    ? "AtRest"
    : "Stopped";
  const step: NextStep = {
    state: progressing.status === "True" ? busy : idle,
    reason: progressing.reason,
    message: progressing.message,
  };
  const degraded = conditionOf(cluster, "Degraded");
  if (degraded?.status !== "True") return step;
  const { reason, message } = degraded;
  return { ...step, problem: { reason, message, runbook: runbookOf("cluster", reason) } };
}

function workLeft(cluster: EtcdCluster, pods: readonly Pod[], reach: Reach): string[] {
  const { spec, status = {} } = cluster;
  const { transition, incident, replacing, joining, removing, volumeSize, members = [] } = status;
  const size = storageSize(cluster);
  const isGrowing = quantityBytes(volumeSize ?? size) < quantityBytes(size);
  const voters = members.filter((member) => !member.learner && member.id !== undefined).length;
  const stale = staleMembers(cluster, pods);
  const count = (n: number): string => `${n} ${n === 1 ? "member" : "members"}`;
  const isUnderWay = transition !== undefined && !isFinal(transition.phase);
  const start =
    awaitedHandover(cluster) ?? (spec.pair ? "a switchover or a promotion" : "the promotion");
  if (status.standby !== undefined) return [`after ${start}, start ${count(spec.replicas)}`];
  if (isImporting(cluster)) return [`finish the import, which is in phase ${status.import?.phase}`];
  return [
    ...handoverWork(cluster, reach),
    isGrowing && `grow the volumes from ${volumeSize} to ${size}`,
    isUnderWay &&
      `finish the ${transition.kind.toLowerCase()}, which is in phase ${transition.phase}`,
    incident !== undefined &&
      !isUnderWay &&
      `regain the quorum: ${pluginFor(reach)} recover ${cluster.metadata.name} shows the choices`,
    replacing !== undefined && `replace ${replacing.member}: ${replacing.message}`,
    voters < spec.replicas &&
      `add ${count(spec.replicas - voters)}${joining === undefined ? "" : `, first ${joining}`}`,
    stale.length > 0 && `restart with the changed spec, the leader last: ${stale.join(", ")}`,
    voters > spec.replicas &&
      `remove ${count(voters - spec.replicas)}${removing === undefined ? "" : `, first ${removing}`}`,
  ].filter((text) => text !== false);
}

/** The members whose pods differ from the current spec, in the order of their restarts. */
function staleMembers(cluster: EtcdCluster, pods: readonly Pod[]): string[] {
  const { image, leader } = cluster.status ?? {};
  // A newer operator may know fields that this plugin leaves out of the digest. So if the operator reports
  // Stable, no member is stale, whatever the digests say.
  const isStable =
    conditionOf(cluster, "Progressing")?.reason === "Stable" &&
    cluster.status?.observedGeneration === cluster.metadata.generation;
  if (lifeOf(cluster).kind !== "Formed" || image === undefined || isStable) return [];
  const digest = templateDigest(cluster, image);
  return pods
    .filter(({ metadata }) => metadata.annotations?.[annotationTemplate] !== digest)
    .map(memberOf)
    .sort((a, b) => Number(a === leader) - Number(b === leader));
}
