import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../rigs/fast-check.ts";
import type { Entry, LogPart, LogRead } from "../../../src/core/raft/index.ts";
import type { ClusterId, Index, MemberId, Term } from "../../../src/core/types.ts";
import { Wal, type WalOptions, type WalSnapshot } from "../../../src/storage/wal/index.ts";
import { MemoryDisk } from "../memory-disk.ts";

const dir = "/data/member/wal";
const metadata = { nodeId: 1n as MemberId, clusterId: 2n as ClusterId };
const quiet = { debug() {}, info() {}, warn() {}, error() {}, child: () => quiet };

const options = (disk: MemoryDisk, segmentBytes: number): WalOptions => ({
  disk: disk.process(),
  faults: { hit: () => undefined },
  logger: quiet,
  nowMs: () => 0,
  segmentBytes,
});

async function fresh(segmentBytes = 64_000): Promise<{ disk: MemoryDisk; wal: Wal }> {
  const disk = new MemoryDisk();
  await disk.mkdir("/data/member");
  return { disk, wal: await Wal.create(options(disk, segmentBytes), dir, metadata) };
}

const entry = (index: number, term: number, data: string): Entry => ({
  type: 0,
  term: term as Term,
  index: index as Index,
  data: Buffer.from(data),
});
const wanted = (after: number, last: number, maxBytes: number): LogRead => ({
  to: 9n as MemberId,
  after: after as Index,
  last: last as Index,
  maxBytes,
});
const marker = (index: number, term: number): WalSnapshot => ({
  index: index as Index,
  term: term as Term,
  confState: undefined,
});
const plain = (part: LogPart | undefined): unknown =>
  part && [part.term, part.entries.map((e) => [e.index, e.term, Buffer.from(e.data).toString()])];

test("Wal.read gives what was saved last at each index, across segments and replaced tails", async () => {
  const batch = fc.record({
    /** How much of the uncommitted tail is replaced. */
    back: fc.nat(5),
    count: fc.integer({ min: 1, max: 12 }),
    bytes: fc.constantFrom(0, 10, 900, 40_000),
    commit: fc.nat(10),
  });
  await fc.assert(
    fc.property(fc.array(batch, { maxLength: 25 }), fc.nat(), async (batches, salt) => {
      const { wal } = await fresh(50_000);
      const log: Entry[] = [];
      let committed = 0;
      for (const [i, b] of batches.entries()) {
        const from = Math.max(committed, log.length - b.back);
        const data = (n: number): string => `${i}/${n}`.padEnd(b.bytes, "x");
        const entries = Array.from({ length: b.count }, (_, n) =>
          entry(from + 1 + n, i + 1, data(n)),
        );
        log.splice(from, log.length, ...entries);
        await wal.save(undefined, entries);
        committed = Math.min(log.length, committed + b.commit);
      }
      for (let after = 0; after < committed; after++) {
        const maxBytes = [1, 2_000, 1 << 20][(after + salt) % 3] as number;
        const part = await wal.read(wanted(after, committed, maxBytes));
        assert.ok(part !== undefined && part.entries.length > 0, `nothing behind ${after}`);
        const expected = log.slice(after, after + part.entries.length);
        assert.ok(expected.length <= committed - after, "more than was asked for");
        const term = log[after - 1]?.term ?? (0 as Term);
        assert.deepEqual(plain(part), plain({ term, entries: expected }));
        assert.equal(wal.termAt(after as Index), term);
      }
      await wal.close();
    }),
    { numRuns: 60 },
  );
});

test("Wal.read stops at maxBytes, and returns only the term for 0", async () => {
  const { wal } = await fresh(1_000_000);
  const entries = Array.from({ length: 3000 }, (_, i) => entry(i + 1, 4, "x".repeat(300)));
  for (let i = 0; i < 3000; i += 10) await wal.save(undefined, entries.slice(i, i + 10));
  const part = await wal.read(wanted(500, 3000, 364 * 1000));
  assert.equal(part?.entries.length, 1000);
  assert.deepEqual(plain(await wal.read(wanted(500, 3000, 0))), [4, []]);
  const rest = await wal.read(wanted(2990, 2995, 1 << 20));
  assert.deepEqual(
    rest?.entries.map((e) => e.index),
    [2991, 2992, 2993, 2994, 2995],
  );
  await wal.close();
});

