// RocksDB's tables on file systems with and without direct I/O.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { LoopDisk, obstacle } from "../../../rigs/machine/loop-disk.ts";
import { openRocksEngine } from "../../../src/storage/backend/index.ts";
import { tempDir } from "../backup/backup-rig.ts";

const skip = obstacle();

/** Flushes a row in a new engine, and reads the options that RocksDB has recorded. */
async function usesDirectIo(parent: string): Promise<boolean> {
  const dir = fs.mkdtempSync(join(parent, "engine-"));
  const key = Buffer.from("key");
  const engine = await openRocksEngine(dir, { sharesDisk: true });
  try {
    await engine.write([{ kind: "put", key, value: Buffer.from("value") }]);
    await engine.flush();
    assert.equal(String((await engine.getMany([key]))[0]), "value");
  } finally {
    await engine.close();
  }
  const name = fs.readdirSync(dir).findLast((it) => it.startsWith("OPTIONS-")) ?? "";
  const options = fs.readFileSync(join(dir, name), "utf8");
  return options.includes("use_direct_io_for_flush_and_compaction=true");
}

test("a member's engine writes its tables with direct I/O on ext4", { skip }, async () => {
  await using dir = await tempDir();
  await using stack = new AsyncDisposableStack();
  const disk = new LoopDisk(dir.path, 64 << 20);
  const mounted = await disk.up();
  stack.defer(() => disk.down());
  assert.equal(await usesDirectIo(mounted), true);
});

test("a member's engine works on ramfs, which refuses direct I/O", { skip }, async () => {
  await using dir = await tempDir();
  await using stack = new AsyncDisposableStack();
  execFileSync("mount", ["-t", "ramfs", "ramfs", dir.path]);
  stack.defer(() => void execFileSync("umount", ["-l", dir.path]));
  assert.equal(await usesDirectIo(dir.path), false);
});
