// The pinned RocksDB is the oracle: it reads the tables that Quoin writes, and Quoin reads its tables.

import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { type TestContext, test } from "node:test";
import { fc } from "../../../rigs/fast-check.ts";
import { createDisk } from "../../../src/io/index.ts";
import {
  type Disk,
  type Engine,
  type EngineCopy,
  type EngineScans,
  type Row,
  type ScanRange,
  StreamReader,
  type WriteOp,
} from "../../../src/ports/index.ts";
import {
  isEngineDamage,
  mergeRocksEngine,
  openRocksEngine,
} from "../../../src/storage/backend/index.ts";
import {
  checksumOf,
  decodeFooter,
  footerBytes,
  trailerBytes,
} from "../../../src/storage/tables/format.ts";
import { receiveFolder, writeFolder } from "../../../src/storage/tables/index.ts";
import { Table } from "../../../src/storage/tables/table.ts";

const disk = createDisk();
const everything: ScanRange = { gte: Buffer.from([0]), lt: Buffer.from([255]) };
/** With these memtables, tables of 64 KiB are read without the binding. */
const memtableBytes = 256 * 1024;

function folder(t: TestContext): string {
  const dir = fs.mkdtempSync(`${tmpdir()}/quoin-tables-`);
  t.after(() => fs.rmSync(dir, { recursive: true, force: true }));
  return `${dir}/db`;
}

const prefix = "k".charCodeAt(0);
const keyOf = (n: number): Buffer => Buffer.from(`k${String(n).padStart(7, "0")}`);
const rowsOf = (count: number, bytesOf: (n: number) => number): Row[] =>
  Array.from({ length: count }, (_, n) => [keyOf(n), Buffer.alloc(bytesOf(n), `${n},`)]);
const puts = (rows: readonly Row[]): WriteOp[] =>
  rows.map(([key, value]) => ({ kind: "put", key, value }));
const text = ([key, value]: Row): string => `${Buffer.from(key)}=${Buffer.from(value)}`;
const tablesIn = (dir: string): string[] => fs.readdirSync(dir).filter((it) => /\.sst$/.test(it));

/** The rows without their prefix. Each chunk is overwritten when the next is requested. */
async function* chunked(rows: readonly Row[]): AsyncGenerator<readonly Row[]> {
  for (let at = 0; at < rows.length; at += 100) {
    const some = rows.slice(at, at + 100);
    const chunk = some.map(
      ([key, value]): Row => [Buffer.from(key.subarray(1)), Buffer.from(value)],
    );
    yield chunk;
    for (const bytes of chunk.flat()) bytes.fill("0".charCodeAt(0));
  }
}

async function scanned(from: Pick<Engine, "scan">, range = everything): Promise<string[]> {
  const found: string[] = [];
  for await (const rows of from.scan({ ...range, passing: true })) found.push(...rows.map(text));
  return found;
}

/** The binding's snapshot also has gets. */
const readsTables = (scans: EngineScans): boolean => !("getMany" in scans);

for (const [name, rows, tableBytes] of [
  ["no rows", [], undefined],
  ["one empty value", rowsOf(1, () => 0), undefined],
  ["several pieces of one table", rowsOf(30_000, (n) => n % 900), undefined],
  ["rows that are larger than a piece", rowsOf(9, (n) => (n % 2 ? 5 << 20 : 10)), 8 << 20],
  ["so many tables that the manifest has three blocks", rowsOf(1700, () => 3), 1],
] as const) {
  test(`RocksDB reads, changes and merges a written folder: ${name}`, async (t) => {
    const dir = folder(t);
    await writeFolder(disk, dir, prefix, chunked(rows), tableBytes);
    const engine = await openRocksEngine(dir);
    assert.deepEqual(await scanned(engine), rows.map(text));
    const values = await engine.getMany([...rows.map(([key]) => key), keyOf(rows.length)]);
    assert.deepEqual(
      values.map((value) => value?.length),
      [...rows.map(([, value]) => value.length), undefined],
    );
    const more: Row = [Buffer.from("z"), Buffer.from("more")];
    await engine.write([{ kind: "delete", key: keyOf(0) }, ...puts([more])]);
    await engine.close();
    await mergeRocksEngine(dir);
    const again = await openRocksEngine(dir);
    assert.deepEqual(await scanned(again), [...rows.slice(1), more].map(text));
    await again.close();
  });
}

