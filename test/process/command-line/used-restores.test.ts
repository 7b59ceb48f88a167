// The used names of restores, with a real member: they reach the storage, and come back in a report.

import assert from "node:assert/strict";
import { test } from "node:test";
import { quoin } from "../../../rigs/members/member.ts";
import { Site } from "../undo/rig.ts";
import { reportOf } from "./rig.ts";

test("a restore reports the hundred names that its backup was given, also when it runs again", async () => {
  await using site = await Site.start(quoin);
  const names = Array.from({ length: 100 }, (_, at) => `${100_000_000 + at}`).join(",");
  await site.put({ a: "1" });
  await site.run(`env BACKUP_USED_RESTORES=${names} quoin backup save backups`);
  for (const found of [false, true]) {
    const report = await reportOf(site, "restore", "--data-dir=new --initial-cluster-token=t");
    assert.deepEqual(
      [report.restored?.found, report.manifest?.origin?.usedRestores],
      [found, names],
    );
  }
});
