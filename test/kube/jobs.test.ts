// Tests dead nodes, evictions and injected containers with Kubernetes' own Job and CronJob
// controllers. The tests mostly wait for those, so they run side by side.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { after, before, describe, test } from "node:test";
import {
  api,
  condition,
  getCluster,
  make,
  noElection,
  type Running,
  server,
  skip,
  startOperator,
} from "../../rigs/kube/environment.ts";
import { type Ending, endings } from "../../rigs/kube/kubelet.ts";
import { authority, leaf } from "../../rigs/tls/certificates.ts";
import { until } from "../../rigs/until.ts";
import type { Resource } from "../../src/operator/runtime/index.ts";
import {
  conditionOf,
  type EtcdBackup,
  type KubeObject,
  type Pod,
  resources,
} from "../../src/operator/types/index.ts";
import { manifest } from "./rig/backup-jobs.ts";
import { aCluster, ended, getBackup } from "./rig/backups.ts";
import { makeBackup, makeSchedule, s3 } from "./rig/objects.ts";
import "./rig/server.ts";

const core = (kind: string, plural: string): Resource => ({
  group: "",
  apiVersion: "v1",
  kind,
  plural,
});
const nodes = core("Node", "nodes");

const jobOf = (pod: Pod): string => pod.metadata.labels?.["batch.kubernetes.io/job-name"] ?? "";

/** By the beginning of a Job's name, how its pods end. A pod on a dead node never does. */
const scripts = new Map<string, (pod: Pod) => Ending | undefined>();

function scriptEndings(component: string): void {
  const usual = endings.get(component) ?? (() => ({ exitCode: 0, message: "" }));
  endings.set(component, (pod) => {
    if (pod.spec?.nodeName?.startsWith("dead-")) return undefined;
    if (pod.metadata.deletionTimestamp) return { exitCode: 143, message: "" };
    const [, script = usual] = [...scripts].find(([name]) => jobOf(pod).startsWith(name)) ?? [];
    return script(pod);
  });
}

async function podsOf(job: string): Promise<Pod[]> {
  const { items } = await api.list<Pod>(resources.pods, { namespace: "default" });
  return items.filter((pod) => jobOf(pod).startsWith(job));
}

const runningPod = (job: string, seconds = 120): Promise<Pod> =>
  until(
    `a running pod of ${job}`,
    async () =>
      (await podsOf(job)).find(
        (it) => it.status?.phase === "Running" && !it.metadata.deletionTimestamp,
      ),
    seconds,
    500,
  );

async function bind({ metadata: { name } }: Pod, node: string, status = {}): Promise<void> {
  await api.create(nodes, { apiVersion: "v1", kind: "Node", metadata: { name: node }, status });
  const binding = {
    apiVersion: "v1",
    kind: "Binding",
    metadata: { name, namespace: "default" },
    target: { kind: "Node", name: node },
  };
  await api.create<KubeObject>(core("Binding", "bindings"), binding);
}

/** Puts the pod on a node without a kubelet, and evicts it as Kubernetes does five minutes later. */
async function loseNodeOf(pod: Pod): Promise<string> {
  const { name, uid = "" } = pod.metadata;
  const node = `dead-${uid.slice(0, 8)}`;
  await bind(pod, node);
  const conditions = [{ type: "DisruptionTarget", status: "True" }];
  await api.patch({ ...resources.pods, subresource: "status" }, "default", name, {
    status: { conditions },
  });
  await api.delete(resources.pods, "default", name);
  return node;
}

async function createStandby(name: string): Promise<Pod> {
  scripts.set(`${name}-`, () => undefined);
  const restore = { source: { location: { s3, cluster: "prod/db" } }, standby: {} };
  await api.create(resources.etcdClusters, make(name, { bootstrap: { restore } }));
  return await runningPod(`${name}-`);
}