test("writeFolder closes every file when a write or its source fails", async (t) => {
  let open = 0;
  let writes = 0;
  const failing: Disk = {
    ...disk,
    open: async (path, how) => {
      const file = await disk.open(path, how);
      const close = file.close.bind(file);
      const write = file.writeDurably.bind(file);
      open++;
      file.close = () => close().finally(() => open--);
      file.writeDurably = (parts, at) =>
        ++writes === 3 ? Promise.reject(new Error("the disk fails")) : write(parts, at);
      return file;
    },
  };
  const rows = rowsOf(1000, () => 100);
  await assert.rejects(
    writeFolder(failing, folder(t), prefix, chunked(rows), 10_000),
    /the disk fails/,
  );
  assert.equal(open, 0);
  const broken = async function* (): AsyncGenerator<readonly Row[]> {
    yield* chunked(rows);
    throw new Error("the source fails");
  };
  await assert.rejects(
    writeFolder(failing, folder(t), prefix, broken(), 30_000),
    /the source fails/,
  );
  assert.equal(open, 0);
});

const change = fc.record({
  kind: fc.constantFrom("put", "put", "delete", "flush", "pin"),
  from: fc.nat(3000),
  count: fc.integer({ min: 1, max: 600 }),
  step: fc.integer({ min: 1, max: 3 }),
  bytes: fc.constantFrom(0, 30, 700, 3000),
});

/** RocksDB must find the same rows in the copy, and put later writes above them. */
async function checkCopy(t: TestContext, copy: EngineCopy, rows: readonly string[]): Promise<void> {
  const dir = folder(t);
  const bytes = Buffer.concat(await Array.fromAsync(copy.chunks()));
  assert.equal(bytes.length, copy.sizeBytes);
  const stream = new StreamReader(ReadableStream.from([bytes]).values());
  await receiveFolder(disk, dir, stream);
  assert.ok(await stream.isAtEnd());
  const engine = await openRocksEngine(dir);
  assert.deepEqual(await scanned(engine), rows);
  const keys = rows.map((row) => Buffer.from(row.slice(0, 8)));
  const values = await engine.getMany(keys);
  assert.deepEqual(
    values.map((value, i) => text([keys[i]!, value!])),
    rows,
  );
  await engine.write(keys.filter((_, i) => i % 2).map((key) => ({ kind: "delete", key })));
  await engine.close();
  await mergeRocksEngine(dir);
  const merged = await openRocksEngine(dir);
  assert.deepEqual(
    await scanned(merged),
    rows.filter((_, i) => i % 2 === 0),
  );
  await merged.close();
}

test("a bulk snapshot and its copy have the rows that the binding reads, whatever was written", async (t) => {
  let fromTables = 0;
  const ranges = fc.array(fc.tuple(fc.nat(4000), fc.nat(4000)), { maxLength: 3 });
  const changes = fc.array(change, { minLength: 5, maxLength: 25 });
  const property = fc.property(changes, ranges, async (all, bounds) => {
    const dir = folder(t);
    await writeFolder(disk, dir, prefix, chunked(rowsOf(2000, (n) => n % 300)), 100_000);
    const engine = await openRocksEngine(dir, { memtableBytes });
    for (const [n, { kind, from, count, step, bytes }] of all.entries()) {
      const keys = Array.from({ length: count }, (_, i) => keyOf(from + i * step));
      const value = Buffer.alloc(bytes, `${n};`);
      if (kind === "flush") await engine.flush();
      // While a snapshot is open, tables keep several versions of a key.
      else if (kind === "pin") engine.snapshot();
      else await engine.write(keys.map((key) => ({ kind, key, value })));
    }
    const bulk = await engine.bulkSnapshot();
    if (readsTables(bulk)) fromTables++;
    const some = bounds.map(([a, b]) => ({ gte: keyOf(a), lt: keyOf(a + b) }));
    for (const range of [everything, ...some]) {
      assert.deepEqual(await scanned(bulk, range), await scanned(engine, range));
    }
    if (bulk.copy) await checkCopy(t, bulk.copy(), await scanned(engine));
    await bulk.release();
    await engine.close();
  });
  await fc.assert(property, { numRuns: 25 });
  assert.ok(fromTables > 0, "the binding did all the reading");
});

