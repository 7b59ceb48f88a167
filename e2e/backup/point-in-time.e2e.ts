// Restores to a time and to a revision, an undo, and a standby that takes over after a disaster.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { Client } from "../../src/client/index.ts";
import { undoesDeletion } from "../parts/undo.ts";
import {
  assertSame,
  Backups,
  contents,
  destroyAll,
  execute,
  fill,
  kubectlQuoin,
  on,
  Restores,
  secondsSince,
  TestCluster,
  TestS3,
  until,
  useNamespace,
  Writers,
} from "../rig/index.ts";

const bucket = "archive";
const small = { replicas: 1, storage: { size: "1Gi" } };
let s3: TestS3;
const namespace = useNamespace("point-in-time", prepare);
after(() => s3?.stop());

const cluster = new TestCluster(namespace, "orders");
const standby = new TestCluster(namespace, "spare");
const backups = new Backups(namespace, cluster.name);
const restores = new Restores(namespace);

const plugin = (...args: string[]): Promise<string> =>
  execute([kubectlQuoin, "-n", namespace, ...args]);

async function contentsOf(of: TestCluster): ReturnType<typeof contents> {
  using client = new Client(await of.access());
  return await contents(client);
}

/** The state before a wrong deletion. */
let good: Awaited<ReturnType<typeof contents>> & { time: string; revision: number };

async function prepare(): Promise<void> {
  s3 = await TestS3.start([bucket]);
  await s3.putSecret(namespace);
  await cluster.apply(small);
  const destination = s3.destination(bucket);
  const continuous = { intervalSeconds: 2 };
  await backups.makeSchedule("all", { schedule: "0 3 29 2 *", destination, continuous });
  const location = { ...destination, cluster: `${namespace}/${cluster.name}` };
  const bootstrap = { restore: { source: { location }, standby: {} } };
  await standby.apply({ ...small, replicas: 3, bootstrap });
  await cluster.settled(1);
  await backups.archived("all");

  using client = new Client(await cluster.access());
  await fill(client, 1000, [(await client.lease.grant(3600)).id]);
  const { header } = await client.kv.put("last", "good");
  await backups.archived("all");
  const time = new Date().toISOString();
  good = { ...(await contents(client)), time, revision: header?.revision ?? 0 };
  await backups.archived("all");
  const deleted = await client.kv.delete("key-", { prefix: true });
  await client.kv.compact(deleted.header?.revision ?? 0);
  await backups.archived("all");
}

async function assertGood(of: TestCluster): Promise<void> {
  await of.settled(1);
  const { keys, leases } = await contentsOf(of);
  assertSame(keys, good.keys);
  assert.deepEqual(leases, good.leases);
}

test(
  "a time before the archive is refused with the nearest time, and changes nothing",
  on(cluster, async () => {
    const source = { scheduleRef: { name: "all" }, targetTime: "2020-01-01T00:00:00Z" };
    await restores.begin("too-early", cluster.name, { source });
    const { status } = await restores.reaches("too-early", "Failed");
    const { firstRestorableTime = "none" } = await backups.archived("all");
    assert.ok(status?.message?.includes(firstRestorableTime.slice(0, 16)), status?.message);
    assert.equal(status?.safetyBackup, undefined);
  }),
);

test(
  "a prefix comes back from the archive, as puts, and other writes stay",
  on(cluster, () => undoesDeletion(cluster)),
);

test(
  "a new cluster starts from a revision",
  on(cluster, async () => {
    const copy = new TestCluster(namespace, "copy");
    await restores.make("copy", {
      mode: "NewCluster",
      clusterRef: { name: copy.name },
      source: { scheduleRef: { name: "all" }, targetRevision: good.revision },
      clusterSpec: small,
    });
    await restores.reaches("copy", "Completed");
    await assertGood(copy);
    await copy.delete();
  }),
);

test(
  "the plugin takes the cluster back to a time",
  on(cluster, async () => {
    const target = ["--schedule=all", `--to=${good.time}`];
    await plugin("restore", cluster.name, ...target, "--in-place", "--wait");
    await assertGood(cluster);
  }),
);

test(
  "a standby follows into the new history, waits for consent, and takes over",
  on(standby, async (t) => {
    const { history } = await backups.archived("all");
    await standby.statusReaches("the new history", (it) => it.standby?.history === history);
    assert.deepEqual(await standby.pods(), []);

    await using writers = new Writers(await cluster.access(), "load/");
    await writers.progress(100);
    await standby.patch({ bootstrap: { restore: { standby: { promote: "IfSourceStopped" } } } });
    await standby.statusReaches("a refusal", (it) => it.standby?.state === "AwaitingConsent");
    await standby.patch({ bootstrap: { restore: { standby: { promote: null } } } });
    await standby.statusReaches("no promotion", (it) => it.standby?.state === "Following");

    const { lastRevision = Number.NaN } = await backups.archived("all");
    await destroyAll(cluster);
    await writers.stop();
    const begun = performance.now();
    await plugin("promote", standby.name, "--force");
    await until("a write", () => standby.etcdctl("put", "promoted", "yes"), 240);
    t.diagnostic(`first write after ${secondsSince(begun)}`);

    await standby.settled(3);
    const { revision } = await writers.assertWholeUpToItsEnd(await standby.access());
    assert.ok(revision >= lastRevision, `${revision} is below ${lastRevision}`);
    const { keys } = await contentsOf(standby);
    assertSame(new Map([...keys].filter(([key]) => good.keys.has(key))), good.keys);
  }),
);