// A follower gains on a busy leader only if a read brings more than the leader takes in its few turns.
for (const entryBytes of [2000, 65_536, 1 << 20]) {
  test(`Wal.read takes 8 MiB in entries of ${entryBytes} bytes with one read of the file`, async (t) => {
    const disk = new MemoryDisk();
    await disk.mkdir("/data/member");
    const o = options(disk, 64_000_000);
    const wal = await Wal.create(o, dir, metadata);
    const count = Math.ceil((16 << 20) / entryBytes);
    const maxBytes = 8 << 20;
    const data = "x".repeat(entryBytes);
    await wal.save(
      undefined,
      Array.from({ length: count }, (_, at) => entry(at + 1, 1, data)),
    );
    const lengths: number[] = [];
    const open = o.disk.open.bind(o.disk);
    const opened = t.mock.method(o.disk, "open", async (...args: Parameters<typeof open>) => {
      const file = await open(...args);
      const read = file.read.bind(file);
      file.read = (at, length) => {
        lengths.push(length);
        return read(at, length);
      };
      return file;
    });
    const part = await wal.read(wanted(1, count, maxBytes));
    assert.ok(part!.entries.length * entryBytes > 0.95 * maxBytes);
    assert.deepEqual([opened.mock.callCount(), lengths.length], [1, 1]);
    assert.ok(lengths[0]! < 1.2 * maxBytes, `${lengths[0]} bytes were read`);
  });
}

test("Wal.read has nothing that was released", async () => {
  const { wal } = await fresh(10_000);
  for (let i = 1; i <= 40; i++) await wal.save(undefined, [entry(i, 1, "x".repeat(1000))]);
  await wal.releaseTo(25 as Index);
  assert.equal(await wal.read(wanted(24, 40, 1)), undefined);
  assert.deepEqual((await wal.read(wanted(25, 40, 1 << 20)))?.entries.length, 15);
  await wal.close();
});

test("Wal.read serves the entries from before and after an open, until a snapshot replaces them", async () => {
  const { disk, wal } = await fresh();
  await wal.save(undefined, [entry(1, 1, "a"), entry(2, 3, "b")]);
  await wal.close();
  const { wal: again } = await Wal.open(
    options(disk, 64_000),
    dir,
    (valid) => valid[0] as WalSnapshot,
  );
  await again.save(undefined, [entry(3, 4, "c")]);
  assert.equal((await again.read(wanted(0, 3, 1000)))?.entries.length, 3);
  assert.deepEqual(plain(await again.read(wanted(2, 3, 100))), [3, [[3, 4, "c"]]]);
  await again.saveSnapshot(marker(3, 5), true);
  await again.save(undefined, [entry(4, 5, "d")]);
  assert.equal(await again.read(wanted(2, 4, 100)), undefined, "the snapshot replaced it");
  assert.deepEqual(plain(await again.read(wanted(3, 4, 100))), [5, [[4, 5, "d"]]]);
  await again.close();
});

test("Wal.termAt knows the entries from before an open, until a snapshot replaces them", async () => {
  const { disk, wal } = await fresh();
  await wal.save(undefined, [
    entry(1, 1, "a"),
    entry(2, 2, "b"),
    entry(3, 2, "c"),
    entry(4, 3, "d"),
  ]);
  await wal.close();
  const { wal: again } = await Wal.open(
    options(disk, 64_000),
    dir,
    (valid) => valid[0] as WalSnapshot,
  );
  const terms = () => [1, 2, 3, 4, 5].map((index) => again.termAt(index as Index) ?? "-").join("");
  assert.equal(terms(), "1223-");
  await again.save(undefined, [entry(3, 4, "e")]);
  assert.equal(terms(), "124--");
  await again.releaseTo(2 as Index);
  assert.equal(terms(), "-24--");
  await again.saveSnapshot(marker(4, 5), true);
  assert.equal(terms(), "---5-");
  await again.close();
});

test("Wal.read names file and offset of a flipped byte, and Wal.bytesFrom measures the rest", async () => {
  const { disk, wal } = await fresh(100_000);
  for (let i = 1; i <= 20; i++) await wal.save(undefined, [entry(i, 1, "y".repeat(1000))]);
  const behind = wal.bytesFrom(1);
  assert.ok(behind > 20_000 && behind < 22_000, `${behind} bytes for 20 entries of 1000`);
  const path = `${dir}/${(await disk.list(dir)).find((n) => n.endsWith(".wal"))}`;
  const file = await disk.open(path);
  await file.write([Buffer.from("z")], 5_000);
  await assert.rejects(wal.read(wanted(2, 20, 1 << 20)), /offset \d+: the record's checksum/);
  await wal.close();
});

test("after a restart, Wal.bytesFrom counts a segment that a large entry has overfilled", async () => {
  const { disk, wal } = await fresh(10_000);
  await wal.save(undefined, [entry(1, 1, "y".repeat(500_000))]);
  for (let i = 2; i <= 30; i++) await wal.save(undefined, [entry(i, 1, "y".repeat(1000))]);
  const before = wal.bytesFrom(1);
  await wal.close();
  const { wal: again } = await Wal.open(options(disk, 10_000), dir, async () => marker(0, 0));
  assert.ok(before > 529_000 && Math.abs(again.bytesFrom(1) - before) < 1000, `${before} bytes`);
  await again.close();
});
