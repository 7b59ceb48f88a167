// Fills a small volume faster than RocksDB can flush.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { test } from "node:test";
import { openRocksEngine } from "../../src/storage/backend/index.ts";
import { tempDir } from "./backup-rig.ts";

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
