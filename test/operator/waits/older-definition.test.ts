// Tests a whole operator under a CRD that drops status.problems and status.backups.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { timeText } from "../../../src/operator/runtime/index.ts";
import { resources } from "../../../src/operator/types/index.ts";
import { Site } from "./site.ts";

/** A cluster that serves, and has a warning. */
async function warned(t: TestContext, spec: object = {}): Promise<Site> {
  const site = new Site();
  const put = site.api.put.bind(site.api);
  t.mock.method(site.api, "put", (...[resource, object, mode]: Parameters<typeof put>) => {
    if (resource.kind !== "EtcdCluster" || !object.status) return put(resource, object, mode);
    const kept = {
      ...object,
      status: { ...object.status, problems: undefined, backups: undefined },
    };
    // An API server announces no write that changes nothing.
    const isSame = JSON.stringify(kept) === JSON.stringify(site.cluster("a"));
    return isSame ? structuredClone(site.cluster("a")) : put(resource, kept, mode);
  });
  await site.start();
  const maintenanceWindows = [{ start: "02:00", end: "04:00", timeZone: "No/Where" }];
  const tls = { client: { mode: "Disabled" }, peer: { mode: "Disabled" } };
  site.create("a", { tls, maintenanceWindows, ...spec });
  await site.runUntil("the members", () => site.reason("a", "Ready") === "Serving");
  return site;
}

test("a wait with a problem stays cheap", async (t) => {
  await using site = await warned(t);
  site.drain();
  await site.run(240);
  const requests = await site.run(240);
  assert.ok(requests <= 15, `${requests} requests a minute`);
});

test("a deletion that waits for its final backup does not write in a loop", async (t) => {
  await using site = await warned(t, { finalBackup: { scheduleRef: { name: "none" } } });
  const metadata = { name: "a", deletionTimestamp: timeText(site.clock.wallMs()) };
  site.api.put(resources.etcdClusters, { ...site.cluster("a"), metadata });
  await site.runUntil("the wait", () => site.reason("a", "Degraded") === "FinalBackupFailed");
  const requests = await site.run(60);
  assert.ok(requests <= 100, `${requests} requests a minute`);
});
