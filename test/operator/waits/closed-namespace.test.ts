// Tests the metrics of a namespace in which the operator loses its Role, as when the namespace is deleted.

import assert from "node:assert/strict";
import { test } from "node:test";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { resources } from "../../../src/operator/types/index.ts";
import { done } from "../backup/records.ts";
import { Site } from "./site.ts";

const plain = { tls: { client: { mode: "Disabled" }, peer: { mode: "Disabled" } } };
const kinds = [resources.etcdClusters, resources.etcdBackupSchedules, resources.etcdBackups];

/** Starts a cluster with a schedule and a manual backup. Returns a reader of their series' names and labels. */
async function serve(site: Site): Promise<() => Promise<string[]>> {
  const [port] = await freePorts(1);
  await site.start("--watch-namespaces=default", `--metrics-bind-address=127.0.0.1:${port}`);
  site.create("a", plain);
  await site.runUntil("the members", () => site.reason("a", "Progressing") === "Stable");
  const spec = { clusterRef: { name: "a" }, destination: { pvc: { claimName: "backups" } } };
  const metadata = { name: "one" };
  site.api.put(resources.etcdBackupSchedules, { metadata, spec: { ...spec, schedule: "@daily" } });
  const { status } = done("one", 1, "verified");
  site.api.put(resources.etcdBackups, { metadata, spec, status });
  await site.run(5);
  const series = async (): Promise<string[]> => {
    const page = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
    return (page.match(/^\w+\{namespace="default".*\}/gm) ?? []).sort();
  };
  const shown = (await series()).join("\n");
  for (const part of [/^quoin_cluster_available/m, /schedule="one"/, /schedule=""/])
    assert.match(shown, part);
  return series;
}

function deleteAll({ api }: Site): void {
  for (const object of kinds.flatMap((kind) => api.all(kind))) api.remove(object);
}

const deletions: Record<string, (site: Site) => void> = {
  "its watches still report the deletions": deleteAll,
  "its watches have ended before": (site) => site.api.endWatches(),
};

for (const [when, happen] of Object.entries(deletions)) {
  test(`a namespace that has lost its Role has no series, if ${when}`, async () => {
    await using site = new Site();
    const series = await serve(site);
    site.api.isForbidden = true;
    happen(site);
    await site.run(60);
    site.warnings.length = 0;
    assert.deepEqual(await series(), []);
  });
}

test("all series return with the Role, also those of a backup that has ended", async () => {
  await using site = new Site();
  const series = await serve(site);
  const before = await series();
  site.api.isForbidden = true;
  site.api.endWatches();
  await site.run(60);
  site.api.isForbidden = false;
  await site.run(60);
  site.warnings.length = 0;
  assert.deepEqual(await series(), before);
});
