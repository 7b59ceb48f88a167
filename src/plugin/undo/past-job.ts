/** Runs `quoin past` in a Job, and reaches it through a port-forward. See src/undo/DESIGN.md#in-kubernetes. */

import { randomBytes } from "node:crypto";
import { neededRelease } from "../../backup/index.ts";
import {
  containerName,
  labelCluster,
  labelComponent,
  ownContainer,
  searchPod,
  serverImage,
} from "../../operator/cluster/objects/index.ts";
import { observeLookUp } from "../../operator/cluster/observe/index.ts";
import { orUndefined } from "../../operator/runtime/index.ts";
import { type Job, type Pod, resources, type V1JobSpec } from "../../operator/types/index.ts";
import { pause } from "../../ports/index.ts";
import { type AskStorage, askRemotely, hashOfToken, listeningMessage } from "../../undo/index.ts";
import { type ListOrder, modelCluster } from "../backups/list-job.ts";
import { type CommandContext, Refusal } from "../context.ts";

export interface PastOrder extends ListOrder {
  /** `<namespace>/<name>` of the cluster in the storage. */
  readonly of: string;
  readonly like: string;
  readonly history?: string | undefined;
}

const lookEveryMs = 250;
const startMsMax = 300_000;
const scratchMount = { name: "past-scratch", mountPath: "/scratch" };

/** The Job is removed when `removals` is disposed. Throws Refusal or KubeError. */
export async function startPastJob(
  order: PastOrder,
  removals: AsyncDisposableStack,
  c: CommandContext,
): Promise<AskStorage> {
  const { api, namespace, dial, signal } = c;
  if (dial === undefined) throw new Refusal("reading a storage needs a kubeconfig");
  const cluster = await modelCluster(order, c);
  const image = order.image ?? serverImage(cluster, cluster.status?.image ?? "");
  const labels = { [labelComponent]: "past-job", [labelCluster]: order.like };
  const token = randomBytes(32).toString("hex");
  const command = [
    `--token-sha256=${hashOfToken(token)}`,
    `--cluster=${order.of}`,
    `--scratch-dir=${scratchMount.mountPath}`,
    ...(order.history === undefined ? [] : [`--history=${order.history}`]),
  ];
  const pod = searchPod(cluster, { ...order, command }, image, labels, "Never");
  const job = await api.create<Job>(resources.jobs, {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name: `past-${randomBytes(4).toString("hex")}`, namespace, labels },
    spec: {
      backoffLimit: 0,
      // Kubernetes removes the Job if this process is killed.
      activeDeadlineSeconds: Math.ceil(order.timeoutMs / 1000),
      ttlSecondsAfterFinished: 300,
      template: servingPod(pod, order.job?.scratchSize),
    },
  });
  const { name, uid } = job.metadata;
  removals.defer(async () => {
    await orUndefined(api.delete(resources.jobs, namespace, name, { uid })).catch((error: Error) =>
      c.stderr(`Job ${name} is left, and ends by itself: ${error.message}\n`),
    );
  });
  c.stderr(`Job ${name} reads the storage.\n`);
  const found = await awaitListening(job, image, c);
  const connect = () =>
    dial(namespace, found.pod, found.port).catch((error: { message?: string }) => {
      throw new Refusal(`port-forward to pod ${found.pod} failed: ${error.message}`);
    });
  return askRemotely(connect, token, signal);
}

/** Turns a pod that runs `quoin backup` into one that runs `quoin past`, with scratch space. */
function servingPod(
  { metadata = {}, spec }: V1JobSpec["template"],
  sizeLimit: string | undefined,
): V1JobSpec["template"] {
  // bin/quoin gives the reason for this option.
  const options = { name: "NODE_OPTIONS", value: "--max-semi-space-size=4" };
  const containers = (spec?.containers ?? []).map((it) =>
    it.name !== containerName
      ? it
      : {
          ...it,
          args: ["past", ...(it.args ?? []).slice(1)],
          env: [options, ...(it.env ?? [])],
          volumeMounts: [...(it.volumeMounts ?? []), scratchMount],
        },
  );
  const scratch = { name: scratchMount.name, emptyDir: sizeLimit ? { sizeLimit } : {} };
  return { metadata, spec: { ...spec, containers, volumes: [...(spec?.volumes ?? []), scratch] } };
}

async function awaitListening(
  job: Job,
  image: string,
  c: CommandContext,
): Promise<{ pod: string; port: number }> {
  const { api, namespace, clock, signal } = c;
  const { name } = job.metadata;
  const labelSelector = `batch.kubernetes.io/job-name=${name}`;
  const startedMs = clock.nowMs();
  let told: string | undefined;
  while (!signal.aborted) {
    const seen = await observeLookUp(job, c, name);
    if (seen === undefined) throw new Refusal(`Job ${name} was deleted`);
    const [pod] = (await api.list<Pod>(resources.pods, { namespace, labelSelector, signal })).items;
    const { running, terminated } = (pod && ownContainer(pod)?.state) ?? {};
    const query = { container: containerName, limitBytes: "65536" };
    const log =
      pod && (running ?? terminated)
        ? await Array.fromAsync(api.logs(namespace, pod.metadata.name, query, signal))
        : [];
    const port = log
      .find((line) => line.startsWith(listeningMessage))
      ?.split(" ")
      .at(-1);
    if (pod && running && port) return { pod: pod.metadata.name, port: Number(port) };
    // `quoin past` writes no report, and an image without it says so in its log.
    const needed = neededRelease({ reason: "InvalidConfig", message: log.join("\n") }, "past");
    if (needed !== undefined) {
      throw new Refusal(`image ${image} is too old to read the past: give ${needed} as --image`);
    }
    const { stuck, state } = seen;
    // An autoscaler may add a node.
    if (state !== "running" || (stuck !== undefined && !stuck.startsWith("Unschedulable"))) {
      throw new Refusal(`Job ${name} did not start: ${stuck ?? log[0] ?? "it has ended"}`);
    }
    if (stuck !== undefined && stuck !== told) c.stderr(`waiting for Job ${name}: ${stuck}\n`);
    told = stuck;
    if (clock.nowMs() - startedMs >= startMsMax)
      throw new Refusal(`Job ${name} did not start in time`);
    await pause(clock, lookEveryMs, signal);
  }
  throw new Refusal("interrupted");
}
