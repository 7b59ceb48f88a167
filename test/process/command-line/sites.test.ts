// Two Kubernetes store under one name. One member plays both, because their Services have one address.

import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { quoin } from "../../../rigs/members/member.ts";
import type { JobReport } from "../../../src/backup/index.ts";
import { Site } from "../undo/rig.ts";
import { memberOf, replaceData, reportOf, revisionsIn } from "./rig.ts";

async function job(site: Site, kubernetes: string, command: string, code = 0): Promise<JobReport> {
  const line = `env BACKUP_SITE=${kubernetes} quoin backup ${command} backups --cluster=shop/orders`;
  return JSON.parse((await site.run(line, code)).stdout);
}

const save = (lineage: string, keepLast: number): string =>
  `save --schedule=shop/nightly --lineage=${lineage} --keep-last=${keepLast}`;

test("a drill in another Kubernetes deletes nothing, and is not restored in production's place", async () => {
  await using site = await Site.start(quoin);
  for (const value of "ab") {
    await site.put({ order: value });
    await job(site, "prod", save("orders", 7));
  }
  await replaceData(site, () => reportOf(site, "restore", memberOf(site)));
  const { manifest, outlook } = await job(site, "drill", save("orders", 1));
  assert.equal(outlook, "Newest");
  assert.deepEqual(await revisionsIn(site), [2, 3, manifest?.revision]);
  const { reason, message } = await job(site, "prod", "newest", 3);
  assert.equal(reason, "AmbiguousSource");
  assert.match(message, /revision 3 .*, at \S+:\d+ in this Kubernetes\. .* in another Kubernetes/);
});

test("a change of site keeps the line, and both sides report a copied disk once its original saves", async () => {
  await using site = await Site.start(quoin);
  const { dataDir } = site.member;
  const aside = join(site.folder, "original");
  const lineIn = async (kubernetes: string, keepLast: number, order: string) => {
    await site.put({ order });
    const { manifest, outlook } = await job(site, kubernetes, save("orders", keepLast));
    return [manifest?.origin?.line?.id, outlook];
  };
  const first = await lineIn("prod", 7, "a");
  await lineIn("prod", 7, "b");
  await site.member.stop();
  cpSync(dataDir, aside, { recursive: true });
  site.member.start();
  await site.member.ready();
  assert.deepEqual(await lineIn("other", 1, "copy's"), first);
  assert.deepEqual(await revisionsIn(site), [2, 3, 4]);

  const copy = join(site.folder, "copy");
  await site.member.stop();
  cpSync(dataDir, copy, { recursive: true });
  await replaceData(site, async () => cpSync(aside, dataDir, { recursive: true }));
  assert.equal((await lineIn("prod", 7, "c"))[1], "Other");
  await replaceData(site, async () => cpSync(copy, dataDir, { recursive: true }));
  assert.equal((await lineIn("other", 1, "copy's again"))[1], "Other");
  assert.deepEqual(await revisionsIn(site), [2, 3, 4, 5]);
});
