// The default lineage across compactions, with Quoin and with etcd as the source.

import assert from "node:assert/strict";
import { test } from "node:test";
import { etcd, quoin, toolFolder } from "../../../rigs/members/member.ts";
import { backupsOf, dryRun, memberOf, replaceData, save } from "../../process/command-line/rig.ts";
import { Site } from "../../process/undo/rig.ts";
import { startProxy } from "../proxy/rig.ts";

/** A letter is a put of that value, "-" deletes the key, and a digit is a compaction at that revision. Then it saves. */
async function lineageAfter(site: Site, steps: string): Promise<string> {
  for (const step of steps) {
    if (/\d/.test(step)) await site.client.kv.compact(Number(step), { physical: true });
    else if (step === "-") await site.remove("key");
    else await site.put({ key: step });
  }
  return (await save(site, "--keep-last=1 --verify=Checksum")).lineage;
}

const realEtcd = etcd() ?? assert.fail("etcd is not built");

for (const program of [quoin, realEtcd]) {
  test(`${program.name} keeps its lineage through compactions`, async () => {
    await using site = await Site.start(program);
    const lineage = await lineageAfter(site, "ab3");
    for (const [steps, what] of [
      ["", "nothing since a compaction at the saved revision"],
      ["cd", "writes since a compaction at the saved revision"],
      ["4", "a compaction below the saved revision"],
      ["5", "a compaction at the saved revision"],
      ["", "nothing since two compactions"],
      ["e6f", "compactions at and above the saved revision"],
      ["g8", "a compaction above the saved revision"],
    ] as const) {
      assert.equal(await lineageAfter(site, steps), lineage, what);
    }
    await site.member.stop();
    site.member.start();
    await site.member.ready();
    assert.equal(await lineageAfter(site, ""), lineage, "a restart");
    assert.equal((await backupsOf(site)).length, 1);
    await site.run("quoin backup restore backups --data-dir=restored --dry-run");
  });

  // The hash that a member remembers of a compaction lacks the keys that were deleted at that revision.
  test(`${program.name} keeps its lineage if the saved revision has deleted the last key`, async () => {
    await using site = await Site.start(program);
    const lineage = await lineageAfter(site, "a-");
    for (const steps of ["3", "", "b-", "5c6", "-7", "d8", "-", "9e"])
      assert.equal(await lineageAfter(site, steps), lineage, `after "${steps}"`);
    assert.equal((await backupsOf(site)).length, 1);
  });

  test(`a restore refuses an emptied ${program.name} that has kept its --lineage`, async () => {
    await using site = await Site.start(program);
    const flags = "--lineage=orders --schedule=prod/nightly --keep-last=1";
    for (const key of "abc") await site.put({ key });
    await save(site, flags);
    await replaceData(site);
    // Retention deletes the line's first backup, so the second must repeat its record.
    for (const key of "xy") {
      await site.put({ key });
      await save(site, flags);
      assert.equal((await dryRun(site, "", 3)).reason, "AmbiguousSource");
    }
    assert.equal((await backupsOf(site)).length, 2);
  });

  for (const [steps, what] of [
    ["xy3", "the same compaction and other data"],
    ["xyz", "no compaction"],
    ["xy2z", "an earlier compaction"],
  ] as const) {
    test(`an emptied ${program.name} with ${what} is another cluster`, async () => {
      await using site = await Site.start(program);
      const lineage = await lineageAfter(site, "ab3");
      await replaceData(site);
      assert.equal(await lineageAfter(site, steps), `${lineage}.2`);
      assert.equal((await backupsOf(site)).length, 2);
    });
  }
}

test("a restore takes an etcd that was restored to a revision below all backups", async () => {
  await using site = await Site.start(realEtcd);
  const flags = "--lineage=orders --schedule=prod/nightly --keep-last=1";
  for (let puts = 0; puts < 30; puts++) await site.put({ key: "a" });
  await site.run("etcdctl snapshot save early.db");
  for (const key of "bcd") await site.put({ key });
  await save(site, flags);
  const restore = `${toolFolder("etcd")}/etcdutl snapshot restore early.db ${memberOf(site)}`;
  await replaceData(site, () => site.run(`${restore} --initial-cluster-token=new`));
  await site.client.kv.compact(await site.put({ key: "e" }), { physical: true });
  const { key } = await save(site, flags);
  assert.equal((await dryRun(site)).manifest?.key, key);
});

test("undo through the gRPC proxy recognises another cluster's backup by its ID", async (t) => {
  await using site = await Site.start(quoin);
  await site.put({ owner: "staging" });
  await save(site);
  await replaceData(site);
  const { url } = await startProxy(t, quoin, "grpc-proxy", [site.member.endpoint]);
  const undo = "quoin undo owner --to=backup:newest --storage=backups --apply";
  assert.match((await site.run(undo, 1, url)).stderr, /data with the ID .* add --other-cluster/);
});

test("a save through the gRPC proxy, which tells no ID, continues its line", async (t) => {
  await using site = await Site.start(quoin);
  const { url } = await startProxy(t, quoin, "grpc-proxy", [site.member.endpoint]);
  const saveByProxy = () => save(site, `--endpoints=${url} --keep-last=1`);
  assert.equal((await saveByProxy()).lineage, (await saveByProxy()).lineage);
  assert.equal((await backupsOf(site)).length, 1);
});
