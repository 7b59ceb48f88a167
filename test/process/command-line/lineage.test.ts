// The default lineage, with real members: it follows a cluster through restores, and joins no others.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { cp } from "node:fs/promises";
import { test } from "node:test";
import { etcd, quoin } from "../../../rigs/members/member.ts";
import { TcpProxy } from "../../../rigs/network/tcp-proxy.ts";
import { parseOptions } from "../../../rigs/storage/backup-options.ts";
import { archiveWithDefaultLineage } from "../../../src/backup/archiver/default-lineage.ts";
import type { Clocks } from "../../../src/backup/archiver/times.ts";
import { openDestination } from "../../../src/backup/storage/destination.ts";
import { jobOn } from "../../backup/made-manifest.ts";
import { MemoryDestination } from "../../backup/memory-destination.ts";
import { Site } from "../undo/rig.ts";
import { backupsOf, Daemon, dryRun, memberOf, replaceData, reportOf, save } from "./rig.ts";

for (const [name, program] of Object.entries({ Quoin: quoin, etcd: etcd() })) {
  test(`an emptied ${name} has the same cluster ID, and its retention spares the earlier cluster`, {
    skip: !program && "needs etcd",
  }, async () => {
    await using site = await Site.start(program!);
    await site.put({ a: "1" });
    const first = await save(site, "--keep-last=1");
    await site.client.kv.compact(await site.put({ a: "2" }), { physical: true });
    assert.equal((await save(site, "--keep-last=1")).lineage, first.lineage);
    await replaceData(site);
    // It overtakes the earlier cluster's revision.
    for (const value of "abcd") await site.put({ other: value });
    const second = await save(site, "--keep-last=1");
    assert.deepEqual([second.lineage, second.ancestors], [`${first.lineage}.2`, undefined]);
    assert.deepEqual(
      (await backupsOf(site)).map((it) => it.revision),
      [3, 5],
    );
    const { stdout } = await site.run("quoin backup restore backups --data-dir=new", 3);
    assert.match(stdout, /unrelated clusters/);
  });

  // Two containers of etcd have the same cluster ID, and nothing else tells them apart.
  test(`an empty ${name} behind two ports is one cluster only if it has an ID`, {
    skip: !program && "needs etcd",
  }, async () => {
    await using site = await Site.start(program!);
    await using proxy = await TcpProxy.start(site.member.endpoint);
    const other = await save(site, `--endpoints=${proxy.endpoint}`);
    assert.equal((await save(site)).lineage === other.lineage, program === quoin);
  });
}

test("a running archiver keeps its lineage through a restore, and parts from an emptied cluster", async () => {
  await using site = await Site.start(quoin);
  const archiver = new Daemon(site, "quoin backup archive backups --interval=1s");
  await site.put({ a: "1" });
  await archiver.archived();
  await replaceData(site, () => site.run(`quoin backup restore backups ${memberOf(site)}`));
  const revision = await site.put({ a: "2" });
  assert.ok(revision > 1e9);
  await archiver.archived();
  const first = (await backupsOf(site))[0]!;
  const second = await save(site);
  assert.equal(second.lineage, first.lineage);
  const beforeWipe = new Date().toISOString();
  await archiver.archived();
  const { stdout } = await site.run("quoin backup restore backups --data-dir=new/d --dry-run");
  assert.match(stdout, new RegExp(`revision ${revision}.*Nothing was changed`));
  assert.ok(!existsSync(`${site.folder}/new`));

  await replaceData(site);
  await site.put({ other: "1" });
  await archiver.archived();
  assert.equal(await archiver.stop(), 0);
  assert.equal(new Set((await backupsOf(site)).map((it) => it.lineage)).size, 2);
  const refused = await site.run("quoin backup restore backups --data-dir=new --dry-run", 3);
  assert.match(refused.stdout, /unrelated clusters/);
  const { manifest } = await dryRun(site, `--to=${beforeWipe}`);
  assert.equal(
    manifest?.cluster.clusterID,
    second.cluster.clusterID,
    "only one history has that time",
  );
});

test("a base that reaches an emptied cluster is not stored under the earlier lineage", async () => {
  await using site = await Site.start(quoin);
  await site.put({ a: "1" });
  const { lineage, origin } = await save(site);
  const base = `env BACKUP_DATA_ID=${origin?.identity?.id} quoin backup save backups --extra --lineage=${lineage}`;
  await site.run(base);
  await replaceData(site);
  assert.match((await site.run(base, 1)).stdout, /other data than the archived cluster/);
  assert.equal((await backupsOf(site)).length, 2);
});

