// What a writer reports about the next restore.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Outlook, outlookOfBackup } from "../../../src/backup/choice/outlook.ts";
import { backupWithKey } from "../../../src/backup/graph/index.ts";
import { checkRestore } from "../../../src/backup/look-up/outlook.ts";
import type { Manifest } from "../../../src/backup/types.ts";
import { msOf, original, restored, TestBucket } from "./bucket.ts";

const after = (bucket: TestBucket, { key }: Manifest): Promise<Outlook> =>
  checkRestore(bucket.placeOf(), { key, isFirst: false }, bucket.job, (written) => {
    const backup = backupWithKey(written.graph, key) ?? assert.fail("it is not stored");
    return outlookOfBackup(written, backup);
  });

test("a backup that a restore takes has no warning, and neither has a base of a longer log", async () => {
  const bucket = new TestBucket();
  assert.deepEqual(await after(bucket, await bucket.save(original, 10)), { verdict: "Newest" });
  const archiver = await bucket.archive(original, 20, 30);
  const base = await archiver.base(25);
  assert.equal((await after(bucket, base)).verdict, "Newest");
});

test("an unverified backup warns, whether or not an older one is verified", async () => {
  const bucket = new TestBucket();
  const unverified = { verified: undefined as never };
  const first = await after(bucket, await bucket.save(original, 10, unverified));
  assert.match(String(first.warning), /would now refuse.*quoin backup verify /);
  const { key } = await bucket.save(original, 20);
  const { verdict, warning } = await after(bucket, await bucket.save(original, 30, unverified));
  assert.equal(verdict, "Unverified");
  assert(String(warning).includes(`take another: --key=${key} `), String(warning));
});

test("a refusal names the other cluster's ID, and no command that deletes its backups", async () => {
  const bucket = new TestBucket();
  await bucket.save(original, 10);
  const drill = { ...restored("d", 20, ["a"]), lineage: "drill" };
  const oldest = await bucket.save(drill, 20);
  const newest = await bucket.save(drill, 25);
  const own = await bucket.save(original, 30);
  const { verdict, warning } = await after(bucket, own);
  assert.equal(verdict, "Other");
  assert.match(String(warning), /That cluster's backups have the ID d\./);
  assert.doesNotMatch(String(warning), /quoin backup delete/);
  for (const it of [oldest, newest]) await bucket.delete(it);
  assert.deepEqual(await after(bucket, own), { verdict: "Newest" });
});

test("a save from a lagging member without a quorum warns that a restore takes another state", async () => {
  const bucket = new TestBucket();
  await bucket.save(original, 10);
  await bucket.save(restored("b", 20, ["a"], true), 20);
  const stale = await bucket.save(original, 30, { possiblyStale: true, revision: 11 });
  assert.match(String((await after(bucket, stale)).warning), /leave out .* has a quorum/);
});

test("a save warns while its cluster's log grows under another name", async () => {
  const bucket = new TestBucket();
  const { history } = await bucket.archive({ ...original, prefix: "default/etcd/" }, 0, 30);
  const archive = { histories: [history.id], index: 30, term: 1 };
  const saved = await bucket.save(original, 30, { archive });
  // The test's log has no deadline after its end, so it counts as growing only at an earlier time.
  bucket.memory.nowMs = msOf(-1);
  assert.match(String((await after(bucket, saved)).warning), /under --cluster=default\/etcd/);
  bucket.memory.nowMs = msOf(3600);
  assert.equal((await after(bucket, saved)).warning, undefined);
});

test("the backups of a guessed parent are named, and give no warning", async () => {
  const bucket = new TestBucket();
  const etcd = await bucket.save({ origin: { line: { id: "etcd", since: msOf(10) } } }, 10);
  const origin = { identity: { id: "q", parentRevision: 12 }, line: { id: "q", since: msOf(20) } };
  const moved = await bucket.save({ lineage: "q", ancestors: [etcd.lineage], origin }, 20);
  const { warning, remark } = await after(bucket, moved);
  assert.equal(warning, undefined);
  assert.match(String(remark), new RegExp(`--key=${etcd.key} .* the ID etcd\\.`));
});
