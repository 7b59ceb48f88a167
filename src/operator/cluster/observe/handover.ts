/**
 * Reads what handovers and demotions need. See
 * src/operator/cluster/plan/pair/DESIGN.md#handovers.
 *
 * The members' "record" is the state of the handover in their replicated store, which decides
 * whether they are closed.
 */

import { type HandoverStatus, handoverStatusMessage } from "../../../backup/index.ts";
import { jsonFields } from "../../../lib/text/json-fields.ts";
import type { HandoverRecord } from "../../etcd/index.ts";
import { isNotFound, orUndefined } from "../../runtime/index.ts";
import {
  type EtcdBackup,
  type EtcdBackupSchedule,
  type EtcdCluster,
  isControlledBy,
  isHandingOver,
  lifeOf,
  type Pod,
  resources,
  type Volume,
} from "../../types/index.ts";
import {
  handoverJobName,
  labelCluster,
  labelDetached,
  labelLost,
  labelToken,
  selectorText,
} from "../objects/index.ts";
import type { ObserveContext } from "./context.ts";
import { observeStandaloneJob } from "./recovery/look-up.ts";
import type { ObservedHandover, ObservedIncarnation } from "./types.ts";
import { readJobLog } from "./workloads/job-progress.ts";

/** A cluster without a handover costs no request. Throws KubeError. */
export async function observeHandover(
  cluster: EtcdCluster,
  all: readonly EtcdBackupSchedule[],
  present: ObservedIncarnation,
  endpoints: ReadonlyMap<string, string>,
  context: ObserveContext,
): Promise<ObservedHandover> {
  const { handover, demotion } = cluster.status ?? {};
  const schedules = all.filter(({ spec }) => spec.continuous);
  const job = handover && (await observeJob(cluster, context));
  // A side of a pair has adopted volumes, whose members may have been closed under an earlier
  // EtcdCluster.
  const isAdopting = cluster.spec.pair !== undefined && lifeOf(cluster).kind === "Adopting";
  const isNeeded =
    isAdopting || isHandingOver(cluster) || present.members.some((member) => member.probe?.closed);
  // The members' record is read after the Job. So if the Job has ended or is gone, the record
  // includes all of its changes.
  const record = isNeeded ? await readRecord(present, endpoints, context) : undefined;
  return {
    schedules,
    ...job,
    record,
    ...(demotion && (await observeDemotion(cluster, context))),
  };
}

export async function listSchedules(
  { metadata: { namespace, name } }: EtcdCluster,
  { reader, signal }: ObserveContext,
): Promise<EtcdBackupSchedule[]> {
  try {
    const within = { namespace, signal };
    const { items } = await reader.list<EtcdBackupSchedule>(resources.etcdBackupSchedules, within);
    return items
      .filter(({ spec }) => spec.clusterRef.name === name)
      .sort((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1));
  } catch (error) {
    if (isNotFound(error)) return []; // Its CRD is not installed.
    throw error;
  }
}

async function observeJob(
  cluster: EtcdCluster,
  context: ObserveContext,
): Promise<Pick<ObservedHandover, "job" | "logged">> {
  const { namespace } = cluster.metadata;
  const name = handoverJobName(cluster);
  // status.handover is never removed. Asking the cache first saves an idle cluster a live read in
  // every check.
  if (!(await orUndefined(context.reader.get(resources.jobs, namespace, name, context.signal))))
    return {};
  const job = await observeStandaloneJob(cluster, context, name);
  const options = {
    namespace,
    labelSelector: `batch.kubernetes.io/job-name=${name}`,
    signal: context.signal,
  };
  const { items } = await context.reader.list<Pod>(resources.pods, options);
  const own = items.filter((pod) => job !== undefined && isControlledBy(pod, job.uid));
  return { job, logged: loggedHandover(await readJobLog(own, 50, context)) };
}

const states = ["Preparing", "Closed", "Stored"] as const;

/**
 * The last status in the log of the handover's Job. It keeps only values that the CRD accepts,
 * because the API server would otherwise refuse the status of every reconcile.
 */
export function loggedHandover(lines: readonly string[]): HandoverStatus | undefined {
  const last = lines.map(jsonFields).findLast(({ msg }) => msg === handoverStatusMessage);
  const {
    state: loggedState,
    problem,
    revision,
  }: Record<string, unknown> = { ...(last?.["status"] as object) };
  const state = states.find((it) => it === loggedState);
  return (
    state && {
      state,
      ...(typeof problem === "string" && { problem: problem.slice(0, 1_000).toWellFormed() }),
      ...(Number.isSafeInteger(revision) && { revision: Number(revision) }),
    }
  );
}

async function readRecord(
  { live, members }: ObservedIncarnation,
  endpoints: ReadonlyMap<string, string>,
  { etcd, signal }: ObserveContext,
): Promise<HandoverRecord | undefined> {
  const voters = members.filter(
    (member) => member.probe && !member.probe.sick?.out && member.peer?.learner === false,
  );
  const asked = voters.find((member) => member.probe?.leader === member.peer?.id) ?? voters[0];
  const endpoint = endpoints.get(asked?.name ?? "");
  if (live === undefined || endpoint === undefined) return undefined;
  // A failed call is not an error: the plan makes no decision that needs the missing record.
  return etcd.handover(endpoint, signal).catch(() => undefined);
}

/**
 * Reads the demotion's backup, or else the detached volumes that the previous handover has left.
 */
async function observeDemotion(
  { metadata: { namespace, name }, status = {} }: EtcdCluster,
  { reader, signal }: ObserveContext,
): Promise<Pick<ObservedHandover, "backup" | "volumesOfLastHandover">> {
  const { demotion, handedOverToken } = status;
  if (demotion?.backup !== undefined) {
    const found = reader.get<EtcdBackup>(resources.etcdBackups, namespace, demotion.backup, signal);
    return { backup: await orUndefined(found) };
  }
  if (handedOverToken === undefined) return {};
  const labelSelector = selectorText({ [labelDetached]: name, [labelToken]: handedOverToken });
  const { items } = await reader.list<Volume>(resources.volumes, {
    namespace,
    labelSelector,
    signal,
  });
  const volumesOfLastHandover = items
    .map(({ metadata }) => metadata)
    .filter((it) => !(it.deletionTimestamp ?? it.labels?.[labelCluster] ?? it.labels?.[labelLost]))
    .map(({ name: claim, uid = "" }) => ({ name: claim, uid }));
  return { volumesOfLastHandover };
}
