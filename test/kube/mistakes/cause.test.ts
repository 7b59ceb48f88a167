// Tests that status says why Kubernetes refused, evicted or killed a pod.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  api,
  edit,
  getCluster,
  make,
  owned,
  settled,
  skip,
  startOperator,
} from "../../../rigs/kube/environment.ts";
import { until } from "../../../rigs/until.ts";
import { findPodFault } from "../../../src/operator/cluster/observe/workloads/events.ts";
import {
  type EtcdCluster,
  type KubeObject,
  type Pod,
  render,
  resources,
  type StatefulSet,
  type Volume,
} from "../../../src/operator/types/index.ts";
import "../rig/server.ts";

const degraded = (name: string, expected: RegExp): Promise<EtcdCluster> =>
  until(`${name} to be degraded`, async () => {
    const cluster = await getCluster(name);
    const found = cluster.status?.conditions?.find((c) => c.type === "Degraded");
    assert.match(`${found?.reason}: ${found?.message}`, expected);
    return cluster;
  });

/** A Warning in the older API, as kubelets and the volume controller write it. */
async function warn(
  { kind, metadata }: KubeObject,
  reason: string,
  message: string,
): Promise<void> {
  const { name, namespace, uid } = metadata;
  await api.create({ ...resources.events, group: "", apiVersion: "v1" }, {
    apiVersion: "v1",
    kind: "Event",
    metadata: { name: `${name}.test`, namespace },
    type: "Warning",
    reason,
    message,
    lastTimestamp: new Date().toISOString(),
    involvedObject: { kind, name, namespace, uid },
  } as KubeObject);
}

test("status quotes the refusal of a Job's or a member's pod", {
  skip,
}, async () => {
  await using _operator = startOperator(["--leader-elect=false"]);
  const pod = { priorityClassName: "missing" };
  await api.create(resources.etcdClusters, make("refused", { replicas: 3, pod }));
  await degraded("refused", /^PodRefused: Job .*no PriorityClass with name missing/);
  await edit("refused", { pod: null });
  await settled("refused", 3);
  await edit("refused", { pod });
  await degraded("refused", /^PodRefused: StatefulSet .*no PriorityClass with name missing/);
  await edit("refused", { pod: null });
  await settled("refused", 3);
  await degraded("refused", /^AsExpected/);
  await api.delete(resources.etcdClusters, "default", "refused");
});

test("an OOM kill, an eviction and a volume that is not bound are found", { skip }, async () => {
  await using _operator = startOperator(["--leader-elect=false"]);
  const storage = { size: "1Gi", storageClassName: "slow" };
  await api.create(resources.etcdClusters, make("hungry", { storage }));
  await settled("hungry", 1);
  const pod = (await owned<Pod>(resources.pods, "hungry")).find((p) =>
    p.metadata.name.endsWith("-0"),
  );
  const volumes = await owned<Volume>(resources.volumes, "hungry");
  assert.ok(pod && volumes[0]);
  const terminated = { exitCode: 137, reason: "OOMKilled", finishedAt: new Date().toISOString() };
  const containerStatuses = [{ ...pod.status?.containerStatuses?.[0], lastState: { terminated } }];
  await api.patch({ ...resources.pods, subresource: "status" }, "default", pod.metadata.name, {
    status: { containerStatuses },
  });
  await degraded("hungry", /^OutOfMemory: .* was OOMKilled/);

  const sets = await owned<StatefulSet>(resources.statefulSets, "hungry");
  const objects = { sets, volumes, jobs: [], pods: [{ ...pod, status: { phase: "Pending" } }] };
  const fault = async (minutes: number) =>
    render(
      (await findPodFault(objects, Date.now() + minutes * 60_000, { api }))?.message ?? "none",
    );
  await warn(pod, "Evicted", "low on memory");
  assert.match(await fault(1), /evicted\nCause: low on memory/);
  assert.equal(await fault(11), "none");
  await warn(volumes[0], "ProvisioningFailed", "no such class");
  assert.match(await fault(1), /not bound\nCause: no such class/);
  await api.delete(resources.etcdClusters, "default", "hungry");
});
