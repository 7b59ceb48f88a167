// Tests the imports and Services of --untrusted-namespaces. The members are fakes, so nothing is dialled.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  api,
  applyObject,
  condition,
  edit,
  etcd,
  getCluster,
  make,
  noElection,
  owned,
  passOver,
  settled,
  skip,
  startOperator,
} from "../../../rigs/kube/environment.ts";
import { until } from "../../../rigs/until.ts";
import { conditionOf, resources, type Service } from "../../../src/operator/types/index.ts";
import "../rig/server.ts";

const confined = [noElection, "--allowed-service-types=NodePort"];

async function putPod(
  place: string,
  podIP: string,
  phase = "Running",
  hostNetwork = false,
): Promise<void> {
  const [namespace = "", name = ""] = place.split("/");
  const spec = {
    hostNetwork,
    hostname: name,
    subdomain: "old",
    containers: [{ name: "a", image: "a" }],
  };
  await applyObject({ apiVersion: "v1", kind: "Pod", metadata: { namespace, name }, spec });
  const status = { phase, podIP, podIPs: [{ ip: podIP }] };
  await api.patch({ ...resources.pods, subresource: "status" }, namespace, name, { status });
}

test("an import dials only the addresses of its namespace's running pods", { skip }, async (t) => {
  await putPod("default/old-0", "127.0.9.1");
  await putPod("default/old-1", "127.0.9.2");
  await putPod("default/ended", "127.0.9.3", "Succeeded");
  await putPod("default/on-host", "127.0.9.4", "Running", true);
  await putPod("kube-public/old-0", "127.0.9.3");
  const { mock } = t.mock.method(etcd, "status");
  const dialled = (): string[] =>
    [...new Set(mock.calls.map((it) => it.arguments[0]))].filter((it) => it.endsWith(":9")).sort();
  const from = (...hosts: string[]): object => ({
    bootstrap: { import: { mode: "Snapshot", endpoints: hosts.map((it) => `http://${it}:9`) } },
  });
  await using _operator = startOperator([...confined, "--cluster-domain=corp.test"]);
  const outside = from(
    "old-0.old.kube-public.svc",
    "old-0.old.default.svc.other.test",
    "old-0.hand-made.default.svc",
    "old.default.svc",
    "ended.old.default.svc",
    "127.0.9.3",
    "127.0.9.4",
  );
  await api.create(resources.etcdClusters, make("confined", outside));
  const { message } = await until("the refusal", async () => {
    const degraded = conditionOf(await getCluster("confined"), "Degraded");
    return degraded?.reason === "ImportRefused" && degraded;
  });
  assert.match(message, /old-0.old.kube-public.svc.*allowedImportHosts/s);
  assert.deepEqual(dialled(), []);
  await edit("confined", from("old-0.old.default.svc.corp.test", "127.0.9.2"));
  await until("the calls", async () => dialled().length > 1);
  assert.deepEqual(dialled(), ["http://127.0.9.1:9", "http://127.0.9.2:9"]);
  await api.delete(resources.etcdClusters, "default", "confined");
});

/** Replaces fields of the status. No operator may be running. */
async function setStatus(name: string, fields: object): Promise<void> {
  const cluster = await getCluster(name);
  await api.replaceStatus(resources.etcdClusters, {
    ...cluster,
    status: { ...cluster.status, ...fields },
  });
}

test("an import dials a listed host, and those of an import that ran at the upgrade", {
  skip,
}, async (t) => {
  const { mock } = t.mock.method(etcd, "status");
  const isDialled = (url: string): boolean => mock.calls.some((it) => it.arguments[0] === url);
  const listed = "http://127.0.8.1:9";
  const running = "http://127.0.8.2:9";
  const added = "http://127.0.8.3:9";
  const from = (...endpoints: string[]): object => ({
    bootstrap: { import: { mode: "Snapshot", endpoints } },
  });
  const flags = [noElection, "--allowed-import-hosts=127.0.8.1"];
  {
    await using _operator = startOperator(flags);
    await api.create(resources.etcdClusters, make("moving", from(listed, running)));
    await until("the call", async () => isDialled(listed));
    assert.ok(!isDialled(running));
  }
  const since = new Date().toISOString();
  await setStatus("moving", { grants: undefined, import: { phase: "Copying", since } });
  await using _operator = startOperator(flags);
  await until("the grants", async () => (await getCluster("moving")).status?.grants?.length === 2);
  await edit("moving", from(running, added));
  await until("the edit", async () => (await getCluster("moving")).status?.grants?.length === 1);
  mock.resetCalls();
  await until("the call", async () => isDialled(running));
  assert.ok(!isDialled(added));
  await api.delete(resources.etcdClusters, "default", "moving");
});

const typesOf = async (name: string): Promise<unknown[]> =>
  (await owned<Service>(resources.services, name)).map(({ spec }) => spec?.type).sort();

test("a cluster keeps its Services' types at an upgrade, and gets no other", { skip }, async () => {
  const name = "exposed";
  const balanced = { type: "LoadBalancer" };
  {
    await using _trusting = startOperator([noElection, "--untrusted-namespaces=false"]);
    await api.create(resources.etcdClusters, make(name, { memberServices: balanced }));
    await settled(name, 1);
  }
  await setStatus(name, { grants: undefined });
  await using _operator = startOperator(confined);
  assert.equal(condition(await passOver(name), "Degraded"), "True ManifestNotAllowed");
  await api.delete(resources.services, "default", `${name}-member-0`);
  await edit(name, { replicas: 2 });
  assert.equal(condition(await settled(name, 2), "Ready"), "True Serving");
  assert.deepEqual(await typesOf(name), ["ClusterIP", "ClusterIP", "LoadBalancer", "LoadBalancer"]);
  await edit(name, { clientService: balanced });
  const refused = conditionOf(await settled(name, 2), "Degraded");
  assert.match(`${refused?.reason} ${refused?.message}`, /^ServiceRefused.*allowedServiceTypes/s);
  await edit(name, { clientService: { type: "NodePort" } });
  await settled(name, 2);
  assert.deepEqual(await typesOf(name), ["ClusterIP", "LoadBalancer", "LoadBalancer", "NodePort"]);
  await api.delete(resources.etcdClusters, "default", name);
});

test("a Service that an author has edited gives the cluster no type", { skip }, async () => {
  const name = "edited";
  {
    await using _operator = startOperator(confined);
    await api.create(resources.etcdClusters, make(name, { memberServices: {} }));
    await settled(name, 1);
  }
  await api.patch(resources.services, "default", `${name}-member-0`, {
    spec: { type: "LoadBalancer" },
  });
  await edit(name, { replicas: 2, memberServices: { type: "LoadBalancer" } });
  await using _operator = startOperator(confined);
  const cluster = await settled(name, 2);
  assert.equal(condition(cluster, "Degraded"), "True ServiceRefused");
  assert.deepEqual(cluster.status?.grants, []);
  assert.deepEqual(await typesOf(name), ["ClusterIP", "ClusterIP", "LoadBalancer"]);
  await api.delete(resources.etcdClusters, "default", name);
});