describe("Jobs", { skip, concurrency: true }, () => {
  let operator: Running;
  before(async () => {
    server.addControllers("cronjob-controller", "pod-garbage-collector-controller");
    for (const component of ["backup-job", "seed-job"]) scriptEndings(component);
    operator = startOperator([noElection]);
    await aCluster();
  });
  after(() => operator[Symbol.asyncDispose]());

  test("a dead node stops no later scheduled backup", async () => {
    scripts.set("often-", () => undefined);
    const spec = { schedule: "* * * * *", activeDeadlineSeconds: 60 };
    await api.create(resources.etcdBackupSchedules, makeSchedule("often", spec));
    const pod = await runningPod("often-");
    const node = await loseNodeOf(pod);
    scripts.delete("often-");
    const hasSucceeded = ({ metadata, status }: EtcdBackup): boolean =>
      metadata.name.startsWith("often-") && status?.phase === "Succeeded";
    const backups = () => api.list<EtcdBackup>(resources.etcdBackups, { namespace: "default" });
    await until(
      "a later backup",
      async () => (await backups()).items.some(hasSucceeded),
      240,
      1000,
    );
    assert.equal((await getBackup(jobOf(pod))).status?.phase, "Failed");
    assert.equal((await podsOf(jobOf(pod)))[0]?.spec?.nodeName, node, "the pod is left alone");
  });

  test("an evicted standby has a new pod within 30 s, also the tenth time", async () => {
    let pod = await createStandby("spare");
    for (let round = 1; round <= 10; round++) {
      await api.delete(resources.pods, "default", pod.metadata.name);
      const startMs = performance.now();
      pod = await runningPod("spare-");
      assert.ok(performance.now() - startMs <= 30_000, `eviction ${round}`);
    }
  });

  test("a standby on a dead node waits, and goes on after the cure in its status", async () => {
    const node = await loseNodeOf(await createStandby("cut-off"));
    const waiting = await until(
      "the node in the status",
      async () => {
        const cluster = await getCluster("cut-off");
        return condition(cluster, "Degraded") === "True JobNodeUnreachable" && cluster;
      },
      120,
      1000,
    );
    assert.equal((await podsOf("cut-off-")).length, 1);
    const [, named, key, value, effect] =
      /kubectl taint node (\S+) (\S+)=(\w+):(\w+)$/.exec(
        conditionOf(waiting, "Degraded")?.message ?? "",
      ) ?? [];
    assert.equal(named, node);
    await api.patch(nodes, undefined, node, { spec: { taints: [{ key, value, effect }] } });
    await runningPod("cut-off-");
  });

  test("a report arrives whole beside seven init containers", async (t) => {
    let report = "";
    const { cert, key } = leaf(authority("kubelet"));
    const kubelet = createServer({ cert, key }, (_, response) => response.end(`{}\n${report}\n`));
    await once(kubelet.listen(0, "127.0.0.1"), "listening");
    t.after(() => kubelet.close().closeAllConnections());
    const warning = "a long warning ".repeat(100).trim();
    scripts.set("crowded", (pod) => {
      if (pod.spec?.nodeName === undefined) return undefined;
      const saved = { manifest: manifest(pod), uri: `s3://backups/${manifest(pod).key}` };
      report = JSON.stringify({
        outcome: "Succeeded",
        message: "",
        warning,
        ...saved,
        seconds: {},
      });
      return { exitCode: 0, message: report.slice(0, 12_288 / 8) };
    });
    const initContainers = Array.from({ length: 7 }, (_, i) => ({ name: `a${i}`, image: "agent" }));
    await api.create(resources.etcdBackups, makeBackup("crowded", { job: { initContainers } }));
    await bind(await runningPod("crowded"), "alive", {
      addresses: [{ type: "InternalIP", address: "127.0.0.1" }],
      daemonEndpoints: { kubeletEndpoint: { Port: (kubelet.address() as AddressInfo).port } },
    });
    const { status } = await ended("crowded");
    assert.equal(status?.phase, "Succeeded", status?.message);
    assert.ok(status.warning?.includes(warning));
  });
});