test("a bulk snapshot gives only the newest version of a key that fills several blocks", async (t) => {
  const engine = await openRocksEngine(folder(t), { memtableBytes: 4 << 20 });
  for (let n = 0; n < 300; n++) {
    await engine.write(puts([[keyOf(1), Buffer.alloc(5000, `${n}`)]]));
    engine.snapshot();
  }
  await engine.flush();
  const bulk = await engine.bulkSnapshot();
  assert.ok(readsTables(bulk));
  assert.deepEqual(await scanned(bulk), [text([keyOf(1), Buffer.alloc(5000, "299")])]);
  await bulk.release();
  await engine.close();
});

test("a bulk snapshot flushes many small rows, and leaves few to the binding", async (t) => {
  const dir = folder(t);
  const engine = await openRocksEngine(dir, { memtableBytes: 32 << 20 });
  const rows = rowsOf(25_000, () => 10);
  await engine.write(puts(rows.slice(0, 1000)));
  const few = await engine.bulkSnapshot();
  assert.deepEqual([readsTables(few), tablesIn(dir)], [false, []]);
  await few.release();
  await engine.write(puts(rows.slice(1000)));
  const many = await engine.bulkSnapshot();
  assert.ok(readsTables(many));
  assert.deepEqual(await scanned(many), rows.map(text));
  await many.release();
  await engine.close();
});

test("a bulk snapshot keeps its rows when its tables are deleted", async (t) => {
  const dir = folder(t);
  const rows = rowsOf(3000, () => 500);
  await writeFolder(disk, dir, prefix, chunked(rows), 200_000);
  const before = tablesIn(dir);
  const engine = await openRocksEngine(dir, { memtableBytes });
  const bulk = await engine.bulkSnapshot();
  await engine.write(rows.map(([key]) => ({ kind: "delete", key })));
  await engine.close();
  await mergeRocksEngine(dir);
  assert.deepEqual(
    tablesIn(dir).filter((name) => before.includes(name)),
    [],
  );
  assert.deepEqual(await scanned(bulk), rows.map(text));
  await bulk.release();
});

test("bulk snapshots that open during writes each have whole batches, and all earlier ones", async (t) => {
  const dir = folder(t);
  await writeFolder(disk, dir, prefix, chunked(rowsOf(1000, () => 100)));
  const engine = await openRocksEngine(dir, { memtableBytes });
  const checks: Promise<void>[] = [];
  const check = async (written: number): Promise<void> => {
    const bulk = await engine.bulkSnapshot();
    const rows = await scanned(bulk, { gte: keyOf(0), lt: keyOf(200) });
    await bulk.release();
    const versions = new Set(rows.map((row) => Number.parseInt(row.split("=")[1] ?? "", 10)));
    assert.deepEqual([rows.length, versions.size], [200, 1]);
    assert.ok(Math.min(...versions) >= written);
  };
  for (let n = 0; n < 150; n++) {
    await engine.write(puts(rowsOf(200, () => 0).map(([k]) => [k, Buffer.alloc(200, `${n};`)])));
    if (n % 3 === 0) checks.push(check(n));
  }
  await Promise.all(checks);
  await engine.close();
});

test("the binding reads an engine that is read-only or has range deletions", async (t) => {
  const dir = folder(t);
  const rows = rowsOf(1000, () => 500);
  await writeFolder(disk, dir, prefix, chunked(rows));
  const errors: Error[] = [];
  const engine = await openRocksEngine(dir, {
    memtableBytes,
    onBulkError: (it) => errors.push(it),
  });
  await engine.write([{ kind: "deleteRange", from: keyOf(10), to: keyOf(5000) }]);
  for (const it of [await openRocksEngine(dir, { memtableBytes, readOnly: true }), engine]) {
    const bulk = await it.bulkSnapshot();
    assert.deepEqual(await scanned(bulk), rows.slice(0, 10).map(text));
    await it.close();
  }
  assert.equal(errors.length, 1);
});

test("a bulk snapshot makes no table on a disk that has no room to merge it", async (t) => {
  const dir = folder(t);
  await writeFolder(disk, dir, prefix, chunked(rowsOf(4000, () => 1000)));
  const engine = await openRocksEngine(dir, { memtableBytes });
  await engine.write(puts(rowsOf(1, () => 1)));
  const before = tablesIn(dir);
  const statfs = t.mock.method(fs.promises, "statfs", async () => ({ bavail: 3, frsize: 1 << 20 }));
  syncBuiltinESMExports();
  const bulk = await engine.bulkSnapshot();
  statfs.mock.restore();
  syncBuiltinESMExports();
  const rows = await scanned(bulk);
  const after = tablesIn(dir);
  await bulk.release();
  await engine.close();
  assert.deepEqual([rows.length, after], [4000, before]);
});

