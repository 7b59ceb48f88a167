// Fills a small volume faster than RocksDB can flush, or leaves it no room to merge.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { statfsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { until } from "../../../rigs/until.ts";
import { messageOf } from "../../../src/lib/caught.ts";
import type { WriteOp } from "../../../src/ports/index.ts";
import { openRocksEngine } from "../../../src/storage/backend/index.ts";
import { tempDir } from "../backup/backup-rig.ts";

const value = randomBytes(1000);

/** More than a memtable of a small volume holds. */
const batch = (number: number) =>
  Array.from({ length: 500 }, (_, i) => {
    const key = Buffer.from(`${String(number).padStart(6, "0")}/${String(i).padStart(6, "0")}`);
    return { kind: "put", key, value } as const;
  });

test("a write fails when the disk fills during a flush, and does not wait for space", async (t) => {
  const batches = Array.from({ length: 40 }, (_, number) => batch(number));
  // Each size ends at another point of a write or a flush.
  for (let kibibytes = 8192; kibibytes < 8192 + 1024; kibibytes += 64) {
    await using dir = await tempDir();
    const mount = ["-t", "tmpfs", "-o", `size=${kibibytes}k`, "tmpfs", dir.path];
    if (spawnSync("mount", mount).status !== 0) return t.skip("mounting a tmpfs needs root");
    await using stack = new AsyncDisposableStack();
    stack.defer(() => void spawnSync("umount", ["-l", dir.path]));
    const engine = await openRocksEngine(join(dir.path, "db"));
    stack.defer(() => engine.close().catch(() => undefined));
    await assert.rejects(async () => {
      for (const ops of batches) await engine.write(ops);
    }, /No space left on device/);
    // The next write may find room again, but it must end.
    await engine.write(batch(40)).catch(() => undefined);
  }
});

test("a flush fails when merges lack room for good, and does not wait for space", async (t) => {
  await using dir = await tempDir();
  const mount = (...args: string[]): number | null =>
    spawnSync("mount", [...args, dir.path]).status;
  if (mount("-t", "tmpfs", "-o", "size=64m", "tmpfs") !== 0)
    return t.skip("mounting a tmpfs needs root");
  await using stack = new AsyncDisposableStack();
  stack.defer(() => void spawnSync("umount", ["-l", dir.path]));
  const pending: Promise<void>[] = [];
  const engine = await openRocksEngine(join(dir.path, "db"), {
    onMerge: (call) => pending.push(call),
  });
  // As a member's meta rows do, these make every merge rewrite all rows.
  const ends = ["", "z"].map(
    (key) => ({ kind: "put", key: Buffer.from(`${key}\0`), value }) as const,
  );
  const addTable = async (ops: readonly WriteOp[]): Promise<void> => {
    await engine.write([...ops, ...ends]);
    await engine.flush();
  };
  let number = 0;
  while (number < 32) await addTable(batch(number++));
  // Twenty small tables fit in 9 MiB, but a second copy of the 16 MB does not.
  // The remount fails if a merge has meanwhile written more than that.
  await until("a smaller disk", () => {
    const { blocks, bfree, bsize } = statfsSync(dir.path);
    return mount("-o", `remount,size=${(blocks - bfree) * bsize + 9 * 2 ** 20}`) === 0;
  });

  await until(
    "a flush that waits for a merge",
    async () => {
      for (;;) {
        // The first failed merge fills the disk for a moment, which may fail a flush too.
        const error = await addTable(batch(number++).slice(250)).catch(messageOf);
        if (error !== undefined) return error.includes("to merge its tables");
      }
    },
    60,
  );
  assert.equal(pending.length, 1);
  assert.equal(mount("-o", "remount,size=256m"), 0);
  await Promise.all(pending);
  await engine.close();
});
