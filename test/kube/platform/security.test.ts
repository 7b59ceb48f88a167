// Every kind of pod under Pod Security "restricted", with fixed ids and with assigned ones.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseAllDocuments } from "yaml";
import { admin } from "../../../rigs/kube/api-server.ts";
import { admit, assignedId, assignIds } from "../../../rigs/kube/assigned-ids.ts";
import {
  api,
  applyObject,
  condition,
  make,
  skip as noServer,
  server,
  startOperator,
} from "../../../rigs/kube/environment.ts";
import { until } from "../../../rigs/until.ts";
import { buildCronJob } from "../../../src/operator/backup/objects/cron-job.ts";
import { buildDeleteJob, buildSaveJob } from "../../../src/operator/backup/objects/jobs.ts";
import { finalizer } from "../../../src/operator/backup/objects/names.ts";
import {
  buildInspectJob,
  buildSeedJob,
  buildStatefulSet,
  type SeedSource,
} from "../../../src/operator/cluster/objects/index.ts";
import { type EtcdCluster, type Pod, resources } from "../../../src/operator/types/index.ts";
import { helm, noHelm } from "../../charts/helm.ts";
import { makeBackup, makeSchedule } from "../rig/objects.ts";
import "../rig/server.ts";

const skip = noServer || noHelm;
const operator = (...flags: string[]) => startOperator(["--leader-elect=false", ...flags]);

function createRestricted(name: string): Promise<void> {
  const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
  return applyObject({ apiVersion: "v1", kind: "Namespace", metadata: { name, labels } });
}

async function serveOpenShiftGroup(): Promise<void> {
  const group = "security.openshift.io";
  const plural = "securitycontextconstraints";
  const schema = { openAPIV3Schema: { type: "object" } };
  await applyObject({
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.${group}` },
    spec: {
      group,
      scope: "Cluster",
      names: { plural, kind: "SecurityContextConstraints" },
      versions: [{ name: "v1", served: true, storage: true, schema }],
    },
  });
  await until("the group to be served", () => api.getGroup(group));
}

/** Each namespace here has one cluster, called a. */
const create = (namespace: string) => api.create(resources.etcdClusters, make("a", {}, namespace));
const clusterIn = (namespace: string) =>
  api.get<EtcdCluster>(resources.etcdClusters, namespace, "a");
const podsIn = async (namespace: string) =>
  (await api.list<Pod>(resources.pods, { namespace })).items;

const running = (namespace: string, members = 1): Promise<EtcdCluster> =>
  until(`the cluster in ${namespace} to run`, async () => {
    const cluster = await clusterIn(namespace);
    const isStable = condition(cluster, "Progressing") === "False Stable";
    return isStable && cluster.status?.readyReplicas === members && cluster;
  });

function grow(namespace: string): Promise<EtcdCluster> {
  return api.patch(resources.etcdClusters, namespace, "a", { spec: { replicas: 2 } });
}

/** The pod templates of a member and of every kind of Job. */
function templatesOf(cluster: EtcdCluster) {
  const image = "quoin:dev";
  const order = { member: "a-x", token: "t", claim: "c", initialCluster: "" };
  const owner = { metadata: cluster.metadata };
  const backup = { ...makeBackup("b"), ...owner };
  const sources: SeedSource[] = [
    { kind: "init" },
    { kind: "recovery", survivor: "a-y" },
    { kind: "restore", restore: { source: { location: { pvc: { claimName: "v" }, key: "k" } } } },
  ];
  return [
    buildStatefulSet(cluster, order, image),
    ...sources.map((source) => buildSeedJob(cluster, { ...order, source }, image)),
    buildInspectJob(cluster, "a-x", "c", image),
    buildSaveJob(backup, cluster, image),
    buildDeleteJob(backup, "k", cluster, image),
    buildCronJob({ ...makeSchedule("s"), ...owner }, cluster, image).spec?.jobTemplate,
  ].map((object) => object?.spec?.template);
}

/** The operator's pod and that of `helm test`, as Helm renders them for this API server. */
async function chartPods(): Promise<Pod[]> {
  const flags = [
    "--dry-run=server",
    "--set=crds.install=false",
    `--kubeconfig=${server.kubeconfig(admin)}`,
  ];
  const { code, text, errors } = await helm("template", "r", "charts/quoin", ...flags);
  assert.equal(code, 0, errors);
  const objects = parseAllDocuments(text).map((document) => document.toJS());
  const ofKind = (kind: string) => objects.find((object) => object?.kind === kind);
  return [ofKind("Deployment").spec.template, ofKind("Pod")];
}

async function assertAllAdmitted(namespace: string, user: number, group?: number): Promise<void> {
  for (const template of [...templatesOf(await running(namespace)), ...(await chartPods())]) {
    const ids = (await admit(api, namespace, template?.spec)).spec?.securityContext;
    assert.deepEqual([ids?.runAsUser, ids?.runAsGroup], [user, group]);
  }
}

// The tests build on each other. From the second on, the API server looks like OpenShift.
test("Pod Security restricted admits every pod, as user 65532", { skip }, async () => {
  await createRestricted("plain");
  const careless = { containers: [{ name: "c", image: "c" }] };
  await assert.rejects(admit(api, "plain", careless), /violates PodSecurity/);
  await using _operator = operator();
  await create("plain");
  await assertAllAdmitted("plain", 65532, 65532);
});

test("on OpenShift no pod names ids, also of a cluster that was refused before", {
  skip,
}, async () => {
  await createRestricted("project");
  await Promise.all([serveOpenShiftGroup(), assignIds(api, "project")]);
  {
    await using _fixed = operator("--pod-ids=Fixed");
    await create("project");
    // Once the status says so, only the next operator's own setting calls for a step.
    await until("the seed's pod to be refused", async () => {
      const { status } = await clusterIn("project");
      return status?.problems?.some(({ message }) => message.includes("outside the range"));
    });
  }
  await using _operator = operator();
  await assertAllAdmitted("project", assignedId);
  for (const template of templatesOf(await clusterIn("project"))) {
    assert.equal(template?.metadata?.annotations?.["openshift.io/required-scc"], "restricted-v2");
  }
});

test("on OpenShift existing clusters and those in default keep their ids", { skip }, async () => {
  const before = (await podsIn("plain")).find((pod) => pod.status?.phase === "Running");
  await using _operator = operator();
  await Promise.all([grow("plain"), grow("project"), create("default")]);
  assert.equal((await running("default")).status?.podIds, undefined);
  assert.equal((await running("project", 2)).status?.podIds, "Assigned");
  await running("plain", 2);
  const pods = await podsIn("plain");
  assert.ok(pods.some((pod) => pod.metadata.uid === before?.metadata.uid));
  for (const { spec } of pods) assert.equal(spec?.securityContext?.fsGroup, 65532);
});

test("on OpenShift the Job that deletes a backup is admitted without its cluster", {
  skip,
}, async () => {
  const backup = await api.create(resources.etcdBackups, {
    ...makeBackup("left", { clusterRef: { name: "gone" }, deletionPolicy: "Delete" }),
    metadata: { name: "left", namespace: "project", finalizers: [finalizer] },
  });
  // The operator deletes only files that were saved from the EtcdBackup's own namespace.
  const status = { phase: "Succeeded", artifact: { uri: "s3://backups/project/gone/k" } };
  await api.replaceStatus(resources.etcdBackups, { ...backup, status });
  await api.delete(resources.etcdBackups, "project", "left");
  await using _operator = operator();
  await until("the pod of that Job", async () =>
    (await podsIn("project")).some(({ spec }) => spec?.containers[0]?.args?.includes("delete")),
  );
});
