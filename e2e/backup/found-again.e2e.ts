// Loses a whole namespace twice, and gets the data back from the same files and an encrypted bucket.

import assert from "node:assert/strict";
import { test } from "node:test";
import { generateX25519Identity } from "age-encryption";
import { Backups, kubectl, on, prepareNamespace, TestCluster, useVault } from "../rig/index.ts";

const vault = useVault("found-again");
const { namespace } = vault;
const orders = new TestCluster(namespace, "orders");
const backups = new Backups(namespace, orders.name);
const identity = await generateX25519Identity();

/** Applies what a user keeps in Git, with the Secrets. Waits for the schedule's first backup. */
async function applyFiles(): Promise<void> {
  await vault.putSecret();
  const metadata = { name: "backup-key", namespace };
  const secret = { apiVersion: "v1", kind: "Secret", metadata, stringData: { identity } };
  await kubectl(["apply", "-f", "-"], JSON.stringify(secret));
  const destination = vault.destination("production");
  const encryption = { identitySecretRef: { name: metadata.name } };
  const restore = { source: { location: destination }, ifNoBackup: "StartEmpty", encryption };
  await orders.apply({
    replicas: 1,
    storage: { size: "1Gi" },
    bootstrap: { existingVolumes: "Adopt", restore },
  });
  const timing = { schedule: "@yearly", immediate: true, retention: { keepLast: 2 } };
  await backups.makeSchedule("daily", { destination, encryption, ...timing });
  await orders.settled(1);
  await backups.succeeded("daily-immediate");
}

async function writeAndBackUp(day: string): Promise<void> {
  await orders.etcdctl("put", day, "sold");
  await backups.runNow("daily", day);
  await backups.succeeded(day);
}

test(
  "the same files start empty on the first day, and bring the data back twice",
  on(orders, async () => {
    await applyFiles();
    assert.ok((await orders.get()).status?.startedEmpty);
    const days = ["day-1"];
    const earlier: unknown[] = [];
    await writeAndBackUp("day-1");
    for (const day of ["day-2", "day-3"]) {
      const { lineage } = (await orders.get()).status ?? {};
      earlier.push(lineage);
      await prepareNamespace(namespace);
      await applyFiles();
      assert.equal((await orders.get()).status?.ancestors?.[0], lineage);
      const keys = await orders.etcdctl("get", "day-", "--prefix", "--keys-only");
      assert.deepEqual(keys.split(/\s+/).filter(Boolean), days);
      await writeAndBackUp(day);
      days.push(day);
    }

    // Of each earlier cluster, retention has left only the last backup, which stays for a week.
    const { lineage } = (await orders.get()).status ?? {};
    const stored = await backups.stored();
    const shown = stored.map((it) => [it.lineage, it.state, it.recipients?.length]);
    const wanted = [...earlier, lineage, lineage].map((it) => [it, "Verified", 1]);
    assert.deepEqual(shown.sort(), wanted.sort());
    assert.doesNotMatch(await orders.kubectl("get", "jobs", "-o", "name"), /look-up-|backup-list-/);
  }),
);
