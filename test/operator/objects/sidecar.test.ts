// Tests that only Quoin's container decides the state of a pod that has a sidecar.
import assert from "node:assert/strict";
import { test } from "node:test";
import { buildSaveJob } from "../../../src/operator/backup/objects/jobs.ts";
import {
  buildInspectJob,
  buildSeedJob,
  buildStatefulSet,
  jobDigest,
  templateDigest,
} from "../../../src/operator/cluster/objects/index.ts";
import { observeInspections } from "../../../src/operator/cluster/observe/recovery/inspection.ts";
import { reduceJob } from "../../../src/operator/cluster/observe/workloads/jobs.ts";
import { withMountWarnings } from "../../../src/operator/cluster/observe/workloads/mounts.ts";
import { reducePod } from "../../../src/operator/cluster/observe/workloads/reduce.ts";
import type { EtcdBackup, EtcdCluster, Job, Pod } from "../../../src/operator/types/index.ts";
import { success as successReport } from "../backup/records.ts";

const nowMs = Date.parse("2026-01-01T12:00:00Z");
const ago = (seconds: number): string => new Date(nowMs - seconds * 1000).toISOString();

/** A pod with ours in this state, after a proxy in that one. */
function pod(state: object, proxy: object = { running: {} }, labels = {}): Pod {
  const ready = { ready: true, restartCount: 0 };
  const containerStatuses = [
    { ...ready, name: "aaa-proxy", state: proxy, restartCount: 7 },
    { ...ready, name: "quoin", state },
  ];
  const conditions = [{ type: "PodScheduled", status: "True", lastTransitionTime: ago(60) }];
  const ownerReferences = [{ uid: "j1", controller: true }];
  const metadata = { name: "p", creationTimestamp: ago(60), labels, ownerReferences };
  return { metadata, status: { containerStatuses, conditions } } as unknown as Pod;
}

const job = (labels = {}): Job =>
  ({ metadata: { name: "j", uid: "j1", labels }, status: {} }) as unknown as Job;
const failed = { terminated: { exitCode: 76, message: "already bootstrapped" } };
const done = (message: string) => ({ terminated: { exitCode: 0, message, finishedAt: ago(40) } });

test("a member is judged by its own container", () => {
  const lost = reducePod(pod(failed), nowMs);
  assert.equal(lost.exit?.code, 76);
  assert.equal(lost.restarts, 0);
  assert.match(lost.stuck ?? "", /^exit code 76/);
  const well = reducePod(pod({ running: {} }, failed), nowMs);
  assert.deepEqual([well.exit, well.stuck], [undefined, undefined]);
});

test("a Job's report is read from Quoin's container", () => {
  const success = JSON.stringify(successReport());
  assert.equal(reduceJob(job(), [pod(done(success))], "", nowMs).report?.outcome, "Succeeded");
  const labels = { "quoin.dev/component": "inspect-job", "quoin.dev/member": "x" };
  const found = JSON.stringify({ lastLogIndex: 9 });
  const inspected = { jobs: [job(labels)], pods: [pod(done(found), { running: {} }, labels)] };
  assert.deepEqual(observeInspections(inspected, "", nowMs).get("x")?.found, { lastLogIndex: 9 });
});

test("a Job that a proxy keeps from ending says so, and what helps", () => {
  const { stuck } = reduceJob(job(), [pod(done(""))], "", nowMs);
  assert.match(stuck ?? "", /container aaa-proxy .*spec\.job/);
  const ended = reduceJob(job(), [pod(done(""), { terminated: { exitCode: 0 } })], "", nowMs);
  assert.equal(ended.stuck, undefined);
});

test("withMountWarnings() reports what Quoin's container waits for", async () => {
  const items = [{ type: "Warning", reason: "FailedMount", note: "no such Secret" }] as never[];
  const api = { list: async () => ({ resourceVersion: "1", items }) };
  const waiting = pod({ waiting: { reason: "ContainerCreating" } });
  const [told] = await withMountWarnings([waiting], nowMs, { api });
  assert.equal(told && reducePod(told, nowMs).stuck, "FailedMount: no such Secret");
  assert.deepEqual(told?.status?.containerStatuses?.[0], waiting.status?.containerStatuses?.[0]);
});

test("spec.job marks the pods of Jobs and no member's, and only a seed's Job is made again for it", () => {
  const cluster = (marks: object): EtcdCluster => ({
    apiVersion: "quoin.dev/v1alpha1",
    kind: "EtcdCluster",
    metadata: { name: "a", namespace: "ns", uid: "u1" },
    spec: { replicas: 3, storage: { size: "1Gi" }, ...marks },
  });
  const labels = { "sidecar.istio.io/inject": "false" };
  const annotations = { "linkerd.io/inject": "disabled" };
  const plain = cluster({});
  const marked = cluster({ job: { labels, annotations } });
  const order = { member: "a-x", token: "t", claim: "data-a-x" };
  const seed = buildSeedJob(marked, { ...order, source: { kind: "init" } }, "quoin:1");
  const backup: EtcdBackup = {
    apiVersion: "quoin.dev/v1alpha1",
    kind: "EtcdBackup",
    metadata: { name: "b", namespace: "ns" },
    spec: { clusterRef: { name: "a" }, destination: {}, job: { labels: { own: "1" } } },
  };
  const save = buildSaveJob(backup, marked, "quoin:1");
  for (const { spec } of [seed, buildInspectJob(marked, "a-x", "data-a-x", "quoin:1"), save]) {
    const { metadata } = spec?.template ?? {};
    assert.equal(metadata?.labels?.["sidecar.istio.io/inject"], "false");
    assert.equal(metadata?.labels?.["app.kubernetes.io/name"], "quoin");
    assert.deepEqual(metadata?.annotations, annotations);
  }
  assert.equal(save.spec?.template.metadata?.labels?.["own"], "1");
  const member = (c: EtcdCluster) =>
    buildStatefulSet(c, { ...order, initialCluster: "a-x=x" }, "quoin:1");
  assert.deepEqual(member(marked), member(plain));
  assert.equal(jobDigest(plain, "quoin:1"), templateDigest(plain, "quoin:1"));
  assert.notEqual(jobDigest(marked, "quoin:1"), templateDigest(marked, "quoin:1"));
});
