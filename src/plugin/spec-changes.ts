/** `kubectl quoin hibernate`, `restart`, `move-leader` and `approve`. Each patches the cluster's spec. */

import { UsageError } from "../cli/index.ts";
import {
  conditionOf,
  type EtcdBackupSchedule,
  type EtcdCluster,
  type EtcdClusterSpec,
  isHibernatedOrWaking,
  isSameRequest,
  isStandby,
  resources,
} from "../operator/types/index.ts";
import { readNamed } from "./cluster-objects.ts";
import type { CommandLine } from "./commands/line.ts";
import { type CommandContext, Refusal } from "./context.ts";
import { disownPair } from "./disown-pair.ts";
import { checkKept } from "./dropped-fields.ts";
import { follow, type Story } from "./follow.ts";
import { refuseDuringImport } from "./import/advice.ts";

type End = Story<EtcdCluster>["end"];

export interface SpecChange {
  readonly field: keyof EtcdClusterSpec;
  /** A merge patch of the field. */
  readonly value: object;
  readonly done: string;
  /** Called only with a status that the operator wrote after the patch. */
  readonly end: End;
}

/** Resolves to the exit code. Throws Refusal, UsageError or KubeError, as the other commands do. */
export async function hibernate(line: CommandLine, context: CommandContext): Promise<number> {
  const enabled = line.argument === "on";
  const { schedule } = line.flags;
  if (schedule !== undefined && !enabled) {
    throw new UsageError("remove --schedule: only hibernate on takes a backup");
  }
  const cluster = await unpaused(line, context);
  if (enabled) refuseStandby(cluster);
  if (enabled) refuseDuringImport(cluster, "hibernation");
  if (schedule !== undefined && isHibernatedOrWaking(cluster)) {
    throw new Refusal(`${line.cluster} is hibernated already, so no backup can be taken`);
  }
  if (schedule !== undefined) await checkSchedule(schedule, line.cluster, context);
  const backup = schedule === undefined ? {} : { backup: { scheduleRef: { name: schedule } } };
  const done = enabled ? "hibernation requested" : "start requested";
  const end: End = (now) => {
    const { reason, message = "" } = conditionOf(now, "Progressing") ?? {};
    if (now.spec.hibernation?.enabled !== enabled) return replaced;
    if (reason === "HibernationBlocked") return { ok: false, text: `${reason}: ${message}` };
    if (enabled) return reason === "Hibernated" ? { ok: true, text: "Hibernated" } : undefined;
    const { incident } = now.status ?? {};
    if (incident !== undefined) return { ok: false, text: `QuorumLost: ${incident.message}` };
    const isUp = conditionOf(now, "Available")?.status === "True" && !now.status?.hibernation;
    return isUp ? { ok: true, text: "Available" } : undefined;
  };
  return changeSpec(
    { field: "hibernation", value: { enabled, ...backup }, done, end },
    line,
    context,
  );
}

async function checkSchedule(
  name: string,
  cluster: string,
  context: CommandContext,
): Promise<void> {
  const { spec } = await readNamed<EtcdBackupSchedule>(
    resources.etcdBackupSchedules,
    name,
    context,
  );
  if (spec.clusterRef.name === cluster) return;
  throw new Refusal(`name a schedule of ${cluster}: ${name} backs up ${spec.clusterRef.name}`);
}

export const restart = (line: CommandLine, context: CommandContext): Promise<number> =>
  request("restart", "restart requested", line, context);

export const moveLeader = (line: CommandLine, context: CommandContext): Promise<number> =>
  request("leaderChange", "leader change requested", line, context);

/** A request to a standby would take effect right after its promotion. */
function refuseStandby(cluster: EtcdCluster): void {
  if (!isStandby(cluster)) return;
  throw new Refusal(
    `${cluster.metadata.name} is a standby, and has no members until it is promoted`,
  );
}

export async function approve(line: CommandLine, context: CommandContext): Promise<number> {
  const cluster = await unpaused(line, context);
  const approved = cluster.status?.awaitingApproval;
  if (approved === undefined || !isSeen(cluster)) {
    throw new Refusal(`no change of ${line.cluster} waits for approval now: ${doing(cluster)}`);
  }
  const end: End = (now) => {
    if (now.status?.provenTemplate === approved) {
      return { ok: true, text: "all members run with the change" };
    }
    return now.status?.awaitingApproval === undefined ? undefined : replaced;
  };
  const done = `change ${approved} approved`;
  return changeSpec({ field: "updateStrategy", value: { approved }, done, end }, line, context);
}

