// The default lineage where evidence is missing or misleads: retention spares the other cluster.

import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { test } from "node:test";
import { etcd, quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { Site } from "../undo/rig.ts";
import { Daemon, dryRun, memberOf, replaceData, reportOf, revisionsIn, save } from "./rig.ts";

const withoutId = etcd();
const needsEtcd = { skip: !withoutId && "needs etcd" };

test(
  "an etcd that is not the last one with its cluster ID does not join an older one",
  needsEtcd,
  async () => {
    await using site = await Site.start(withoutId!);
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
  },
);

test("a restore that gives a cluster its source's cluster ID spares the source's last backup", async () => {
  await using site = await Site.start(quoin);
  await site.put({ a: "1" });
  const source = await save(site, "--keep-last=1");
  const line = `quoin backup restore backups ${memberOf(site)} --initial-cluster-token=etcd-cluster`;
  await replaceData(site, () => site.run(line));
  await save(site, "--keep-last=1");
  await site.put({ a: "2" });
  const revision = await site.put({ a: "3" });
  await site.client.kv.compact(revision, { physical: true });
  const copy = await save(site, "--keep-last=1");
  assert.deepEqual(
    [copy.lineage, copy.ancestors, await revisionsIn(site)],
    [source.lineage, undefined, [2, revision]],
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
  assert.notEqual(copy.lineage, source.lineage);
  assert.deepEqual(await revisionsIn(site), [1, 2, 4]);
  assert.equal((await dryRun(site, "", 3)).reason, "AmbiguousSource");
});

/** Saves a cluster without a quorum twice. Then empties it, and loses the quorum again. */
async function emptyWithoutQuorum(site: Site): Promise<void> {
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
}

test("without a quorum, the ID still tells an emptied cluster from the earlier one", async () => {
  await using site = await Site.start(quoin);
  await emptyWithoutQuorum(site);
  assert.match((await reportOf(site, "save", "--keep-last=1")).warning ?? "", /would now refuse/);
  assert.deepEqual(await revisionsIn(site), [3, 4]);
});

test("without a quorum, an emptied etcd needs a lineage", needsEtcd, async () => {
  await using site = await Site.start(withoutId!);
  await emptyWithoutQuorum(site);
  assert.match((await reportOf(site, "save", "--keep-last=1", 1)).message, /no quorum.*--lineage/);
  assert.deepEqual(await revisionsIn(site), [3]);
});
