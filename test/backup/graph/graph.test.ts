// The edges of a storage, and what restores, checks and retention make of them.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  brokenInvariant,
  type Graph,
  graphOf,
  promotionRef,
} from "../../../src/backup/graph/index.ts";
import { prune } from "../../../src/backup/retention/prune.ts";
import { verifyAll } from "../../../src/backup/verify/command.ts";
import type { VerifyMethod } from "../../../src/backup/verify/verify.ts";
import { dayMs } from "../archive/made-log.ts";
import { lineage, madeManifest, prefix, schedule } from "../made-manifest.ts";
import { msOf, original, restored, TestBucket, type Writer } from "./bucket.ts";

const edgesOf = ({ edges }: Graph): string[] =>
  edges.map((it) => `${it.from.id} ${it.kind}${it.isInferred ? "?" : ""} ${it.to.id}`).sort();

const cluster = { namespace: "shop", name: "orders" };
const scope = { prefix, lineage, schedule };
const elsewhere = "dr/orders/";

test("the example in DESIGN.md gives the edges, restores and deletions that it describes", async () => {
  const bucket = new TestBucket();
  const second = restored("b", 40, ["a"], true);
  for (const at of [10, 20, 30]) await bucket.save(original, at);
  const { key } = await bucket.save(second, 40);
  const { manifest, warning } = await bucket.newest();
  assert.deepEqual([manifest?.key, warning], [key, undefined]);

  const drill = await bucket.save(restored("c", 50, ["b", "a"]), 50);
  await assert.rejects(bucket.newest(), /its original may still be running/);
  await bucket.save(second, 60);
  await assert.rejects(bucket.newest(), { code: "AmbiguousSource" });
  assert.deepEqual(edgesOf(await bucket.graph()), ["a replaced b", "a restored b", "b restored c"]);

  await bucket.delete(drill);
  const point = { history: (await bucket.archive(second, 70, 80)).history.id, revision: 80 };
  const { origin } = restored("d", 90, ["b", "a"]);
  const parents = [point.history, promotionRef(point)];
  await bucket.archive({ prefix: elsewhere, origin: { ...origin, parents } }, 90, 95);
  await assert.rejects(bucket.newest(), /--cluster=dr\/orders has its writes/);
  const { own, relatives } = await bucket.graph(elsewhere);
  assert.deepEqual(edgesOf(graphOf(own, relatives)).slice(2), ["b promoted d", "b restored d"]);
  const takeovers = [{ says: "Taken", standby: "dr/orders", folder: "f", ...point }] as const;
  assert(edgesOf(graphOf({ ...own, takeovers }, relatives)).includes("b handedOver d"));
});

const withoutId: Writer = { origin: { line: { id: "etcd", since: msOf(0) }, places: ["here"] } };

