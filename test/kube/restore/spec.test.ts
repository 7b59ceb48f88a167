// Tests the validation rules of EtcdRestore and spec.bootstrap.restore.

import assert from "node:assert/strict";
import { test } from "node:test";
import { api, edit, make, skip } from "../../../rigs/kube/environment.ts";
import { KubeError } from "../../../src/operator/runtime/index.ts";
import { resources } from "../../../src/operator/types/index.ts";
import { location, makeRestore } from "../rig/objects.ts";
import "../rig/server.ts";

const cluster = { replicas: 1, storage: { size: "1Gi" } };
const s3 = { bucket: "b" };
const refusals: [what: string, name: string, spec: object, message: RegExp][] = [
  ["two sources", "bad", { source: { location, backupRef: { name: "a" } } }, /exactly one source/],
  ["no source", "bad", { source: {} }, /exactly one source/],
  ["no storage", "bad", { source: { location: { key: "a" } } }, /exactly one storage/],
  ["two storages", "bad", { source: { location: { ...location, s3 } } }, /exactly one storage/],
  ["an absolute key", "bad", { source: { location: { s3, key: "/a" } } }, /key/],
  [
    "a key and a lineage",
    "bad",
    { source: { location: { ...location, lineage: "x" } } },
    /remove location.key/,
  ],
  [
    "a checksum of no file",
    "bad",
    { source: { location: { s3, checksum: `sha256:${"0".repeat(64)}` } } },
    /add location.key/,
  ],
  [
    "a cluster without its namespace",
    "bad",
    { source: { location: { s3, cluster: "db" } } },
    /location.cluster/,
  ],
  [
    "a private key as a recipient",
    "bad",
    { encryption: { recipients: ["AGE-SECRET-KEY-1X"] } },
    /^(?!.*AGE-SECRET).*write one public key/,
  ],
  ["a long name", `a${"b".repeat(45)}`, {}, /named <name>-safety/],
  ["a spec in place", "bad", { clusterSpec: cluster }, /give clusterSpec/],
  ["a new cluster without a spec", "bad", { mode: "NewCluster" }, /give clusterSpec/],
  [
    "a safety backup of nothing",
    "bad",
    { mode: "NewCluster", clusterSpec: cluster, safetyBackup: { skip: true } },
    /remove safetyBackup/,
  ],
  [
    "a consent for a new cluster",
    "bad",
    { mode: "NewCluster", clusterSpec: cluster, sourceCluster: "shop/other" },
    /remove sourceCluster/,
  ],
  [
    "a cancelled new cluster",
    "bad",
    { mode: "NewCluster", clusterSpec: cluster, cancel: true },
    /cancel .*mode InPlace/,
  ],
  ["another mode", "bad", { mode: "Sideways" }, /mode/],
];
for (const [what, name, spec, message] of refusals) {
  test(`the API server refuses an EtcdRestore with ${what}`, { skip }, async () => {
    await refused(api.create(resources.etcdRestores, makeRestore(name, spec)), message);
  });
}

test("the API server keeps what was asked for, and checks spec.bootstrap.restore", {
  skip,
}, async () => {
  const change = (name: string, spec: object) =>
    api.patch(resources.etcdRestores, "default", name, { spec });
  await api.create(resources.etcdRestores, makeRestore("kept", { revisionBump: 5 }));
  const fresh = makeRestore("fresh", { mode: "NewCluster", clusterSpec: cluster });
  await api.create(resources.etcdRestores, fresh);
  for (const [name, spec] of [
    ["kept", { clusterRef: { name: "other" } }],
    ["kept", { source: { location: { key: "2.db" } } }],
    ["kept", { revisionBump: 6 }],
    ["kept", { revisionBump: null }],
    ["kept", { skipHashCheck: true }],
    ["kept", { sourceCluster: "shop/other" }],
    ["kept", { job: { scratchSize: "1Gi" } }],
    ["kept", { safetyBackup: { skip: true } }],
    ["fresh", { clusterSpec: { replicas: 3 } }],
    ["fresh", { mode: "InPlace", clusterSpec: null }],
  ] as const) {
    await refused(change(name, spec), /new EtcdRestore instead/);
  }
  await change("kept", { cancel: true });
  await refused(change("kept", { cancel: null }), /cannot be taken back/);
  for (const name of ["kept", "fresh"]) await api.delete(resources.etcdRestores, "default", name);
  const restore = { source: { backupRef: { name: "a" }, location } };
  await refused(
    api.create(resources.etcdClusters, make("bad", { bootstrap: { restore } })),
    /at most one source/,
  );
  const good = { source: { location }, revisionBump: 0, job: { scratchSize: "1Gi" } };
  const asked = make("first", { paused: true, bootstrap: { restore: good } });
  const made = await api.create(resources.etcdClusters, asked);
  assert.deepEqual(made.spec.bootstrap, { restore: good });
  await edit("first", { bootstrap: null });
  await api.delete(resources.etcdClusters, "default", "first");
});

test("ifNoBackup StartEmpty needs a bucket without a key, and has no default", {
  skip,
}, async () => {
  const create = (restore: object) =>
    api.create(resources.etcdClusters, make("a", { bootstrap: { restore } }), undefined, "dryRun");
  const ifNoBackup = "StartEmpty";
  for (const [source, message] of [
    [{ location: { s3, key: "a.db" } }, /give a source.location without key/],
    [{ scheduleRef: { name: "a" } }, /give a source.location without key/],
    [{ location: { pvc: location.pvc } }, /volume .*empty/],
  ] as const) {
    await refused(create({ source, ifNoBackup }), message);
    await create({ source, ifNoBackup: "Wait" });
  }
  const source = { location: { s3, cluster: "shop/db", lineage: "x" } };
  // A default would change the digest of every stored spec.bootstrap.restore.
  for (const restore of [{ source }, { source, ifNoBackup }]) {
    assert.deepEqual((await create(restore)).spec.bootstrap, { restore });
  }
});

test("bootstrap.restore needs no source, except for a standby", { skip }, async () => {
  const create = (restore: object) =>
    api.create(resources.etcdClusters, make("a", { bootstrap: { restore } }), undefined, "dryRun");
  const ifNoBackup = "StartEmpty";
  const settings = {
    encryption: { identitySecretRef: { name: "k" } },
    job: { scratchSize: "1Gi" },
  };
  const target = { source: { targetRevision: 5, history: "h1" } };
  for (const restore of [{}, { ifNoBackup }, { ifNoBackup, ...settings }, target]) {
    const { spec } = await create(restore);
    assert.deepEqual(spec.bootstrap, { restore: { source: {}, ...restore } });
  }
  await refused(create({ standby: {} }), /give a standby a source/);
  await refused(create({ ifNoBackup, ...target }), /must not start empty/);
  await refused(create({ source: { targetIndex: 5, history: "h1" } }), /needs its location.key/);
  const request = makeRestore("bad", { source: undefined });
  await refused(api.create(resources.etcdRestores, request), /spec.source: Required/);
});

async function refused(request: Promise<unknown>, message: RegExp): Promise<void> {
  await assert.rejects(request, (error) => {
    assert.ok(error instanceof KubeError);
    assert.equal(error.status, 422);
    assert.match(error.message, message);
    return true;
  });
}
