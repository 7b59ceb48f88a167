import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { until } from "../../../rigs/until.ts";
import { PromotionFile } from "../../../src/backup/standby/promotion.ts";

test("another handover's ID in the promotion file wakes the standby", async () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/quoin-promotion-`);
  const path = `${folder.path}/promote`;
  writeFileSync(path, "TakeOver move-1");
  using file = new PromotionFile(path, "m1", Date.now());
  const { changed } = file;
  writeFileSync(path, "TakeOver move-2");
  await until("the new ID", () => file.awaited?.id === "move-2");
  assert.ok(changed.aborted);
});