export const replaced = { ok: false, text: "a later change of the spec has replaced this one" };

export const isSeen = ({ metadata, status }: EtcdCluster): boolean =>
  status?.observedGeneration === metadata.generation;

export function doing(cluster: EtcdCluster): string {
  const progressing = conditionOf(cluster, "Progressing");
  if (progressing === undefined || !isSeen(cluster)) return "waiting for the operator";
  return `${progressing.reason}: ${progressing.message}`;
}

/** The cluster's problem, unless it is the one that `doing` shows. */
export function problemOf(cluster: EtcdCluster): string[] {
  const { status, reason, message } = conditionOf(cluster, "Degraded") ?? {};
  const isShown = message === conditionOf(cluster, "Progressing")?.message;
  return status === "True" && isSeen(cluster) && !isShown ? [`${reason}: ${message}`] : [];
}

async function request(
  field: "restart" | "leaderChange",
  done: string,
  line: CommandLine,
  context: CommandContext,
): Promise<number> {
  const cluster = await unpaused(line, context);
  refuseStandby(cluster);
  refuseDuringImport(cluster, field === "restart" ? "a restart" : "a leader change");
  if (isHibernatedOrWaking(cluster)) {
    const command = `kubectl quoin -n ${context.namespace} hibernate off ${line.cluster} --wait`;
    throw new Refusal(`${line.cluster} is hibernated: run ${command} first`);
  }
  const member = line.argument === undefined ? undefined : memberNamed(cluster, line.argument);
  const requestedAt = new Date(context.clock.wallMs()).toISOString();
  const asked = { requestedAt, ...(member === undefined ? {} : { member }) };
  const end: End = ({ spec, status }) => {
    const taken = status?.[field];
    if (taken === undefined || !isSameRequest(taken, asked) || taken.phase === "Running") {
      return isSameRequest(spec[field], asked) ? undefined : replaced;
    }
    return { ok: taken.phase === "Completed", text: `${taken.phase}: ${taken.message}` };
  };
  // null removes the member of an earlier request.
  return changeSpec({ field, value: { member: null, ...asked }, done, end }, line, context);
}

/** Accepts a member's name or its pod's. */
function memberNamed({ metadata, status }: EtcdCluster, name: string): string {
  const members = status?.members ?? [];
  const found = members.find((m) => m.name === name || m.pod === name);
  if (found !== undefined) return found.name;
  const known = members.map((m) => m.name).join(", ") || "none";
  throw new Refusal(`${metadata.name} has no member ${name}; its members are: ${known}`);
}

/** A request to a paused cluster would take effect at some later time. */
export async function unpaused(line: CommandLine, context: CommandContext): Promise<EtcdCluster> {
  const { api, namespace } = context;
  const cluster = await api.get<EtcdCluster>(resources.etcdClusters, namespace, line.cluster);
  if (cluster.spec.paused !== true) return cluster;
  throw new Refusal(
    `remove spec.paused from ${line.cluster} first: the operator does not act on it`,
  );
}

export async function changeSpec(
  change: SpecChange,
  line: CommandLine,
  context: CommandContext,
): Promise<number> {
  const { api, namespace, stdout } = context;
  const { cluster: name, flags, timeoutMs } = line;
  const body = { spec: { [change.field]: change.value } };
  const patch = (mode?: "dryRun"): Promise<EtcdCluster> =>
    api.patch(resources.etcdClusters, namespace, name, body, undefined, mode);
  // Under an older definition, a real write would also delete the other fields that it lacks.
  checkKept(body, await patch("dryRun"));
  await patch();
  if (change.field === "pair") await disownPair(name, context);
  stdout(`EtcdCluster ${namespace}/${name}: ${change.done}\n`);
  if (!flags.wait) return 0;
  const end: End = (now) => (isSeen(now) ? change.end(now) : undefined);
  const lines = (now: EtcdCluster): string[] =>
    end(now) === undefined ? [doing(now), ...problemOf(now)] : [];
  return follow(resources.etcdClusters, name, { lines, end }, timeoutMs, context);
}
