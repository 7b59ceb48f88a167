// A standby in another namespace takes over, and the first namespace comes back twice from the same files.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { Client } from "../../src/client/index.ts";
import { conditionOf } from "../../src/operator/types/index.ts";
import {
  Backups,
  createNamespace,
  deleteNamespace,
  execute,
  kubectlQuoin,
  on,
  secondsSince,
  TestCluster,
  TestS3,
  useNamespace,
  Writers,
} from "../rig/index.ts";

const bucket = "archive";
let s3: TestS3;
const dr = new TestCluster("e2e-dr", "orders");
const shop = new TestCluster(useNamespace("shop", prepare), "orders");
after(() => Promise.all([s3?.stop(), deleteNamespace(dr.namespace)]));

const nameOf = ({ namespace, name }: TestCluster): string => `${namespace}/${name}`;
const backupsOf = ({ namespace, name }: TestCluster) => new Backups(namespace, name);
const small = { replicas: 1, storage: { size: "1Gi" } };
const storage = () => s3.destination(bucket, "production");

const plugin = ({ namespace }: TestCluster, ...args: string[]): Promise<string> =>
  execute([kubectlQuoin, "-n", namespace, ...args]);

function schedule(of: TestCluster): Promise<void> {
  const spec = { schedule: "0 3 29 2 *", continuous: { intervalSeconds: 2 } };
  return backupsOf(of).makeSchedule("all", { ...spec, destination: storage() });
}

/** What the user keeps in Git. */
async function applyShop(choice: { readonly cluster?: string } = {}): Promise<void> {
  await s3.putSecret(shop.namespace);
  const restore = { source: { location: { ...storage(), ...choice } }, ifNoBackup: "StartEmpty" };
  await shop.apply({ ...small, bootstrap: { restore } });
  await schedule(shop);
}

async function prepare(): Promise<void> {
  s3 = await TestS3.start([bucket]);
  await createNamespace(dr.namespace);
  await s3.putSecret(dr.namespace);
  await applyShop();
  const location = { ...storage(), cluster: nameOf(shop) };
  await dr.apply({ ...small, bootstrap: { restore: { source: { location }, standby: {} } } });
  await shop.settled(1);
  await backupsOf(shop).archived("all");
}

/** Every load so far. The cluster that serves must have all of their acknowledged writes. */
const loads: Writers[] = [];

/** Writes until `end` has resolved. */
async function write(to: TestCluster, end: () => Promise<unknown>): Promise<void> {
  await using writers = new Writers(await to.access(), `load-${loads.length}/`);
  loads.push(writers);
  await writers.progress(200);
  await end();
}

async function assertHasAll(cluster: TestCluster): Promise<void> {
  for (const load of loads) {
    const { givenUp } = await load.assertWholeUpToItsEnd(await cluster.access());
    assert.equal(givenUp, 0, "acknowledged writes are lost");
  }
}

async function revisionOf(cluster: TestCluster): Promise<number> {
  using client = new Client(await cluster.access());
  return (await client.kv.get("any")).header?.revision ?? 0;
}

async function assertRefusedFor(successor: TestCluster): Promise<void> {
  const refused = await shop.reaches("Degraded", "True");
  const { reason, message = "" } = conditionOf(refused, "Degraded") ?? {};
  assert.equal(reason, "RestoreSourceMissing");
  assert.match(message, /^AmbiguousSource: /);
  assert.ok(message.includes(`source.location.cluster: ${nameOf(successor)}`), message);
  assert.deepEqual([refused.status?.startedEmpty, await shop.volumes()], [undefined, []]);
}

test(
  "a namespace is deleted during writes, and its standby takes over with all of them",
  on(dr, async (t) => {
    await dr.statusReaches("a live source", ({ standby }) => standby?.source === "Live");
    await write(shop, () => createNamespace(shop.namespace));
    const begun = performance.now();
    assert.match(await plugin(dr, "promote", dr.name, "--wait"), /Promoted: .*No EtcdBackupSched/s);
    t.diagnostic(`promoted after ${secondsSince(begun)}`);
    await dr.settled(1);
    await assertHasAll(dr);
    await schedule(dr);
    await write(dr, () => backupsOf(dr).archived("all"));
  }),
);

test(
  "the first files are refused, and name the promoted cluster",
  on(shop, async () => {
    await applyShop();
    await assertRefusedFor(dr);
  }),
);

test(
  "the promoted cluster hibernates during writes, and the first one fails back with all of them",
  on(shop, async () => {
    await write(dr, () => plugin(dr, "hibernate", "on", dr.name, "--wait"));
    await applyShop({ cluster: nameOf(dr) });
    await shop.settled(1);
    await assertHasAll(shop);
    const { reached } = (await shop.get()).status?.transition ?? {};
    assert.ok((await revisionOf(shop)) >= (reached?.revision ?? Number.NaN) + 1e9);
    await write(shop, () => backupsOf(shop).archived("all"));
    await backupsOf(shop).archived("all");
  }),
);

test(
  "after the next disaster, the files that name the promoted cluster are refused",
  on(shop, async () => {
    const last = await revisionOf(shop);
    await createNamespace(shop.namespace);
    await applyShop({ cluster: nameOf(dr) });
    await assertRefusedFor(shop);
    await applyShop();
    await shop.settled(1);
    await assertHasAll(shop);
    assert.ok((await revisionOf(shop)) > last);
  }),
);
