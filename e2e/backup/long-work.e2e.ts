// Tests what a default cluster does with growing history, and what users see of work that takes long.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { after, test } from "node:test";
import { Hopeless } from "../../rigs/until.ts";
import { Client } from "../../src/client/index.ts";
import {
  Backups,
  condition,
  execute,
  kubectlQuoin,
  on,
  Restores,
  TestCluster,
  TestS3,
  until,
  useNamespace,
} from "../rig/index.ts";

let s3: TestS3;
const namespace = useNamespace("long-work", async () => {
  s3 = await TestS3.start(["backups"]);
  await s3.putSecret(namespace);
});
after(() => s3.stop());

const cluster = new TestCluster(namespace, "busy");
const backups = new Backups(namespace, cluster.name);
const restores = new Restores(namespace);
const mebibyte = 2 ** 20;

const plugin = (...args: string[]): Promise<string> =>
  execute([kubectlQuoin, "-n", namespace, ...args]);

test(
  "history of twice the quota is compacted, and current data near the quota is reported",
  on(cluster, async () => {
    await cluster.apply({ replicas: 1, storage: { size: "1Gi" } });
    await cluster.settled(1);
    await backups.begin("empty", { destination: s3.destination("backups") });
    await backups.succeeded("empty");
    using client = new Client(await cluster.access());
    // A burst can outrun a compaction. The leader then clears the alarm by itself.
    const overwrite = (bytes: number) =>
      until("room for a write", () =>
        client.kv.put("busy", randomBytes(bytes)).catch((error: Error) => {
          if (error.message.includes("database space exceeded")) throw error;
          throw new Hopeless(error.message, { cause: error });
        }),
      );
    for (let i = 0; i < 400; i++) await overwrite(mebibyte);
    await until(
      "the Event",
      async () => /HistoryCompacted/.test(await cluster.kubectl("get", "events")),
      180,
      1_000,
    );
    assert.match(await plugin("status", cluster.name), /Quota +\S+ \S+ of 204.8 MiB used/);

    // On a busy machine, these puts could reach the quota before a compaction has freed the last history.
    const { header } = await overwrite(0);
    await client.kv.compact(header?.revision ?? 0, { physical: true });
    for (let i = 0; i < 170; i++) await client.kv.put(`key ${i}`, randomBytes(mebibyte));
    assert.equal(
      condition(await cluster.reaches("Degraded", "True"), "Degraded"),
      "True DatabaseNearQuota",
    );
  }),
);

test(
  "a restore shows how far its safety backup is, and can be cancelled",
  on(cluster, async () => {
    const slow = await s3.slow(mebibyte);
    const safetyBackup = { destination: s3.destination("backups", undefined, slow.endpoint) };
    await restores.begin("undo", cluster.name, {
      source: { backupRef: { name: "empty" } },
      safetyBackup,
    });
    const { message, progress } = await until(
      "figures",
      async () => {
        const { status } = await restores.get("undo");
        return status?.progress?.remainingSeconds !== undefined && status;
      },
      180,
      1_000,
    );
    assert.match(message ?? "", /upload: \S+ \S+ of \S+ MiB, \d+ %, about \d+ \w+ left/);
    assert.ok((progress?.totalBytes ?? 0) > 170 * mebibyte);
    const second = ["restore", cluster.name, "--backup=empty", "--in-place", "--wait"];
    await assert.rejects(plugin(...second));
    assert.match(await cluster.kubectl("get", "etcdrestores"), /Rejected .*\(SafetyBackup\)/);
    const printed = await plugin("restore", cluster.name, "--cancel", "--wait");
    assert.match(printed, /Failed: Cancelled by spec.cancel/);
    await assert.rejects(plugin("restore", cluster.name, "--cancel"), /nothing to cancel/);
  }),
);

test(
  "a restore that the cluster has taken says why it waits, and can be cancelled",
  on(cluster, async () => {
    const { status: before } = await cluster.get();
    const job = { nodeSelector: { absent: "true" } };
    await restores.begin("stuck", cluster.name, {
      source: { backupRef: { name: "empty" } },
      safetyBackup: { skip: true },
      job,
    });
    await until(
      "the reason",
      async () => /Unschedulable/.test((await restores.get("stuck")).status?.message ?? ""),
      180,
      1_000,
    );
    await plugin("restore", cluster.name, "--cancel", "--wait");
    assert.equal((await cluster.settled(1)).status?.clusterID, before?.clusterID);
    await until("its volume to go", async () => (await cluster.volumes()).length === 1);
  }),
);
