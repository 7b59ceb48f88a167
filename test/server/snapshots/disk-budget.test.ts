import assert from "node:assert/strict";
import { test } from "node:test";
import { createDisk } from "../../../src/io/index.ts";
import { diskBudgetOf, readDiskBudget } from "../../../src/server/disk-budget.ts";

test("diskBudgetOf() sets no budget for a large disk or one without a size", () => {
  assert.equal(diskBudgetOf(8 * 2 ** 30), undefined);
  assert.equal(diskBudgetOf(0), undefined);
  assert.equal(diskBudgetOf(2 ** 30)?.segmentBytes, 8 << 20);
});

test("readDiskBudget() asks the nearest parent of a folder that is not made yet", async () => {
  const failing = (code: string) => ({
    ...createDisk(),
    async sizeBytes(dir: string): Promise<number> {
      if (dir === "/volume") return 2 ** 30;
      throw Object.assign(new Error(code), { code });
    },
  });
  assert.equal((await readDiskBudget(failing("ENOENT"), "/volume/a/wal"))?.sizeBytes, 2 ** 30);
  assert.equal(await readDiskBudget(failing("ENOENT"), "/other"), undefined);
  assert.equal(await readDiskBudget(failing("EIO"), "/volume/a"), undefined);
});
