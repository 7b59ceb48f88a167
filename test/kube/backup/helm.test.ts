// What the charts do only with an API server: upgrades, and the check of `helm test`.

import assert from "node:assert/strict";
import { cpSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { admin, findProgram } from "../../../rigs/kube/api-server.ts";
import { api, getCluster, skip as noServer, server } from "../../../rigs/kube/environment.ts";
import { until } from "../../../rigs/until.ts";
import { resources } from "../../../src/operator/types/index.ts";
import { helm, noHelm, parentChart, run } from "../../charts/helm.ts";
import { check } from "../rig/check.ts";
import "../rig/server.ts";

const skip = noServer || noHelm;
const access = (): string[] => [`--kubeconfig=${server.kubeconfig(admin)}`, "--namespace=default"];

/** Resolves to "done", or to Helm's error. */
async function upgradeTo(chart: string, release: string, ...flags: string[]): Promise<string> {
  const args = ["--install", release, chart, ...access(), ...flags];
  const { code, errors } = await helm("upgrade", ...args);
  return code === 0 ? "done" : errors;
}

const upgrade = (release: string, ...flags: string[]): Promise<string> =>
  upgradeTo("charts/etcd-cluster", release, ...flags);

async function kubectl(...args: string[]): Promise<void> {
  const program = findProgram("kubectl", "newest") ?? "kubectl";
  const cache = `--cache-dir=${server.folder}/kubectl`;
  const { code, errors } = await run(program, ...args, ...access(), cache);
  assert.equal(code, 0, errors);
}

function annotate(name: string, annotations: object): Promise<unknown> {
  return api.patch(resources.etcdClusters, "default", name, { metadata: { annotations } });
}

// The last of these tests deletes the definition of EtcdRestore.
test("helm upgrade refuses another name unless the old cluster is kept", { skip }, async () => {
  assert.equal(await upgrade("first"), "done");
  assert.match(await upgrade("first", "--set=name=second"), /name back to first/);
  await annotate("first", { "helm.sh/resource-policy": "keep" });
  assert.equal(await upgrade("first", "--set=name=second"), "done");
  for (const name of ["first", "second"]) {
    assert.equal((await getCluster(name)).metadata.deletionTimestamp, undefined);
  }
});

test("helm upgrade tells the clusters of a parent chart apart", { skip }, async () => {
  const name = "etcd-cluster";
  using app = parentChart({ name, alias: "main" }, { name, alias: "main-2" });
  const shop = (first: string, second: string) =>
    upgradeTo(app.path, "shop", `--set=main.name=${first},main-2.name=${second}`);
  assert.equal(await shop("orders", "events"), "done");
  assert.equal(await shop("orders", "events"), "done");
  assert.match(await shop("other", "events"), /name back to orders/);
  // An older chart did not write the annotation.
  for (const it of ["orders", "events"]) await annotate(it, { "quoin.dev/chart-path": null });
  assert.match(await shop("orders", "other"), /name back to events/);
  assert.equal(await shop("orders", "events"), "done");
});

test("helm upgrade tells apart two copies of the chart that have no alias", {
  skip,
}, async () => {
  using app = parentChart();
  for (const name of ["a", "b"]) {
    using part = parentChart({ name: "etcd-cluster" });
    writeFileSync(`${part.path}/Chart.yaml`, `{apiVersion: v2, name: ${name}, version: 1.0.0}`);
    cpSync(part.path, `${app.path}/charts/${name}`, { recursive: true });
  }
  const nested = (second: string) =>
    upgradeTo(app.path, "nested", `--set=a.etcd-cluster.name=one,b.etcd-cluster.name=${second}`);
  assert.equal(await nested("two"), "done");
  assert.equal(await nested("two"), "done");
  assert.match(await nested("other"), /name back to two/);
});

test("helm upgrade after kubectl scale says what to do, and that works", { skip }, async () => {
  assert.equal(await upgrade("scaled"), "done");
  await kubectl("scale", "etcdcluster/scaled", "--replicas=5");
  assert.match(await upgrade("scaled"), /set spec.replicas to 5/);
  await annotate("scaled", { "quoin.dev/chart-replicas": null });
  assert.match(await upgrade("scaled"), /set spec.replicas to 5/);
  assert.equal(await upgrade("scaled", "--set=spec.replicas=5"), "done");
  assert.equal(await upgrade("scaled", "--set=spec.replicas=3", "--force-conflicts"), "done");
  assert.equal((await getCluster("scaled")).spec.replicas, 3);
});

test("operator --check names a missing definition", { skip }, async () => {
  await kubectl("delete", "crd", "etcdrestores.quoin.dev", "--wait=false");
  const line = /^FAILED .*etcdrestores.quoin.dev .*missing.* crds\//m;
  await until("the check to name it", async () => line.test((await check(admin, true)).text));
});
