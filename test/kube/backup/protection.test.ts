// Tests the admission policies of deletions.

import assert from "node:assert/strict";
import { test } from "node:test";
import { api, make, skip } from "../../../rigs/kube/environment.ts";
import { resources } from "../../../src/operator/types/index.ts";
import { dryRunSays, finalBackup, gone, kubectl, makeNamespace, remove } from "../rig/deletions.ts";
import "../rig/server.ts";

test("a second tool can apply the policies without a conflict", { skip }, async () => {
  const said = await kubectl("apply", "--server-side", "-f", "charts/quoin/policies");
  assert.equal(said.match(/serverside-applied/g)?.length, 6, said);
});

test("deletionProtection holds for the cluster and its namespace until it is off", {
  skip,
}, async () => {
  await makeNamespace("guarded");
  await makeNamespace("empty");
  await api.create(resources.etcdClusters, make("free", { paused: true }, "guarded"));
  const spec = { paused: true, deletionProtection: true };
  await api.create(resources.etcdClusters, make("kept", spec, "guarded"));
  const refusal = /spec.deletionProtection .*false.* EtcdCluster kept /;
  await dryRunSays(refusal, "-n=guarded", "etcdcluster/kept");
  await dryRunSays(refusal, "namespace/guarded");
  assert.match(await remove("namespace/guarded"), refusal);
  assert.match(await remove("namespace/empty"), /^namespace "empty" deleted/);
  assert.match(await remove("-n=guarded", "etcdcluster", "--all"), refusal);
  await gone("free", "guarded");
  const off = { spec: { deletionProtection: false } };
  await api.patch(resources.etcdClusters, "guarded", "kept", off);
  await dryRunSays(/^namespace "guarded" deleted/, "namespace/guarded");
  await remove("namespace/guarded");

  // Protection that comes too late must not block the namespace for ever.
  await api.patch(resources.etcdClusters, "guarded", "kept", { spec });
  await dryRunSays(/"kept" deleted/, "-n=guarded", "etcdcluster/kept");
  await remove("-n=guarded", "etcdcluster/kept");
  await gone("kept", "guarded");
});

test("finalBackup needs a schedule's name and a deletion in the background", {
  skip,
}, async () => {
  const bad = api.create(resources.etcdClusters, make("fore", finalBackup("Nightly")));
  await assert.rejects(bad, /finalBackup.scheduleRef.name .*EtcdBackupSch/);
  await api.create(resources.etcdClusters, make("fore", finalBackup("nightly")));
  await dryRunSays(/--cascade=background/, "etcdcluster/fore", "--cascade=foreground");
  await api.delete(resources.etcdClusters, "default", "fore");
  await gone("fore");
});
