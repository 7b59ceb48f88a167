// The default lineage where evidence is missing or misleads: retention spares the other cluster.

import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { test } from "node:test";
import { freePorts } from "../../../rigs/free-ports.ts";
import { quoin } from "../../../rigs/members/member.ts";
import { Site } from "../undo/rig.ts";
import { backupsOf, Daemon, replaceData, save } from "./rig.ts";

const revisionsIn = async (site: Site): Promise<unknown[]> =>
  (await backupsOf(site)).map((it) => it.revision);

test("a cluster that is not the last one with its ID does not join an older one", async () => {
  await using site = await Site.start(quoin);
  await site.put({ first: "1" });
  const { lineage } = await save(site, "--keep-last=1");
  await replaceData(site);
  for (const value of "abcd") await site.put({ second: value });
  await save(site, "--keep-last=1");
  await replaceData(site);
  for (const value of "ab") await site.put({ third: value });
  await site.client.kv.compact(3, { physical: true });
  const third = await save(site, "--keep-last=1");
  assert.deepEqual([third.lineage, await revisionsIn(site)], [`${lineage}.3`, [2, 5, 3]]);
});

test("a restore that gives a cluster its source's ID begins another lineage", async () => {
  await using site = await Site.start(quoin);
  const { dataDir, peerUrl, name } = site.member;
  await site.put({ a: "1" });
  const source = await save(site, "--keep-last=1");
  const member = `--data-dir=${dataDir} --name=${name} --initial-advertise-peer-urls=${peerUrl}`;
  const line = `quoin backup restore backups ${member} --initial-cluster-token=etcd-cluster`;
  await replaceData(site, () => site.run(line));
  await save(site, "--keep-last=1");
  await site.put({ a: "2" });
  const revision = await site.put({ a: "3" });
  await site.client.kv.compact(revision, { physical: true });
  const copy = await save(site, "--keep-last=1");
  assert.deepEqual(
    [copy.lineage, copy.ancestors, await revisionsIn(site)],
    [`${source.lineage}.2`, [source.lineage], [2, revision]],
  );
});

test("a copy of an archived member's folder does not delete its source's backups", async () => {
  await using site = await Site.start(quoin);
  await using clone = await Site.start(quoin);
  const archiver = new Daemon(site, "quoin backup archive backups --interval=1s");
  await archiver.archived();
  await site.member.stop();
  await replaceData(clone, async () =>
    cpSync(site.member.dataDir, clone.member.dataDir, { recursive: true }),
  );
  site.member.start();
  await site.member.ready();
  await site.put({ a: "1" });
  await archiver.archived();
  await archiver.stop();
  const source = await save(site, "--keep-last=1");
  for (const value of "abc") await clone.put({ other: value });
  const copy = await save(site, `--keep-last=1 --endpoints=${clone.member.endpoint}`);
  assert.deepEqual([copy.ancestors, await revisionsIn(site)], [[source.lineage], [1, 2, 4]]);
});

test("without a quorum, a cluster keeps its lineage and an emptied one does not join it", async () => {
  await using site = await Site.start(quoin);
  const [port] = await freePorts(1);
  const loseQuorumAfter = async (values: string): Promise<void> => {
    for (const value of values) await site.put({ key: value });
    await site.run(`etcdctl member add absent --peer-urls=http://127.0.0.1:${port}`);
  };
  await loseQuorumAfter("ab");
  const { lineage } = await save(site, "--keep-last=1");
  assert.equal((await save(site, "--keep-last=1")).lineage, lineage);
  await replaceData(site);
  await loseQuorumAfter("xyz");
  const { stdout } = await site.run("quoin backup save backups --keep-last=1", 1);
  assert.match(stdout, /no quorum.*--lineage/);
  assert.deepEqual(await revisionsIn(site), [3]);
});
