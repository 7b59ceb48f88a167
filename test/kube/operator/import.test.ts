// Tests the definition's rules and the admission policy of an import.

import assert from "node:assert/strict";
import { test } from "node:test";
import { api, make, skip } from "../../../rigs/kube/environment.ts";
import {
  type BootstrapImport,
  importFinalizer,
  resources,
} from "../../../src/operator/types/index.ts";
import { dryRunSays, gone } from "../rig/deletions.ts";
import "../rig/server.ts";

const clusters = resources.etcdClusters;

function importing(fields: Partial<BootstrapImport> = {}) {
  const asked = { endpoints: ["http://127.0.0.1:1"], skipBackup: true, ...fields };
  return make("moving", { paused: true, bootstrap: { import: asked } });
}

test("the definition refuses an import that contradicts itself", { skip }, async () => {
  const tried = (fields: Partial<BootstrapImport>) =>
    api.create(clusters, importing(fields), undefined, "dryRun");
  await tried({ endpoints: ["https://[::1]:2379", "https://etcd-0.etcd-headless:2379"] });
  for (const endpoint of ["etcd:2379", "http://etcd", "http://a:1,http://b:1", "http://a:1/"]) {
    await assert.rejects(tried({ endpoints: [endpoint] }), /write an endpoint as/);
  }
  await assert.rejects(tried({ endpoints: ["http://a:1", "https://b:1"] }), /begin all endpoints/);
  await assert.rejects(tried({ skipBackup: false }), /either name a schedule/);
  await assert.rejects(tried({ revisionBump: 1 }), /remove tlsSecretRef and revisionBump/);
  await assert.rejects(tried({ mode: "Snapshot", takeOver: true }), /remove backup, takeOver/);
});

test("a running import keeps its spec, and is deleted only in the background", {
  skip,
}, async () => {
  const patch = (body: object) => api.patch(clusters, "default", "moving", body);
  const enter = async (phase: string) =>
    api.replaceStatus(clusters, { ...(await patch({})), status: { import: { phase } } });
  await api.create(clusters, importing());
  await patch({ metadata: { finalizers: [importFinalizer] } });
  await enter("TakingOver");
  for (const bootstrap of [null, { import: null }, { import: { mode: "Snapshot" } }]) {
    await assert.rejects(patch({ spec: { bootstrap } }), /keep bootstrap.import/);
  }
  await dryRunSays(/have left .*old cluster/, "etcdcluster/moving", "--cascade=foreground");
  await enter("Completed");
  await patch({ metadata: { finalizers: null }, spec: { bootstrap: null } });
  await api.delete(clusters, "default", "moving");
  await gone("moving");
});
