// What `save` and `copy` read of a storage that others use too, with a real member.

import assert from "node:assert/strict";
import { test } from "node:test";
import { quoin } from "../../../rigs/members/member.ts";
import { parseOptions } from "../../../rigs/storage/backup-options.ts";
import { BackupError } from "../../../src/backup/errors.ts";
import { runJob } from "../../../src/backup/run.ts";
import { copy } from "../../../src/backup/save/copy.ts";
import type { JobReport } from "../../../src/backup/types.ts";
import { CountedDestination } from "../../backup/counted-destination.ts";
import { jobOn, madeManifest, prefix, store } from "../../backup/made-manifest.ts";
import { MemoryDestination } from "../../backup/memory-destination.ts";
import { Site } from "../undo/rig.ts";
import { Daemon, replaceData, reportOf } from "./rig.ts";

function saveTo(storage: MemoryDestination, site: Site, ...flags: string[]): Promise<JobReport> {
  const source = [`--endpoints=${site.member.endpoint}`, "--cluster=shop/orders"];
  const options = parseOptions(["save", "/unused", ...source, ...flags], {});
  assert.ok(options.kind === "save");
  storage.nowMs = Date.now();
  return runJob(options, jobOn(storage), {});
}

function addNeighbours(storage: MemoryDestination): void {
  const manifest = madeManifest(Date.now());
  for (let at = 0; at < 1000; at++)
    store(storage, { ...manifest, key: manifest.key.replace(prefix, `team${at}/etcd/`) });
  const empty = new Uint8Array();
  for (let at = 0; at < 300_000; at++) storage.plant(`postgres/wal/${at}`, empty);
}

for (const keepLast of [1, 7]) {
  test(`with --keep-last=${keepLast}, save and copy make as many requests beside others as alone`, async (t) => {
    await using site = await Site.start(quoin);
    // A save that has waited lists its own name again.
    t.mock.method(performance, "now", () => 0);
    const requestsOf = async (isShared: boolean) => {
      const first = new CountedDestination();
      const second = new CountedDestination();
      const rule = `--keep-last=${keepLast}`;
      const save = () => saveTo(first, site, rule);
      const { lineage, schedule } = (await save()).manifest ?? assert.fail("nothing was stored");
      const labels = ["--cluster=shop/orders", `--lineage=${lineage}`, `--schedule=${schedule}`];
      const options = parseOptions(["copy", "/first", "/second", ...labels, rule], {});
      assert.ok(options.kind === "copy");
      const copyAll = async (): Promise<void> => {
        second.nowMs = Date.now();
        assert.equal((await copy(options, jobOn(first), jobOn(second))).outlook, "Newest");
      };
      await copyAll();
      if (isShared) for (const storage of [first, second]) addNeighbours(storage);
      const ofSave = await first.requestsOf(async () => {
        assert.equal((await save()).outlook, "Newest");
      });
      return [ofSave, await second.requestsOf(copyAll), await first.requestsOf(copyAll)];
    };
    assert.deepEqual(await requestsOf(true), await requestsOf(false));
  });
}

test("every save names a log under another name, and the first also that name's backups", async () => {
  await using site = await Site.start(quoin);
  const save = (name: string) => reportOf(site, "save", `--cluster=${name}`);
  await save("shop/orders");
  assert.match((await save("shop/typo")).message, /also has backups .* --cluster=shop\/orders/);
  assert.doesNotMatch((await save("shop/typo")).message, /--cluster/);
  await new Daemon(site, "quoin backup archive backups --cluster=shop/log").archived();
  for (const _ of [1, 2])
    assert.match((await save("shop/orders")).warning ?? "", /archived under --cluster=shop\/log/);
});

test("a retry identifies the cluster by what was stored during the first attempt", async (t) => {
  await using site = await Site.start(quoin);
  const storedMeanwhile = new MemoryDestination();
  await site.put({ a: "1" });
  const earlier = await saveTo(storedMeanwhile, site);
  await replaceData(site);
  const storage = new MemoryDestination();
  const failOnce = async (): Promise<never> => {
    for (const [key, object] of storedMeanwhile.objects) storage.objects.set(key, object);
    throw new BackupError("DestinationUnreachable", "No answer.", { transient: true });
  };
  t.mock.method(storage, "create", failOnce, { times: 1 });
  const emptied = await saveTo(storage, site);
  assert.equal(emptied.manifest?.lineage, `${earlier.manifest?.lineage}.2`);
});
