import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../rigs/fast-check.ts";
import type { File, Row } from "../../../src/ports/index.ts";
import { ReadAhead } from "../../../src/storage/snapshot/bolt/read-ahead.ts";
import { BoltReader } from "../../../src/storage/snapshot/bolt/reader.ts";
import type { RowsSize } from "../../../src/storage/snapshot/bolt/size.ts";
import {
  type BucketSource,
  planBolt,
  writeBolt,
} from "../../../src/storage/snapshot/bolt/writer.ts";
import { MemoryDisk } from "../memory-disk.ts";
import { checkBolt } from "./check-bolt.ts";

type Buckets = ReadonlyMap<string, readonly Row[]>;

/** With `isSizeKnown` the buckets say their size, and are read once. */
const sources = (buckets: Buckets, isSizeKnown = false): BucketSource[] =>
  [...buckets].map(([name, rows]) => ({
    name,
    size: isSizeKnown ? sizeOf(rows) : undefined,
    async *rows() {
      for (let i = 0; i < rows.length; i += 100) yield rows.slice(i, i + 100);
    },
  }));

const sizeOf = (rows: readonly Row[]): RowsSize => ({
  rows: rows.length,
  bytes: rows.reduce((n, [key, value]) => n + key.byteLength + value.byteLength, 0),
  keyBytesMax: Math.max(0, ...rows.map(([key]) => key.byteLength)),
});

async function write(disk: MemoryDisk, path: string, buckets: Buckets): Promise<number> {
  const plan = await planBolt(sources(buckets));
  const file = await disk.open(path, { create: true });
  const chunks: Uint8Array[] = [];
  for await (const chunk of writeBolt(sources(buckets), plan)) chunks.push(chunk);
  const bytes = Buffer.concat(chunks);
  await file.write([bytes], 0);
  assert.equal(bytes.byteLength, plan.sizeBytes, "the size is the planned one");
  assert.deepEqual(plan, await planBolt(sources(buckets, true)), "read or known, the size is one");
  assert.deepEqual(checkBolt(bytes).problems, []);
  return bytes.byteLength;
}

async function read(disk: MemoryDisk, path: string): Promise<Buckets> {
  const reader = await BoltReader.open(disk, path);
  const found = new Map<string, Row[]>();
  for (const bucket of await reader.buckets()) {
    const rows: Row[] = [];
    for await (const page of reader.rows(bucket)) rows.push(...page);
    found.set(bucket.name, rows);
  }
  await reader.close();
  return found;
}

const plain = (buckets: Buckets): unknown =>
  [...buckets].map(([name, rows]) => [
    name,
    rows.map(([k, v]) => [Buffer.from(k).toString("hex"), Buffer.from(v).toString("hex")]),
  ]);

function numbered(count: number, valueBytes: number): Row[] {
  return Array.from(
    { length: count },
    (_, i): Row => [Buffer.from(String(i).padStart(12, "0")), Buffer.alloc(valueBytes, i)],
  );
}

test("BoltReader reads back what writeBolt wrote, whatever the rows", async () => {
  const rows = fc
    .array(fc.tuple(fc.uint8Array({ minLength: 1, maxLength: 40 }), fc.nat(9000)), {
      maxLength: 300,
    })
    .map((pairs): Row[] => {
      const unique = new Map(pairs.map(([k, n]) => [Buffer.from(k).toString("hex"), n]));
      return [...unique]
        .sort((a, b) => (a[0] < b[0] ? -1 : 1))
        .map(([hex, n]): Row => [Buffer.from(hex, "hex"), Buffer.alloc(n, hex)]);
    });
  await fc.assert(
    fc.property(rows, rows, async (a, b) => {
      const buckets = new Map([
        ["alarm", []],
        ["key", a],
        ["meta", b],
      ]);
      const disk = new MemoryDisk();
      await write(disk, "/file", buckets);
      assert.deepEqual(plain(await read(disk, "/file")), plain(buckets));
    }),
    { numRuns: 60 },
  );
});

test("writeBolt builds several levels of branches and pages that overflow", async () => {
  const disk = new MemoryDisk();
  const buckets = new Map([
    ["key", numbered(60_000, 100)],
    ["lease", [[Buffer.from("one"), Buffer.alloc(300_000, 7)] as Row]],
  ]);
  await write(disk, "/file", buckets);
  const found = await read(disk, "/file");
  assert.equal(found.get("key")?.length, 60_000);
  const last = found.get("key")?.[59_999]?.map((bytes) => Buffer.from(bytes));
  assert.deepEqual(last, buckets.get("key")?.[59_999]);
  assert.equal(found.get("lease")?.[0]?.[1].byteLength, 300_000);
});

test("planBolt leaves room for any rows, and few pages free", async () => {
  // Equal value sizes are the worst case, because every leaf wastes the same space.
  for (const valueBytes of [0, 1, 100, 423, 2001, 4047, 4049, 9000, 33_000, 70_000, 300_000]) {
    const rows = numbered(Math.min(40_000, Math.ceil(8e6 / (valueBytes + 28))), valueBytes);
    const { bytes } = sizeOf(rows);
    const content = bytes + rows.length * 16;
    const disk = new MemoryDisk();
    const size = await write(disk, "/file", new Map([["key", rows]]));
    const { free, pages } = checkBolt(Buffer.from(disk.bytes("/file")));
    const told = `${valueBytes}: ${size} bytes for ${content}, ${free} of ${pages} pages free`;
    assert.ok(size < content * 1.025 + 20_000, told);
  }
});

