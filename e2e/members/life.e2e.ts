// Restarts, moves the leader, changes the pods, holds back a change and hibernates, under load.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { finalBackupName } from "../../src/operator/cluster/objects/index.ts";
import { conditionOf } from "../../src/operator/types/index.ts";
import { getsPodSettings, losesPodSettings } from "../parts/pod-settings.ts";
import {
  Backups,
  condition,
  execute,
  kubectlQuoin,
  on,
  RestartRecord,
  secondsSince,
  TestCluster,
  TestS3,
  until,
  useNamespace,
  Writers,
} from "../rig/index.ts";

const namespace = useNamespace("life", prepare);
const cluster = new TestCluster(namespace, "orders");
const backups = new Backups(namespace, "orders");
let s3: TestS3;

async function prepare(): Promise<void> {
  s3 = await TestS3.start(["backups"]);
  await s3.putSecret(namespace);
  await cluster.apply({ replicas: 3, storage: { size: "1Gi" } });
  await cluster.settled(3);
}
after(() => s3?.stop());

/** Runs the plugin and waits for the outcome. */
const quoin = (...args: string[]): Promise<string> =>
  execute([kubectlQuoin, "-n", namespace, ...args, "--wait", "--timeout=5m"]);

const podUids = async (): Promise<(string | undefined)[]> =>
  (await cluster.pods()).map((pod) => pod.metadata.uid);

/** A window of six hours that opens this many hours from now. */
function windowIn(hours: number): object[] {
  const timeZone = "Asia/Tokyo";
  const [start, end] = [hours, hours + 6].map((it) =>
    new Date(Date.now() + it * 3_600_000).toLocaleTimeString("en-GB", {
      timeZone,
      timeStyle: "short",
    }),
  );
  return [{ start, end, timeZone }];
}

const waitsFor = (reason: string): Promise<unknown> =>
  cluster.statusShows(reason, ({ conditions = [] }) =>
    conditions.some((it) => it.type === "Progressing" && it.reason === reason),
  );

test(
  "move-leader moves the leadership, and restart replaces the named pod",
  on(cluster, async (t) => {
    await using writers = new Writers(await cluster.access(), "requests/");
    await writers.progress(50);
    const { metadata } = await cluster.leader();
    const follower = (await cluster.pods()).find((pod) => pod.metadata.uid !== metadata.uid);
    const pod = follower?.metadata.name ?? "";
    assert.match(
      await quoin("move-leader", "orders", pod),
      RegExp(`${pod.slice(0, -2)} is the leader`),
    );
    await assert.rejects(quoin("restart", "orders", "nobody"), /orders .*member nobody/);
    await using record = new RestartRecord(cluster);
    t.diagnostic(await quoin("restart", "orders", pod));
    await writers.progress(50);
    assert.deepEqual(await record.stop(), [pod]);
    t.diagnostic(await writers.stop());
    await writers.assertNothingLost();
  }),
);

test(
  "members get another user, containers, volumes and variables, and a backup Job does too",
  on(cluster, (t) => getsPodSettings(cluster, t)),
);

test(
  "a failing init container stops the change at one member, and removing the settings repairs it",
  on(cluster, (t) => losesPodSettings(cluster, t)),
);

test(
  "a change waits for its window, reaches one member, and waits for approval",
  on(cluster, async (t) => {
    await using writers = new Writers(await cluster.access(), "held/");
    const before = await podUids();
    const changed = async (): Promise<number> =>
      (await podUids()).filter((uid) => !before.includes(uid)).length;
    await cluster.patch({
      updateStrategy: { type: "Supervised" },
      maintenanceWindows: windowIn(6),
      etcdOptions: { snapshotCount: 5000 },
    });
    await waitsFor("AwaitingWindow");
    assert.equal(await changed(), 0);
    await assert.rejects(quoin("approve", "orders"), /no change.* orders .*approval/);
    await cluster.patch({ maintenanceWindows: windowIn(-3) });
    await waitsFor("AwaitingApproval");
    assert.equal(await changed(), 1);
    t.diagnostic(await quoin("approve", "orders"));
    assert.equal(await changed(), 3);
    await writers.progress(50);
    t.diagnostic(await writers.stop());
    await writers.assertNothingLost();
  }),
);

test(
  "hibernation takes a last backup, pauses the schedule, and keeps every acknowledged write",
  on(cluster, async (t) => {
    const destination = s3.destination("backups", "life");
    await backups.makeSchedule("nightly", { schedule: "0 3 29 2 *", destination });
    const isSuspended = (wanted: boolean): Promise<boolean> =>
      until(`the CronJob's suspend to be ${wanted}`, async () => {
        const field = "jsonpath={.spec.suspend}";
        return (
          (await cluster.kubectl("get", "cronjob/nightly-backup", "-o", field)) === `${wanted}`
        );
      });
    await isSuspended(false);
    const ids = await cluster.memberIds();
    await using writers = new Writers(await cluster.access(), "hibernation/");
    await writers.progress(50);
    t.diagnostic(await quoin("hibernate", "on", "orders", "--schedule=nightly"));
    const asleep = await cluster.get();
    assert.deepEqual(await cluster.pods(), []);
    assert.equal(condition(asleep, "Ready"), "True Hibernated");
    assert.equal(condition(asleep, "Available"), "False Hibernated");
    assert.equal(conditionOf(asleep, "Degraded")?.status, "False");
    const { status } = await backups.readiness("nightly", "True UpToDate");
    assert.equal(status?.lastVerifiedBackup, asleep.status?.hibernation?.backup);
    await isSuspended(true);
    await assert.rejects(quoin("restart", "orders"), /orders is hibernated/);

    // A member starts with the template that it had, so this change must go on waiting.
    await cluster.patch({ etcdOptions: { snapshotCount: 6000 }, maintenanceWindows: windowIn(6) });
    const woken = performance.now();
    t.diagnostic(await quoin("hibernate", "off", "orders"));
    t.diagnostic(`hibernate off to Available: ${secondsSince(woken)}`);
    await writers.progress(50, 120);
    await waitsFor("AwaitingWindow");
    assert.doesNotMatch(JSON.stringify(await cluster.pods()), /snapshot-count=6000/);
    assert.deepEqual(await cluster.memberIds(), ids);
    await isSuspended(false);
    t.diagnostic(await writers.stop());
    await writers.assertNothingLost();
  }),
);

test(
  "the deletion of a hibernated cluster starts its members for the final backup",
  on(cluster, async (t) => {
    await cluster.etcdctl("put", "last", "word");
    const { header } = JSON.parse(await cluster.etcdctl("get", "last", "--write-out=json"));
    const finalBackup = { scheduleRef: { name: "nightly" } };
    await cluster.patch({ finalBackup, hibernation: { enabled: true, backup: null } });
    const asleep = await cluster.statusShows("the hibernation", (status) => {
      return status.hibernation?.phase === "Hibernated" && status.finalBackup?.ready === true;
    });
    const started = performance.now();
    await cluster.delete();
    t.diagnostic(`deleted with a final backup: ${secondsSince(started)}`);
    const { status } = await backups.succeeded(finalBackupName(asleep));
    assert.equal(status?.artifact?.revision, header.revision);
  }),
);
