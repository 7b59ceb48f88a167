// What retention keeps and what a restore takes, if the manual's commands meet several clusters under one name.

import assert from "node:assert/strict";
import { chmodSync, cpSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { quoin } from "../../../rigs/members/member.ts";
import { Site } from "../undo/rig.ts";
import {
  backupsOf,
  Daemon,
  dryRun,
  etcdutlRestore,
  memberOf,
  replaceData,
  reportOf,
  revisionsIn,
  save,
} from "./rig.ts";

const nightly = "--lineage=orders --schedule=prod/nightly --keep-daily=7 --keep-weekly=4";

test("an emptied cluster with a fixed lineage deletes nothing, and a restore refuses it", async () => {
  await using site = await Site.start(quoin);
  await site.put({ a: "1" });
  const { key } = await save(site, nightly);
  await replaceData(site);
  const { warning = "", outlook } = await reportOf(site, "save", nightly);
  const { message, reason } = await dryRun(site, "--lineage=orders", 3);
  assert.deepEqual([outlook, reason], ["Other", "AmbiguousSource"]);
  for (const text of [warning, message])
    assert.match(
      text,
      new RegExp(` --key=${key} .*revision 2 .* 1 key, at \\S+[;.] --key=.* 0 keys`),
    );
  assert.deepEqual(await revisionsIn(site), [2, 1]);
  const [good, emptied] = await backupsOf(site);
  assert.deepEqual([good?.keys, emptied?.keys, good?.id === emptied?.id], [1, 0, false]);

  await replaceData(site, () => reportOf(site, "restore", `--key=${key} ${memberOf(site)}`));
  const restored = await save(site, nightly);
  assert.equal((await dryRun(site)).manifest?.key, restored.key);
});

test("the first save of a clone says what a restore of its parent's name now does", async () => {
  await using site = await Site.start(quoin);
  await using clone = await Site.start(quoin);
  const { key } = await save(site);
  await replaceData(clone, () => site.run(etcdutlRestore(clone, key, "clone")));
  const said = async (name: string): Promise<string> =>
    (await reportOf(site, "save", `--endpoints=${clone.member.endpoint} --cluster=${name}`))
      .message;
  assert.match(await said("staging/etcd"), /refuses to choose/);
  assert.doesNotMatch(await said("staging/etcd"), /refuses to choose/);
  assert.match(await said("default/etcd"), /would now refuse to choose\. A restored copy/);
});

test("a recovery of an emptied cluster does not replace the data before it", async () => {
  await using site = await Site.start(quoin);
  for (const value of "ab") {
    await site.put({ key: value });
    await save(site, `${nightly} --keep-last=2`);
  }
  await replaceData(site);
  await site.member.stop();
  site.member.start({ flags: ["--force-new-cluster"] });
  await site.member.ready();
  assert.match((await reportOf(site, "save", nightly)).warning ?? "", /revision 3/);
  assert.deepEqual(await revisionsIn(site), [2, 3, 1]);
});

test("the default schedule is not the one that a user has named after the lineage", async () => {
  await using site = await Site.start(quoin);
  await save(site, "--lineage=orders --schedule=default/orders --keep-last=30");
  assert.equal((await save(site, "--keep-last=1")).lineage, "orders");
  assert.deepEqual(await revisionsIn(site), [1, 1]);
});

test("a cluster that is saved with a lineage and archived without one is one cluster", async () => {
  await using site = await Site.start(quoin);
  await save(site, nightly);
  const archiver = new Daemon(site, "quoin backup archive backups --interval=1s");
  await archiver.archived();
  assert.equal((await reportOf(site, "save", nightly)).warning, undefined);
  const revision = await site.put({ day: "1" });
  await archiver.archived();
  await archiver.stop();
  for (const flags of ["--data-dir=plain", "--data-dir=named --lineage=orders"]) {
    const { reached, warning } = await reportOf(site, "restore", flags);
    assert.deepEqual([reached?.revision, warning], [revision, undefined]);
  }
});

test("a restore names the newer backups that are cut short or not verified", async () => {
  await using site = await Site.start(quoin);
  const good = await save(site);
  const cut = await save(site);
  const unverified = await save(site, "--verify=None");
  const file = join(site.folder, "backups", cut.key);
  chmodSync(file, 0o600);
  truncateSync(file, 100);
  const { manifest, warning = "" } = await reportOf(site, "restore", "--data-dir=new");
  assert.equal(manifest?.key, good.key);
  assert.ok(warning.includes(cut.key) && warning.includes(unverified.key), warning);
});

test("a copy of the disk deletes nothing of its original, with or without --force-new-cluster", async () => {
  await using site = await Site.start(quoin);
  await using copy = await Site.start(quoin);
  await site.put({ order: "real" });
  await save(site, "--keep-last=1");
  await site.member.stop();
  await replaceData(copy, async () =>
    cpSync(site.member.dataDir, copy.member.dataDir, { recursive: true }),
  );
  const ofCopy = `--keep-last=1 --endpoints=${copy.member.endpoint}`;
  await copy.put({ order: "scrubbed" });
  await save(site, ofCopy);
  await copy.member.stop();
  copy.member.start({ flags: ["--force-new-cluster"] });
  await copy.member.ready();
  await copy.put({ order: "forced" });
  await save(site, ofCopy);
  assert.deepEqual(await revisionsIn(site), [2, 3, 4]);
});

test("after a restore by etcdutl, retention goes on and a restore does not ask", async () => {
  await using site = await Site.start(quoin);
  await save(site, "--keep-last=2");
  await site.put({ a: "1" });
  const { key } = await save(site, "--keep-last=2");
  await replaceData(site, () => site.run(etcdutlRestore(site, key, "second")));
  const saved = await save(site, "--keep-last=1");
  const { manifest, warning } = await dryRun(site);
  assert.deepEqual([manifest?.key, warning], [saved.key, undefined]);
  // On the command line, the replaced cluster keeps all its backups for a week.
  assert.deepEqual(await revisionsIn(site), [1, 2, saved.revision]);
  assert.equal((await reportOf(site, "save", "--keep-last=1")).pruned?.deleted, 1);
});
