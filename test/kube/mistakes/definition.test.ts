// Tests the operator under an older definition.

import assert from "node:assert/strict";
import { test } from "node:test";
import { operatorToken } from "../../../rigs/kube/api-server.ts";
import {
  api,
  applyAll,
  condition,
  edit,
  getCluster,
  make,
  owned,
  passOver,
  podUids,
  settled,
  skip,
  startOperator,
} from "../../../rigs/kube/environment.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { until } from "../../../rigs/until.ts";
import { type EtcdCluster, resources } from "../../../src/operator/types/index.ts";
import { describeCluster } from "../../../src/plugin/status/describe.ts";
import { Issuer } from "../../operator/tls/issuers.ts";
import { check } from "../rig/check.ts";
import "../rig/server.ts";

const secretRef = { name: "own-members" };
const clientSecretRef = { name: "own-admin" };
const off = { mode: "Disabled" };

/** spec.tls by the name of the cluster. */
const tlsSpecs: Record<string, object | undefined> = {
  untouched: { certificateDuration: "100h" },
  usual: undefined,
  bare: { client: off },
  plain: { client: off, peer: off },
  hosts: { client: { extraHosts: ["etcd.example.com"] } },
  given: {
    client: { mode: "Secret", secretRef, clientSecretRef },
    peer: { mode: "Secret", secretRef },
  },
};
const names = Object.keys(tlsSpecs);

async function install(definition: "old" | "new"): Promise<void> {
  const isOld = definition === "old";
  await applyAll(isOld ? "test/kube/testdata/old-version/crd.yaml" : "manifests/install.yaml");
  await until(`the ${definition} definition to be served`, async () => {
    return ((await getCluster("untouched")).status?.tls === undefined) === isOld;
  });
}

async function createAll(): Promise<EtcdCluster[]> {
  await using _operator = startOperator(["--leader-elect=false"]);
  const issuer = new Issuer(Date.now());
  for (const { name } of [secretRef, clientSecretRef]) {
    const secret = issuer.issue(name, ["*.given-peer.default.svc"], Date.now());
    await api.create(resources.secrets, { ...secret, metadata: { name, namespace: "default" } });
  }
  const made: EtcdCluster[] = [];
  for (const name of names) {
    await api.create(resources.etcdClusters, make(name, { tls: tlsSpecs[name] }));
    made.push(await settled(name, 1));
  }
  return made;
}

/** Event, metric and `helm test` name the definition. */
async function assertReported(metricsPort: number): Promise<void> {
  await until("an event for every cluster", async () => {
    const { items } = await api.list(resources.events, { namespace: "default" });
    const told = items.filter((e) =>
      /DefinitionOutdated.*etcdclusters.quoin.dev/.test(JSON.stringify(e)),
    );
    return [...names, "fresh"].every((n) => told.some((e) => e.metadata.name.startsWith(`${n}.`)));
  });
  const metrics = await (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text();
  assert.match(metrics, /_outdated\{.*name="usual",definition="etcdclusters.quoin.dev"\} 1$/m);
  const view = { cluster: await getCluster("usual"), schedules: [], backups: [], restores: [] };
  assert.match(describeCluster(view, Date.now()), /WARNING.*definition-outdated.md/);
  const { text } = await check(operatorToken, true);
  assert.match(text, /^FAILED .*etcdclusters.quoin.dev.*\n.*status.tls.*\n.* apply /m);
}

test("under an older definition nothing is written, and the new one heals without a restart", {
  skip,
}, async () => {
  const before = await createAll();
  const untouchable = () =>
    Promise.all([
      ...names.filter((name) => name !== "bare").map(podUids),
      api.get(resources.secrets, "default", "hosts-server"),
    ]);
  const podsAndSecret = await untouchable();
  await install("old");
  // A write makes the loss final.
  for (const name of names.slice(1)) {
    await api.patch(resources.etcdClusters, "default", name, {
      metadata: { labels: { a: "b" } },
    });
  }
  const [set] = await owned(resources.statefulSets, "bare");
  await api.delete(resources.statefulSets, "default", set?.metadata.name ?? "");
  await api.create(resources.etcdClusters, make("fresh", {}));
  const stored = () => Promise.all([...names, "fresh"].map(getCluster));
  const hidden = await stored();

  const [port = 0] = await freePorts(1);
  await using operator = startOperator([
    "--leader-elect=false",
    `--metrics-bind-address=127.0.0.1:${port}`,
  ]);
  await assertReported(port);
  assert.match(operator.log.join(""), /definition is outdated.*etcdclusters.quoin.dev/);
  assert.deepEqual(await stored(), hidden);
  assert.deepEqual(await owned(resources.volumes, "fresh"), []);

  await install("new");
  assert.equal((await settled("fresh", 1)).status?.tls?.client, "Operator");
  for (const name of ["hosts", "given"]) {
    const asking = await passOver(name);
    assert.equal(condition(asking, "Degraded"), "True InvalidSpec");
    assert.equal(condition(asking, "Available"), "True QuorumHealthy");
    await edit(name, { tls: tlsSpecs[name] });
  }
  for (const { metadata, status } of before) {
    await passOver(metadata.name);
    const healed = await settled(metadata.name, 1);
    assert.deepEqual(healed.status?.tls, status?.tls, metadata.name);
    assert.equal(healed.status?.defaultQuotaBytes, 214_748_365);
  }
  assert.deepEqual((await getCluster("untouched")).spec.tls, tlsSpecs["untouched"]);
  assert.deepEqual(await untouchable(), podsAndSecret);
});
