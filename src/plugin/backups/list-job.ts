/** Runs `quoin backup list` in a Job, because often only the cluster can reach a storage. */

import { randomBytes } from "node:crypto";
import { type ListedArchive, type ListedBackup, neededRelease } from "../../backup/index.ts";
import { assert } from "../../lib/assert.ts";
import {
  containerName,
  labelCluster,
  labelComponent,
  type StorageReader,
  searchPod,
  serverImage,
} from "../../operator/cluster/objects/index.ts";
import { observeLookUp } from "../../operator/cluster/observe/index.ts";
import { Platform, parseOptions } from "../../operator/index.ts";
import { KubeError, orUndefined } from "../../operator/runtime/index.ts";
import {
  apiVersion,
  type EtcdCluster,
  type Job,
  kind,
  type Pod,
  resources,
  withPluginCommand,
} from "../../operator/types/index.ts";
import { pause } from "../../ports/index.ts";
import { type CommandContext, Refusal } from "../context.ts";
import { operatorPods } from "../logs.ts";

export interface ListOrder extends StorageReader {
  /** `<namespace>/<name>`. Absent: the backups of all clusters. */
  readonly of?: string | undefined;
  /** The cluster whose image, pod settings and NetworkPolicy the Job gets, if it exists. */
  readonly like?: string | undefined;
  readonly image?: string | undefined;
  readonly timeoutMs: number;
}

interface StorageListing {
  readonly backups: readonly ListedBackup[];
  readonly archives?: readonly ListedArchive[];
}

const lookEveryMs = 500;
/** The kubelet keeps 10 MiB of a log by default. */
const logBytesMax = 64 * 2 ** 20;

/** The Job is removed whatever happens. Throws Refusal or KubeError. */
export async function runListJob(order: ListOrder, c: CommandContext): Promise<StorageListing> {
  const { api, namespace } = c;
  const cluster = await modelCluster(order, c);
  const image = order.image ?? serverImage(cluster, cluster.status?.image ?? "");
  const labels = {
    [labelComponent]: "list-job",
    ...(order.like === undefined ? {} : { [labelCluster]: order.like }),
  };
  const command = ["list", "--output=json", ...(order.of ? [`--cluster=${order.of}`] : [])];
  const job = await api.create<Job>(resources.jobs, {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name: `backup-list-${randomBytes(4).toString("hex")}`, namespace, labels },
    spec: {
      backoffLimit: 0,
      // Kubernetes removes the Job if this process is killed.
      activeDeadlineSeconds: Math.ceil(order.timeoutMs / 1000) + 60,
      ttlSecondsAfterFinished: 300,
      template: searchPod(cluster, { ...order, command }, image, labels, "Never"),
    },
  });
  try {
    await awaitSuccess(job, image, order.timeoutMs, c);
    return await readListing(job, c);
  } finally {
    const { name, uid } = job.metadata;
    await orUndefined(api.delete(resources.jobs, namespace, name, { uid }));
  }
}

/** After a disaster there may be no cluster. The Job then gets what the operator gives a new one. */
export async function modelCluster(
  { like, image }: ListOrder,
  c: CommandContext,
): Promise<EtcdCluster> {
  const { api, namespace, signal } = c;
  const listed = await orUndefined(api.list<EtcdCluster>(resources.etcdClusters, { namespace }));
  const started = (listed?.items ?? []).filter(({ status }) => status?.image !== undefined);
  const named = started.find(({ metadata }) => metadata.name === like);
  if (named !== undefined) return named;
  const flags = await operatorFlags(c);
  const options = parseOptions(flags, {});
  assert(options !== "help", "only flags with values are kept");
  const isKnown = flags.some((flag) => flag.startsWith("--server-image="));
  const chosen = image ?? (isKnown ? options.serverImage : started[0]?.status?.image);
  if (chosen === undefined) {
    throw new Refusal(
      `give Quoin's image as --image=IMAGE: neither the operator's pod nor an EtcdCluster in namespace ${namespace} was found`,
    );
  }
  const podIds = await new Platform(options, api).podIds(namespace, signal);
  return {
    apiVersion,
    kind,
    metadata: { name: like ?? "", namespace },
    spec: { replicas: 1, storage: { size: "1Gi" } },
    status: { image: chosen, ...(podIds && { podIds }) },
  };
}

/** The operator's flags for the pods of new clusters. Empty if the user may not see its pods. */
async function operatorFlags(c: CommandContext): Promise<string[]> {
  const pods = await operatorPods(c).catch((error: unknown) => {
    if (error instanceof KubeError && error.status === 403) return [];
    throw error;
  });
  return pods
    .flatMap(({ spec }) => spec?.containers.flatMap(({ args = [] }) => args) ?? [])
    .filter((arg) => /^--(server-image|pod-ids)=/.test(arg));
}

async function awaitSuccess(
  job: Job,
  image: string,
  timeoutMs: number,
  c: CommandContext,
): Promise<void> {
  const { clock, signal } = c;
  const { name } = job.metadata;
  const startedMs = clock.nowMs();
  let told: string | undefined;
  while (!signal.aborted) {
    const seen = await observeLookUp(job, c, name).catch((error: unknown) => {
      throw signal.aborted ? new Refusal("interrupted") : error;
    });
    if (seen === undefined) throw new Refusal(`Job ${name} was deleted`);
    const { report, stuck, state } = seen;
    if (report?.outcome === "Succeeded") return;
    const needed = report && neededRelease(report, "search");
    if (needed !== undefined) {
      throw new Refusal(`image ${image} is too old to list backups: give ${needed} as --image`);
    }
    if (report !== undefined)
      throw new Refusal(`${report.reason}: ${withPluginCommand(report.message)}`);
    // An autoscaler may add a node.
    if (state !== "running" || (stuck !== undefined && !stuck.startsWith("Unschedulable"))) {
      throw new Refusal(`Job ${name} gave no result: ${stuck ?? "it ended without a report"}`);
    }
    if (stuck !== undefined && stuck !== told) c.stderr(`waiting for Job ${name}: ${stuck}\n`);
    told = stuck;
    if (clock.nowMs() - startedMs >= timeoutMs) {
      throw new Refusal(`Job ${name} did not end in time: raise --timeout`);
    }
    await pause(clock, lookEveryMs, signal);
  }
  throw new Refusal("interrupted");
}

/** The pod's log has the Job's own log lines too. Its warnings are passed on. */
async function readListing({ metadata }: Job, c: CommandContext): Promise<StorageListing> {
  const { api, namespace, signal } = c;
  const labelSelector = `batch.kubernetes.io/job-name=${metadata.name}`;
  const { items } = await api.list<Pod>(resources.pods, { namespace, labelSelector });
  const query = { container: containerName, limitBytes: String(logBytesMax) };
  for (const pod of items) {
    for await (const line of api.logs(namespace, pod.metadata.name, query, signal)) {
      if (line.startsWith('{"backups":') && line.endsWith("]}")) {
        return JSON.parse(line) as StorageListing;
      }
      if (line.includes('"level":"warn"')) c.stderr(`${line}\n`);
    }
  }
  throw new Refusal(
    `the log of Job ${metadata.name} has no whole list: if the storage has very many backups, name one cluster`,
  );
}
