// Tests what waiting costs, and that a long wait delays nothing that matters.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import {
  conditionOf,
  type EtcdBackup,
  type Pod,
  resources,
} from "../../../src/operator/types/index.ts";
import { Site } from "./site.ts";

/** A hundredth of what 100 clusters may cause in a minute. */
const requestsMax = 9;
const plain = { tls: { client: { mode: "Disabled" }, peer: { mode: "Disabled" } } };
const clusterRef = { name: "a" };
const destination = { pvc: { claimName: "backups" } };

async function assertCheap(t: TestContext, site: Site): Promise<void> {
  await site.run(240);
  const waiting = await site.run(480);
  await site.start();
  // A new operator lists each kind, and reads what it does not watch once.
  await site.run(1);
  const restarted = await site.run(240);
  t.diagnostic(`requests a minute: ${waiting}; after a restart ${restarted}`);
  assert.ok(waiting > 0 && waiting <= requestsMax, `${waiting} requests a minute`);
  assert.ok(restarted <= requestsMax, `${restarted} requests a minute after a restart`);
}

async function form(site: Site, spec: object = plain, name = "a"): Promise<void> {
  site.create(name, spec);
  await site.runUntil("the members", () => site.reason(name, "Progressing") === "Stable");
}

async function started(hasRoom = true): Promise<Site> {
  const site = new Site();
  site.hasRoom = hasRoom;
  await site.start();
  return site;
}

const stuck = (site: Site): Promise<number> =>
  site.runUntil("the stuck Job", () => site.reason("a", "Degraded") === "SeedJobStuck");

test("an unschedulable new cluster is cheap, and continues as soon as its pod is scheduled", async (t) => {
  await using site = await started(false);
  site.create("a");
  await stuck(site);
  await assertCheap(t, site);
  assert.equal(conditionOf(site.cluster("a"), "Stalled")?.status, "True");
  site.hasRoom = true;
  await site.run(2);
  assert.notEqual(site.reason("a", "Degraded"), "SeedJobStuck");
});

test("an unschedulable cluster with a user, a schedule and a backup is cheap", async (t) => {
  await using site = await started(false);
  site.create("a");
  const metadata = { name: "one" };
  const schedule = { clusterRef, destination, schedule: "@daily", continuous: {} };
  site.api.put(resources.etcdUsers, { metadata, spec: { clusterRef } });
  site.api.put(resources.etcdBackupSchedules, { metadata, spec: schedule });
  site.api.put(resources.etcdBackups, { metadata, spec: { clusterRef, destination } });
  await stuck(site);
  await assertCheap(t, site);
  assert.equal(site.api.find<EtcdBackup>(resources.etcdBackups, "one")?.status?.phase, "Pending");
});

test("a restore into an unschedulable cluster is cheap", async (t) => {
  await using site = await started(false);
  const source = { location: { ...destination, key: "default/old/one.db" } };
  const clusterSpec = { replicas: 3, storage: { size: "1Gi" } };
  const spec = { mode: "NewCluster", clusterRef, clusterSpec, source };
  site.api.put(resources.etcdRestores, { metadata: { name: "one" }, spec });
  await site.runUntil("a pod", () => site.api.all(resources.pods).length > 0);
  await assertCheap(t, site);
});

test("a cluster that loses all its nodes has its incident in time, and is cheap then", async (t) => {
  await using site = await started();
  await form(site, {});
  await site.run(300);
  site.drain();
  const seconds = await site.runUntil("an incident", () => !!site.cluster("a").status?.incident);
  t.diagnostic(`an incident: ${seconds} s`);
  assert.ok(seconds <= 23, `${seconds} s`);
  await assertCheap(t, site);
});

test("a long wait for one member delays nothing that only the others report", async (t) => {
  await using site = await started();
  await form(site);
  const [gone, ...others] = site.api.all<Pod>(resources.pods);
  assert.ok(gone);
  site.drain([gone]);
  await assertCheap(t, site);
  const status = () => site.cluster("a").status ?? {};
  const within = async (limit: number, what: string, holds: () => boolean): Promise<void> => {
    const seconds = await site.runUntil(what, holds);
    t.diagnostic(`${what}: ${seconds} s`);
    assert.ok(seconds <= limit, `${what} took ${seconds} s`);
  };

  const { leader = "", members = [] } = status();
  const next = members.find((it) => it.healthy && !it.leader);
  assert.ok(next?.id);
  await site.etcd.moveLeader(`http://${leader}`, next.id);
  await within(3, "an election", () => status().leader === next.name);

  site.etcd.stop(leader);
  await within(26, "an incident", () => status().incident !== undefined);
  await assertCheap(t, site);
  for (const pod of others) site.etcd.start(pod);
  await within(5, "the quorum's return", () => status().incident === undefined);
});

test("a waiting cluster misses a Secret after two minutes, or at an annotation", async () => {
  await using site = await started(false);
  site.create("a");
  await stuck(site);
  const secret = () => site.api.find(resources.secrets, "a-server");
  const annotate = (): Promise<number> => {
    const metadata = { name: "a", annotations: { "quoin.dev/refresh": "1" } };
    site.api.put(resources.etcdClusters, { ...site.cluster("a"), metadata });
    return site.run(1);
  };
  for (const ask of [() => site.run(135), annotate]) {
    await site.run(600);
    site.api.remove(secret() ?? assert.fail("no Secret"));
    const { length } = site.api.changes;
    await ask();
    const written = site.api.changes
      .slice(length)
      .map(({ object }) => JSON.stringify(object.status));
    assert.match(written.join(), /a-server/);
    await site.runUntil("the Secret", () => secret() !== undefined);
  }
});

test("a new operator reconciles an incident first, and a change goes before routine checks", async (t) => {
  await using site = await started();
  const names = [..."abcdefghijklmnop"];
  for (const name of names) await form(site, { ...plain, replicas: 1 }, name);
  site.etcd.stop(site.cluster("p").status?.leader ?? "");
  await site.runUntil("an incident", () => !!site.cluster("p").status?.incident);
  const { mock } = t.mock.method(site.etcd, "status");
  const place = (name: string): number =>
    mock.calls.map((call) => new URL(call.arguments[0]).hostname[0]).indexOf(name);
  await site.start();
  await site.run(1);
  assert.ok(place("p") >= 0 && place("p") < place("e"), `place ${place("p")}`);

  mock.resetCalls();
  site.clock.advance(15_000);
  const metadata = { name: "o", annotations: { changed: "yes" } };
  site.api.put(resources.etcdClusters, { ...site.cluster("o"), metadata });
  await site.run(1);
  assert.ok(place("o") >= 0 && place("o") < place("i"), `place ${place("o")}`);
});

test("a confined import that waits finds the user's pod, which no watch reports", async (t) => {
  await using site = new Site();
  await site.start();
  const endpoints = ["http://127.0.9.1:9"];
  site.create("a", { ...plain, bootstrap: { import: { mode: "Snapshot", endpoints } } });
  await site.runUntil("the refusal", () => site.reason("a", "Degraded") === "ImportRefused");
  await site.run(60);
  const { mock } = t.mock.method(site.etcd, "status");
  const status = { phase: "Running", podIP: "127.0.9.1" };
  site.api.put(resources.pods, { metadata: { name: "old-0" }, status });
  await site.run(15);
  assert.equal(mock.calls[0]?.arguments[0], endpoints[0]);
});
