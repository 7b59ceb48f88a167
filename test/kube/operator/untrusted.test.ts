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

const confined = [noElection, "--untrusted-namespaces", "--allowed-service-types=NodePort"];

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
  assert.match(message, /old-0.old.kube-public.svc.*--untrusted-namespaces/s);
  assert.deepEqual(dialled(), []);
  await edit("confined", from("old-0.old.default.svc.corp.test", "127.0.9.2"));
  await until("the calls", async () => dialled().length > 1);
  assert.deepEqual(dialled(), ["http://127.0.9.1:9", "http://127.0.9.2:9"]);
  await api.delete(resources.etcdClusters, "default", "confined");
});

test("an unlisted Service type stays where it is, and is given to no other Service", {
  skip,
}, async () => {
  const name = "exposed";
  const types = async (): Promise<unknown[]> =>
    (await owned<Service>(resources.services, name)).map(({ spec }) => spec?.type).sort();
  {
    await using _trusting = startOperator([noElection]);
    await api.create(
      resources.etcdClusters,
      make(name, { clientService: { type: "LoadBalancer" } }),
    );
    await settled(name, 1);
  }
  await using _operator = startOperator(confined);
  assert.equal(condition(await passOver(name), "Degraded"), "False AsExpected");
  await edit(name, { replicas: 2, memberServices: { type: "LoadBalancer" } });
  assert.equal(condition(await settled(name, 2), "Degraded"), "True ServiceRefused");
  assert.deepEqual(await types(), ["ClusterIP", "LoadBalancer"]);
  await edit(name, { memberServices: { type: "NodePort" } });
  await settled(name, 2);
  assert.deepEqual(await types(), ["ClusterIP", "LoadBalancer", "NodePort", "NodePort"]);
  await api.delete(resources.etcdClusters, "default", name);
});
