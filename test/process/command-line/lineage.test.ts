// The default lineage, with real members: it follows a cluster through restores, and joins no others.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { test } from "node:test";
import { etcd, quoin } from "../../../rigs/members/member.ts";
import { TcpProxy } from "../../../rigs/tcp-proxy.ts";
import { Site } from "../undo/rig.ts";
import { backupsOf, Daemon, replaceData, save } from "./rig.ts";

for (const [name, program] of Object.entries({ Quoin: quoin, etcd: etcd() })) {
  test(`an emptied ${name} has the same ID, and its retention spares the earlier cluster`, {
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
}

test("a running archiver links a restored cluster, and parts from an emptied one", async () => {
  await using site = await Site.start(quoin);
  const { dataDir, peerUrl, name } = site.member;
  const archiver = new Daemon(site, "quoin backup archive backups --interval=1s");
  await site.put({ a: "1" });
  await archiver.archived();
  const member = `--data-dir=${dataDir} --name=${name} --initial-advertise-peer-urls=${peerUrl}`;
  await replaceData(site, () => site.run(`quoin backup restore backups ${member}`));
  const revision = await site.put({ a: "2" });
  assert.ok(revision > 1e9);
  await archiver.archived();
  const [first, second] = [(await backupsOf(site))[0]!, await save(site)];
  assert.deepEqual(second.ancestors, [first.lineage]);
  const { stdout } = await site.run("quoin backup restore backups --data-dir=new/d --dry-run");
  assert.match(stdout, new RegExp(`revision ${revision}.*Nothing was changed`));
  assert.ok(!existsSync(`${site.folder}/new`));

  await replaceData(site);
  await site.put({ other: "1" });
  await archiver.archived();
  assert.equal(await archiver.stop(), 0);
  assert.equal(new Set((await backupsOf(site)).map((it) => it.lineage)).size, 3);
  const refused = await site.run("quoin backup restore backups --data-dir=new --dry-run", 3);
  assert.match(refused.stdout, /unrelated clusters/);
});

test("a storage with several names needs --cluster", async () => {
  await using site = await Site.start(quoin);
  await save(site, "--cluster=shop/orders");
  await save(site, "--cluster=shop/carts");
  const { stdout } = await site.run("quoin backup restore backups --data-dir=new", 3);
  assert.match(stdout, /Choose one: --cluster=shop\/carts, --cluster=shop\/orders/);
});

test("a copy for practice does not delete its source's backups", async () => {
  await using site = await Site.start(quoin);
  const { dataDir, peerUrl, name } = site.member;
  const source = await save(site, "--keep-last=1");
  const member = `--data-dir=${dataDir} --name=${name} --initial-advertise-peer-urls=${peerUrl}`;
  await replaceData(site, () => site.run(`quoin backup restore backups ${member}`));
  await save(site, "--keep-last=1");
  const copy = await save(site, "--keep-last=1");
  assert.deepEqual(copy.ancestors, [source.lineage]);
  assert.deepEqual(
    (await backupsOf(site)).map((it) => it.lineage),
    [source.lineage, copy.lineage],
  );
});

test("one ID behind two ports is two clusters, as with two containers", async () => {
  await using site = await Site.start(quoin);
  await using proxy = await TcpProxy.start(site.member.endpoint);
  const other = await save(site, `--endpoints=${proxy.endpoint}`);
  assert.notEqual((await save(site)).lineage, other.lineage);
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