for (const writer of ["Quoin", "RocksDB"]) {
  test(`a bulk scan reports a flipped bit in a table of ${writer} as damage`, async (t) => {
    const dir = folder(t);
    const rows = rowsOf(300, () => 500);
    if (writer === "Quoin") await writeFolder(disk, dir, prefix, chunked(rows));
    const reported: Error[] = [];
    const onReadError = (error: Error) => void reported.push(error);
    const engine = await openRocksEngine(dir, { memtableBytes, onReadError });
    if (writer === "RocksDB") await engine.write(puts(rows)).then(() => engine.flush());
    const path = `${dir}/${tablesIn(dir)[0]}`;
    const bytes = fs.readFileSync(path);
    bytes.writeUInt8(bytes.readUInt8(100_000) ^ 1, 100_000);
    fs.writeFileSync(path, bytes, { flag: "r+" });
    const bulk = await engine.bulkSnapshot();
    assert.ok(readsTables(bulk));
    await assert.rejects(scanned(bulk), isEngineDamage);
    assert.deepEqual(reported.map(isEngineDamage), [true]);
    await bulk.release();
    await engine.close();
  });
}

test("no flipped bit of a table gets into a copy", async (t) => {
  const dir = folder(t);
  const engine = await openRocksEngine(dir);
  await engine.write(puts(rowsOf(40, () => 300)));
  await engine.flush();
  await engine.close();
  const path = `${dir}/${tablesIn(dir)[0]}`;
  const sound = fs.readFileSync(path);
  const copied = async (): Promise<Buffer> => {
    const table = await Table.open(path);
    return Buffer.concat(await Array.fromAsync(table.bytes()).finally(() => table.close()));
  };
  assert.deepEqual(await copied(), sound);
  for (let at = sound.length - 1; at >= 0; at -= at > 12_000 ? 13 : 997) {
    const damaged = Buffer.from(sound);
    damaged[at]! ^= 1;
    fs.writeFileSync(path, damaged);
    await assert.rejects(copied(), Error, `byte ${at} of ${sound.length}`);
  }
});

test("the binding writes tables with the options that Quoin's reader relies on", async (t) => {
  const dir = folder(t);
  await (await openRocksEngine(dir)).close();
  const name = fs.readdirSync(dir).findLast((it) => it.startsWith("OPTIONS-"));
  const lines = fs.readFileSync(`${dir}/${name}`, "utf8").split(/\s+/);
  for (const option of [
    "format_version=6",
    "checksum=kXXH3",
    "compression=kNoCompression",
    "bottommost_compression=kDisableCompressionOption",
    "enable_blob_files=false",
    "index_type=kBinarySearch",
    "index_block_restart_interval=1",
    "data_block_index_type=kDataBlockBinarySearch",
    // Each of these two can put a flag into a block's number of restarts. Earlier releases cannot read that either.
    "uniform_cv_threshold=-1.000000",
    "separate_key_value_in_data_block=false",
  ]) {
    assert.ok(lines.includes(option), `src/storage/tables needs ${option}`);
  }
  assert.ok(lines.includes("max_file_opening_threads=1"), "thread-limit.ts counts no such threads");
});

test("a table that is compressed, or whose index leaves blocks out, is not opened", async (t) => {
  for (const [property, message] of [
    ["NoCompression", /is compressed/],
    ["data.blocks", /restart .*block/],
  ] as const) {
    const dir = folder(t);
    await writeFolder(disk, dir, prefix, chunked(rowsOf(1000, () => 100)));
    const path = `${dir}/${tablesIn(dir)[0]}`;
    const bytes = fs.readFileSync(path);
    const footerAt = bytes.length - footerBytes;
    const { salt, metaindexBytes } = decodeFooter(bytes.subarray(footerAt), footerAt)!;
    // The properties end where the metaindex begins. Their start is where the checksum fits.
    const sumAt = footerAt - trailerBytes - metaindexBytes - 4;
    const sumFrom = (at: number): number => checksumOf(bytes.subarray(at, sumAt), at, salt);
    let start = sumAt - 1;
    while (sumFrom(start) !== bytes.readUInt32LE(sumAt)) start--;
    bytes[bytes.indexOf(property) + (property === "data.blocks" ? property.length : 0)]!++;
    bytes.writeUInt32LE(sumFrom(start), sumAt);
    fs.writeFileSync(path, bytes);
    await assert.rejects(Table.open(path), message);
  }
});
