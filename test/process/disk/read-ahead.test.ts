// Counts the reads of a real disk while rows are fetched from tables that were written with direct I/O.

import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import RocksDB from "rocksdb-native";
import { LoopDisk, obstacle } from "../../../rigs/machine/loop-disk.ts";
import { until } from "../../../rigs/until.ts";
import { openRocksEngine } from "../../../src/storage/backend/index.ts";
import { ReadAhead } from "../../../src/storage/backend/rocks-read-ahead.ts";
import { tempDir } from "../backup/backup-rig.ts";

const skip = obstacle();
const rows = 20_000;
const pageRows = 500;
const value = Buffer.alloc(5000, "x");
const valuesBytes = rows * value.byteLength;
const keyOf = (row: number): Buffer => Buffer.from(`${row}`.padStart(8, "0"));

/** An engine with 100 MB in two tables, which are too few for a merge. */
async function filledEngine(stack: AsyncDisposableStack) {
  const disk = new LoopDisk(stack.use(await tempDir()).path, 512 << 20);
  const dir = join(await disk.up(), "engine");
  stack.defer(() => disk.down());
  mkdirSync(dir);
  const engine = await openRocksEngine(dir, { sharesDisk: true, memtableBytes: 64 << 20 });
  stack.defer(() => engine.close());
  for (let from = 0; from < rows; from += pageRows) {
    const keys = Array.from({ length: pageRows }, (_, i) => keyOf(from + i));
    await engine.write(keys.map((key) => ({ kind: "put", key, value })));
    if ((from + pageRows) % (rows / 2) === 0) await engine.flush();
  }
  return { disk, dir, engine };
}

test("a list of 100 MB from new tables makes at most 2,000 reads", { skip }, async (t) => {
  await using stack = new AsyncDisposableStack();
  const { disk, engine } = await filledEngine(stack);
  const before = disk.reads();
  for (let from = 0; from < rows; from += pageRows) {
    const keys = Array.from({ length: pageRows }, (_, i) => keyOf(((from + i) * 7919) % rows));
    for (const found of await engine.getMany(keys)) assert.deepEqual(found, value);
    // Without this wait, the count would depend on how fast the disk and the list are.
    await until("the tables to be read", () => disk.reads().bytes - before.bytes >= valuesBytes);
  }
  const reads = disk.reads().count - before.count;
  t.diagnostic(`${reads} reads`);
  assert.ok(reads <= 2000, `${reads} reads`);
});

test("tables are read ahead only after many gets, and if they fit", { skip }, async () => {
  await using stack = new AsyncDisposableStack();
  const { disk, dir } = await filledEngine(stack);
  const db = new RocksDB(dir, { readOnly: true });
  await db.ready();
  stack.defer(() => db.close());
  const before = disk.reads().bytes;
  const tablesRead = (): number => Math.round((disk.reads().bytes - before) / (valuesBytes / 2));

  await new ReadAhead({ db: () => db, dir }, () => valuesBytes - 1).earn(rows);
  assert.equal(tablesRead(), 0);

  const readAhead = new ReadAhead({ db: () => db, dir });
  await readAhead.earn(255);
  assert.equal(tablesRead(), 0);
  await readAhead.earn(1);
  assert.equal(tablesRead(), 2);
});
