// Command lines with a mistake, against a real member.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { quoin } from "../../../rigs/members/member.ts";
import { Site } from "../undo/rig.ts";
import { backupsOf, reportOf, save } from "./rig.ts";

test("a save with an empty rule stores, deletes nothing and warns. The next good one catches up", async () => {
  await using site = await Site.start(quoin);
  await save(site, "--keep-last=24");
  const { stdout, stderr } = await site.run(
    "quoin backup save backups --keep-last= --keep-monthly=1",
  );
  const { warning, pruned } = JSON.parse(stdout);
  for (const text of [warning, stderr]) assert.match(text, /--keep-last is empty/);
  assert.deepEqual([pruned, (await backupsOf(site)).length], [undefined, 2]);
  await save(site, "--keep-last=1");
  assert.equal((await backupsOf(site)).length, 1);
});

test("a save whose retention cannot finish succeeds with a warning", async () => {
  await using site = await Site.start(quoin);
  const flags = "--lineage=one --schedule=default/nightly --keep-last=1";
  const { key } = await save(site, flags);
  await save(site, "--lineage=one");
  writeFileSync(join(site.folder, "backups", key), "cut short");
  const { warning, pruned } = await reportOf(site, "save", flags);
  assert.ok(pruned?.problem && warning?.includes(pruned.problem), JSON.stringify(pruned));
});

test("a second restore refuses another key, and reports what the first one took", async () => {
  await using site = await Site.start(quoin);
  const reportOf = async (line: string, code = 0) =>
    JSON.parse((await site.run(`quoin backup ${line}`, code)).stdout);
  const restore = "restore backups --data-dir=new --initial-cluster-token=t";
  const first = await reportOf("save backups");
  const { stdout } = await site.run(`quoin backup ${restore} -o text`);
  assert.match(stdout, /quoin server.*etcd cannot open/);
  const second = await reportOf("save backups");
  const refusal = await reportOf(`${restore} --key=${second.manifest.key}`, 3);
  assert.deepEqual([refusal.reason, refusal.message.includes(first.uri)], ["AlreadyExists", true]);
  const again = await reportOf(restore);
  assert.deepEqual([again.uri, again.warning], [first.uri, undefined]);
});
