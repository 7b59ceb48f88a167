// A small backup is restored under a tight ResourceQuota, and a large one is refused by a small volume.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Client } from "../../src/client/index.ts";
import { conditionOf } from "../../src/operator/types/index.ts";
import {
  Backups,
  condition,
  execute,
  kubectlQuoin,
  on,
  prepareNamespace,
  Restores,
  TestCluster,
  useVault,
} from "../rig/index.ts";

const vault = useVault("restore-sizes");
const { namespace } = vault;
const orders = new TestCluster(namespace, "orders");
const copy = new TestCluster(namespace, "copy");
const backups = new Backups(namespace, orders.name);
const restores = new Restores(namespace);
const quoin = (...args: string[]): Promise<string> =>
  execute([kubectlQuoin, "-n", namespace, ...args]);

async function applyFiles(): Promise<void> {
  await vault.putSecret();
  const restore = { source: { location: vault.destination() }, ifNoBackup: "StartEmpty" };
  await orders.apply({ replicas: 1, storage: { size: "8Gi" }, bootstrap: { restore } });
  await orders.settled(1);
}

async function backUp(name: string): Promise<void> {
  await backups.begin(name, {
    destination: vault.destination(),
    verify: "Checksum",
    deletionPolicy: "Retain",
  });
  await backups.succeeded(name);
}

test(
  "a few keys on 8Gi come back under a quota of 2Gi of memory",
  on(orders, async () => {
    await applyFiles();
    await orders.etcdctl("put", "day-1", "sold");
    await backUp("small");
    await prepareNamespace(namespace);
    await orders.kubectl("create", "quota", "memory", "--hard=requests.memory=2Gi");
    await applyFiles();
    await orders.kubectl("delete", "quota", "memory");
    assert.match(await orders.etcdctl("get", "day-1"), /sold/);
  }),
);

test(
  "110 MiB are refused by 500Mi before a cluster exists",
  on(orders, async () => {
    using client = new Client({ ...(await orders.access()), requestTimeoutMs: 30_000 });
    for (let i = 0; i < 110; i++) await client.kv.put(`/data/${i}`, Buffer.alloc(2 ** 20, i));
    await backUp("large");
    await quoin("restore", copy.name, "--backup=large", "--size=500Mi", "--name=tight");
    const { status } = await restores.reaches("tight", "Failed");
    assert.match(status?.message ?? "", /110\.0 MiB.*100\.0 MiB.*--size=1Gi/s);
    assert.doesNotMatch(await orders.kubectl("get", "etcdclusters,pvc", "-o", "name"), /copy/);
  }),
);

test(
  "the same file by its key starts no member, until the cluster gets the listed size",
  on(copy, async () => {
    const destination = vault.destination();
    await backups.makeSchedule("yearly", {
      destination,
      schedule: "@yearly",
      retention: { keepLast: 9 },
    });
    const { artifact } = (await backups.get("large")).status ?? {};
    const stored = await backups.stored();
    const { key, volumeSize } = stored.find((it) => artifact?.uri.endsWith(it.key)) ?? {};
    assert.equal(volumeSize, "1Gi");

    const restore = { source: { location: { ...destination, key } } };
    await copy.apply({ replicas: 1, storage: { size: "500Mi" }, bootstrap: { restore } });
    const refused = await copy.statusReaches("the refusal", ({ conditions = [] }) =>
      conditions.some((it) => it.reason === "RestoreFailed"),
    );
    assert.match(conditionOf(refused, "Degraded")?.message ?? "", /spec.storage.size to 1Gi/);
    assert.doesNotMatch(await copy.kubectl("get", "statefulsets", "-o", "name"), /copy/);

    await copy.patch({ storage: { size: volumeSize } });
    assert.match(condition(await copy.settled(1), "Ready"), /^True/);
    await copy.etcdctl("put", "day-2", "sold");
    assert.match(await copy.etcdctl("get", "/data/109", "--keys-only"), /109/);
  }),
);