async function archiverOn(site: Site) {
  const o = parseOptions(
    ["archive", `${site.folder}/backups`, `--endpoints=${site.member.endpoint}`],
    {},
  );
  assert.ok(o.kind === "archive");
  const made = jobOn(new MemoryDestination());
  const destination = await openDestination(o.destination, made.signal, {}, made.logger);
  return { o, job: { ...made, destination, nowMs: Date.now } };
}

test("an archiver that starts anew for an emptied cluster keeps what it knows of the clocks", async () => {
  await using site = await Site.start(quoin);
  await site.put({ a: "1" });
  await save(site);
  const { o, job } = await archiverOn(site);
  const given: Clocks[] = [];
  await archiveWithDefaultLineage(o, job, async ({ beforeHistory }, _job, clocks) => {
    if (given.push(clocks) === 1) {
      await replaceData(site);
      await assert.rejects(async () => await beforeHistory?.(), /starts anew/);
    }
    return { outcome: "Succeeded", message: "", seconds: {} };
  });
  assert.equal(given.length, 2);
  assert.equal(given[0], given[1]);
});

test("an emptied cluster does not get the ancestors of a fork that has stored nothing", async () => {
  await using site = await Site.start(quoin);
  await site.put({ a: "1" });
  const copy = `${site.folder}/copy`;
  await site.member.stop();
  await cp(site.member.dataDir, copy, { recursive: true });
  const putBack = () => replaceData(site, () => cp(copy, site.member.dataDir, { recursive: true }));
  await putBack();
  await site.put({ a: "2" });
  const { lineage } = await save(site);
  await putBack();
  const { o, job } = await archiverOn(site);
  const given: unknown[] = [];
  await archiveWithDefaultLineage(o, job, async ({ ancestors, beforeHistory }) => {
    if (given.push(ancestors) === 1) {
      await replaceData(site);
      await assert.rejects(async () => await beforeHistory?.(), /starts anew/);
    }
    return { outcome: "Succeeded", message: "", seconds: {} };
  });
  assert.deepEqual(given, [[lineage], undefined]);
});

test("a storage with several names needs --cluster", async () => {
  await using site = await Site.start(quoin);
  await save(site, "--cluster=shop/orders");
  await save(site, "--cluster=shop/carts");
  const { stdout } = await site.run("quoin backup restore backups --data-dir=new", 3);
  assert.match(stdout, /Choose one: --cluster=shop\/carts, --cluster=shop\/orders/);
});

test("a copy for practice deletes none of its source's backups, and a restore refuses between them", async () => {
  await using site = await Site.start(quoin);
  await using clone = await Site.start(quoin);
  const source = await save(site, "--keep-last=1");
  await replaceData(clone, () => reportOf(site, "restore", memberOf(clone)));
  const ofClone = `--keep-last=1 --endpoints=${clone.member.endpoint}`;
  await save(site, ofClone);
  const copy = await save(site, ofClone);
  assert.deepEqual(copy.ancestors, [source.lineage]);
  assert.deepEqual(
    (await backupsOf(site)).map((it) => it.key),
    [source.key, copy.key],
  );
  for (const flags of ["", `--lineage=${source.lineage}`]) {
    const { message } = await dryRun(site, flags, 3);
    assert.match(message, new RegExp(`--key=${source.key} .* --lineage=${copy.lineage} or `));
  }
  assert.equal((await dryRun(site, `--lineage=${copy.lineage}`)).manifest?.key, copy.key);
  assert.match((await reportOf(site, "save")).warning ?? "", /would now refuse/);
});

test("the archived log tells an emptied cluster from one whose only base is empty", async () => {
  await using site = await Site.start(quoin);
  const archiver = new Daemon(site, "quoin backup archive backups --interval=1s");
  await archiver.archived();
  await site.put({ a: "1" });
  await archiver.archived();
  await archiver.stop();
  const line = "quoin backup restore backups --data-dir=new --initial-cluster-token=t";
  await site.run(`${line} --to=2`);
  assert.match((await site.run(`${line} --dry-run`, 3)).stdout, /another target/);
  await replaceData(site);
  for (const value of "abc") await site.put({ other: value });
  assert.match((await save(site)).lineage, /\.2$/);
});