test("writeBolt makes a tree of keys that are longer than a page", async () => {
  const disk = new MemoryDisk();
  const rows = Array.from({ length: 200 }, (_, i): Row => {
    const key = Buffer.alloc(6000, "n");
    key.write(String(i).padStart(6, "0"));
    return [key, Buffer.alloc(i)];
  });
  const buckets = new Map([["authUsers", rows]]);
  await write(disk, "/file", buckets);
  assert.deepEqual(plain(await read(disk, "/file")), plain(buckets));
});

test("writeBolt writes no root if the rows exceed the plan", async () => {
  const rows = numbered(2000, 100);
  const [bucket] = sources(new Map([["key", rows]])) as [BucketSource];
  const size = { ...sizeOf(rows), rows: 1000 };
  const wrong = { ...bucket, size: { ...size, bytes: size.bytes / 2 } };
  const plan = await planBolt([wrong]);
  let written = 0;
  const writing = async (): Promise<void> => {
    for await (const chunk of writeBolt([wrong], plan)) written += chunk.byteLength;
  };
  await assert.rejects(writing, /the buckets need \d+ pages and not \d+/);
  assert.ok(written > plan.sizeBytes);
});

test("writeBolt stops and closes its rows when the reader leaves early", async () => {
  let closed = 0;
  const bucket: BucketSource = {
    name: "key",
    async *rows() {
      try {
        const rows = numbered(20_000, 100);
        for (let i = 0; i < rows.length; i += 100) yield rows.slice(i, i + 100);
      } finally {
        closed++;
      }
    },
  };
  const plan = await planBolt([bucket]);
  assert.equal(closed, 1);
  for await (const chunk of writeBolt([bucket], plan)) {
    if (chunk.byteLength > 20_000) break;
  }
  assert.equal(closed, 2);
});

test("BoltReader refuses any file with a flipped byte or reads an intact structure", async () => {
  const disk = new MemoryDisk();
  const buckets = new Map([["key", numbered(400, 60)]]);
  const size = await write(disk, "/file", buckets);
  const want = plain(buckets);
  const bytes = disk.bytes("/file");
  const hits = fc.record({ at: fc.nat(size - 1), bit: fc.nat(7) });
  let refused = 0;
  await fc.assert(
    fc.property(hits, async ({ at, bit }) => {
      const before = bytes[at] as number;
      bytes[at] = before ^ (1 << bit);
      try {
        const found = await read(disk, "/file");
        // Values and padding have no checksum, so only the structure can be checked.
        assert.equal(found.size, (want as unknown[]).length);
      } catch (error) {
        assert.equal((error as Error).name, "SnapshotError", String(error));
        refused++;
      } finally {
        bytes[at] = before;
      }
    }),
    { numRuns: 800 },
  );
  assert.ok(refused > 10);
  assert.deepEqual(plain(await read(disk, "/file")), want);
});

test("BoltReader refuses a file that is cut off, empty or of another kind", async () => {
  const disk = new MemoryDisk();
  await write(disk, "/file", new Map([["key", numbered(400, 60)]]));
  const file = await disk.open("/file");
  await file.truncate(20_000);
  await assert.rejects(read(disk, "/file"), {
    code: "corrupt",
    message: /cut off.* 20000/,
  });
  await (await disk.open("/other", { create: true })).write([Buffer.alloc(9000, "x")], 0);
  await assert.rejects(read(disk, "/other"), { code: "corrupt", message: /not a bbolt file/ });
  const sealed = Buffer.from("age-encryption.org/v1\n-> X25519");
  await (await disk.open("/sealed", { create: true })).write([sealed], 0);
  await assert.rejects(read(disk, "/sealed"), { message: /encrypted .*\bage\b/ });
  await disk.open("/empty", { create: true });
  await assert.rejects(read(disk, "/empty"), { code: "corrupt", message: /is empty/ });
});

test("pages that lie all over a file are read without their surroundings, and neighbours together", async () => {
  const pageBytes = 4096;
  const count = 4096;
  const lengths: number[] = [];
  const read = async (at: number, length: number): Promise<Uint8Array> => {
    lengths.push(length);
    const bytes = Buffer.alloc(length);
    for (let i = 0; i < length; i += pageBytes) bytes.writeUInt32LE(at + i, i);
    return bytes;
  };
  const readAll = async (step: number): Promise<number[]> => {
    const offsets = Array.from({ length: count }, (_, i) => ((i * step) % count) * pageBytes);
    const runs = await Array.fromAsync(new ReadAhead({ read } as File).from(offsets, pageBytes));
    assert.deepEqual(
      runs.flat().map((start) => start.readUInt32LE(0)),
      offsets,
    );
    return lengths.splice(0);
  };
  assert.equal(Math.max(...(await readAll(1237))), 4 * pageBytes);
  assert.equal((await readAll(1)).length, count / 64);
});

test("a small file can be read any number of times", async () => {
  const disk = new MemoryDisk();
  await write(disk, "/db", new Map([["key", [[Buffer.from("k"), Buffer.from("v")]]]]));
  const reader = await BoltReader.open(disk, "/db");
  for (let i = 0; i < 100; i++) assert.equal((await reader.buckets()).length, 1);
});