for (const [what, writer] of Object.entries({ "an ID": original, etcd: withoutId })) {
  test(`a restore names newer data of its cluster under another name, for ${what}`, async () => {
    const bucket = new TestBucket();
    await bucket.save({ ...writer, prefix: elsewhere }, 5);
    await bucket.save(writer, 10);
    assert.equal((await bucket.newest()).warning, undefined);
    await bucket.save({ ...writer, prefix: elsewhere }, 20);
    const { warning = "" } = await bucket.newest();
    assert.match(warning, /revision 20.* --cluster=dr\/orders/);
    // Another etcd from the same configuration looks the same.
    assert.equal(/may be another cluster's/.test(warning), writer === withoutId);
    assert.equal(/This cluster has|To restore/.test(warning), writer === original);
  });
}

test("a restored cluster under two names is not its own successor", async () => {
  const bucket = new TestBucket();
  const second = restored("b", 20, ["a"], true);
  await bucket.save(original, 10);
  await bucket.save(second, 20);
  await bucket.save({ ...second, prefix: elsewhere }, 30);
  assert.match((await bucket.newest()).warning ?? "", /^This cluster has newer data under/);
});

test("a fail-back with the old token and the old lineage is the other site's successor", async () => {
  const bucket = new TestBucket();
  const firstMs = msOf(10);
  await bucket.save({ ...original, prefix: elsewhere }, 10);
  await bucket.save(restored("b", 20, ["a"]), 20);
  assert.equal((await bucket.newest()).warning, undefined);
  const { origin } = restored("c", 30, ["b", "a"]);
  await bucket.save({ prefix: elsewhere, origin: { ...origin, firstMs } }, 30);
  await assert.rejects(bucket.newest(), /--cluster=dr\/orders has its writes/);
});

test("a cluster that has replaced another under a new lineage is taken, also for the old lineage", async () => {
  const bucket = new TestBucket();
  await bucket.save(original, 10);
  const line = { id: "b", since: msOf(20), replaces: ["a"] };
  const { key } = await bucket.save(
    { lineage: "new", origin: { identity: { id: "b" }, line } },
    20,
  );
  for (const choice of [{}, { lineage }])
    assert.equal((await bucket.newest(choice)).manifest?.key, key);
  assert.match(
    (await bucket.newest({ lineage })).warning ?? "",
    /restored in place of .*revision 10/,
  );
  const returned = await bucket.save(original, 30);
  await assert.rejects(bucket.newest(), { code: "AmbiguousSource" });
  assert.equal((await bucket.newest({ lineage })).manifest?.key, returned.key);
});

test("a default schedule leads restores and checks to the restored cluster, and not to a drill", async () => {
  const bucket = new TestBucket();
  const labelsOf = (digit: string) => ({
    lineage: digit.repeat(16),
    schedule: `shop/${digit.repeat(16)}`,
  });
  const first = { ...original, ...labelsOf("a") };
  const heir = (id: string, second: number): Writer => ({
    ...restored(id, second, ["a"]),
    ...labelsOf(id),
    ancestors: [labelsOf("a").lineage],
  });
  await bucket.save(first, 10);
  await bucket.save(heir("d", 20), 20);
  await bucket.save(first, 30);
  const { key } = await bucket.save(heir("b", 40), 8 * 86_400);
  const choice = { cluster, schedule: labelsOf("a").schedule };
  assert.equal((await bucket.newest(choice)).manifest?.key, key);
  const { checked } = await verifyAll(choice, bucket.job, { kind: "Checksum" } as VerifyMethod);
  assert.equal(checked?.passed, 3);
});

test("the backups of a downgraded tool do not block a restore, and are not pruned", async () => {
  const bucket = new TestBucket();
  const second = restored("b", 20, ["a"], true);
  const { clusterID } = madeManifest(0).cluster;
  await bucket.save(second, 20);
  const older = await bucket.save({ lineage: clusterID, origin: {} }, 30);
  assert.equal((await bucket.newest()).manifest?.key, older.key);
  const { key } = await bucket.save(second, 40);
  assert.equal((await bucket.newest()).manifest?.key, key);
  await prune(bucket.memory, { ...scope, newBackupKey: key }, { keepLast: 1 }, msOf(40));
  assert.deepEqual(
    (await bucket.graph()).lines[0]?.backups.map(({ revision }) => revision),
    [30, 40],
  );
});

test("another machine with the same cluster ID does not join a line", async () => {
  const bucket = new TestBucket();
  await bucket.save(restored("b", 20, ["a"], true), 20);
  await bucket.save({ lineage: `${madeManifest(0).cluster.clusterID}-123abc`, origin: {} }, 30);
  await assert.rejects(bucket.newest(), { code: "AmbiguousSource" });
});

test("a restore from a second storage takes the restored cluster, although only that storage has its parent", async () => {
  const newestAfter = async (label: string) => {
    const bucket = new TestBucket();
    await bucket.save(original, 10);
    const origin = { identity: { id: "b", parents: ["a"] }, line: { id: "b", since: msOf(20) } };
    await bucket.save({ lineage: label, origin }, 20);
    return (await bucket.newest()).manifest?.revision;
  };
  assert.equal(await newestAfter(madeManifest(0).cluster.clusterID), 20);
  await assert.rejects(newestAfter("a-copy"), { code: "AmbiguousSource" });
});

test("a copied disk under a name of its own is reported only while it has the latest data", async () => {
  const bucket = new TestBucket();
  const origin = { ...original.origin, line: { id: "a", since: msOf(20) }, places: ["there"] };
  await bucket.save(original, 10);
  await bucket.save({ prefix: elsewhere, origin }, 20, { revision: 99 });
  assert.match((await bucket.newest()).warning ?? "", /or a copy of its disk, has newer data/);
  await bucket.save(original, 30);
  assert.equal((await bucket.newest()).warning, undefined);
});

test("a drill's log without its backups gives no warning, and expires a day after its end", async () => {
  const bucket = new TestBucket();
  const source = await bucket.archive(original, 0, 30);
  const labels = { lineage: "drill", ancestors: [lineage], schedule: "shop/drill" };
  const drill = await bucket.archive({ ...restored("d", 31, ["a"]), ...labels }, 31, 40);
  await source.write(50);
  await bucket.delete(madeManifest(msOf(31)));
  assert.equal((await bucket.newest()).warning, undefined);
  const hasLogAfter = async (days: number): Promise<boolean> => {
    const { key } = await bucket.save(original, 60 + days * 86_400);
    await prune(bucket.memory, { ...scope, newBackupKey: key }, {}, msOf(60) + days * dayMs);
    return bucket.memory.keys.some((it) => it.includes(drill.history.id));
  };
  assert.deepEqual(
    [await hasLogAfter(0), await hasLogAfter(1), await hasLogAfter(2)],
    [true, true, false],
  );
});

const contradictions: Record<string, Writer> = {
  "two IDs in one line": { origin: { ...restored("b", 20, ["a"]).origin, identity: { id: "x" } } },
  "a line that is its own ancestor": restored("a", 0, ["b"], true),
};

for (const [what, writer] of Object.entries(contradictions)) {
  test(`retention deletes nothing beside ${what}`, async () => {
    const bucket = new TestBucket();
    const second = restored("b", 20, ["a"]);
    await bucket.save(second, 20);
    assert.equal(brokenInvariant(await bucket.graph()), undefined);
    const wrong = await bucket.save(writer, 30);
    const { key } = await bucket.save(second, 40);
    const run = () =>
      prune(bucket.memory, { ...scope, newBackupKey: key }, { keepLast: 1 }, msOf(40));
    const { deleted, problem } = await run();
    assert.equal(deleted, 0);
    assert.match(problem ?? "", /contradict each other/);
    await bucket.delete(wrong);
    assert.equal((await run()).deleted, 1);
  });
}

test("retention keeps the backup that a restore takes, although a wrong clock has put it first", async () => {
  const bucket = new TestBucket();
  const origin = { sequence: msOf(10), identity: { id: "a" } };
  const { key } = await bucket.save(original, 20);
  const unlisted = await bucket.save(original, 10, { origin, revision: 25 });
  const run = (newBackupKey: string) =>
    prune(bucket.memory, { ...scope, newBackupKey }, { keepLast: 1 }, msOf(40));
  assert.match((await run(key)).problem ?? "", /which a restore takes/);
  assert.equal((await bucket.newest()).manifest?.key, unlisted.key);
  assert.equal((await run((await bucket.save(original, 30)).key)).deleted, 2);
});
