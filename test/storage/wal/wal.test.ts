import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../rigs/fast-check.ts";
import { entryBytes } from "../../../src/core/raft/index.ts";
import type { Entry, HardState } from "../../../src/core/raft/types.ts";
import type { ClusterId, Index, MemberId, Term } from "../../../src/core/types.ts";
import type { Disk } from "../../../src/ports/index.ts";
import {
  type ChooseSnapshot,
  Wal,
  type WalContents,
  type WalError,
  type WalOptions,
  type WalSnapshot,
} from "../../../src/storage/wal/index.ts";
import { MemoryDisk } from "../memory-disk.ts";

const dir = "/data/member/wal";
const metadata = { nodeId: 0xf234n as MemberId, clusterId: 0xffffffffffffffffn as ClusterId };
const quiet = { debug() {}, info() {}, warn() {}, error() {}, child: () => quiet };

function options(disk: MemoryDisk, segmentBytes?: number): WalOptions {
  const base = {
    disk: disk.process(),
    faults: { hit: () => undefined },
    logger: quiet,
    nowMs: () => 0,
  };
  return segmentBytes === undefined ? base : { ...base, segmentBytes };
}

const newest: ChooseSnapshot = (valid) => valid[valid.length - 1] as WalSnapshot;
const oldest: ChooseSnapshot = (valid) => valid[0] as WalSnapshot;

const entry = (index: number, term: number, data = ""): Entry => ({
  type: 0,
  term: term as Term,
  index: index as Index,
  data: Buffer.from(data),
});
const state = (term: number, vote: bigint, commit: number): HardState => ({
  term: term as Term,
  vote: vote as MemberId,
  commit: commit as Index,
});
const marker = (index: number, term: number): WalSnapshot => ({
  index: index as Index,
  term: term as Term,
  confState: undefined,
});
const plain = (entries: readonly Entry[]): unknown[] =>
  entries.map((e) => [e.index, e.term, e.type, Buffer.from(e.data).toString("latin1")]);

async function fresh(segmentBytes = 64_000): Promise<{ disk: MemoryDisk; wal: Wal }> {
  const disk = new MemoryDisk();
  await disk.mkdir("/data/member");
  await disk.syncDir("/");
  await disk.syncDir("/data");
  return { disk, wal: await Wal.create(options(disk, segmentBytes), dir, metadata) };
}

async function reopen(disk: MemoryDisk, choose = newest): Promise<WalContents> {
  const { wal, contents } = await Wal.open(options(disk, 64_000), dir, choose);
  await wal.close();
  return contents;
}

async function onlySegment(disk: MemoryDisk): Promise<string> {
  const names = await disk.list(dir);
  assert.equal(names.length, 1);
  return `${dir}/${names[0]}`;
}

test("Wal.open returns what was saved when nothing happened", async () => {
  const { disk, wal } = await fresh();
  await wal.save(state(1, 7n, 0), [entry(1, 1, "a"), entry(2, 1)]);
  await wal.save(undefined, [entry(3, 2, "c".repeat(5000))]);
  await wal.save(state(2, 0xffffffffffffffffn, 2 ** 40), []);
  await wal.close();
  const log = await reopen(disk, oldest);
  assert.deepEqual(log.metadata, metadata);
  assert.deepEqual(log.hardState, state(2, 0xffffffffffffffffn, 2 ** 40));
  assert.deepEqual(plain(log.entries), [
    [1, 1, 0, "a"],
    [2, 1, 0, ""],
    [3, 2, 0, "c".repeat(5000)],
  ]);
});

test("Wal.create refuses a folder with a log and leaves it alone", async () => {
  const { disk, wal } = await fresh();
  await wal.close();
  assert.equal(await Wal.exists(disk, dir), true);
  assert.equal(await Wal.exists(disk, "/data/none"), false);
  await assert.rejects(Wal.create(options(disk), dir, metadata), { kind: "exists" });
});

test("Wal.create touches nothing else in a folder, and a crash leaves all of its log or none", async () => {
  for (let cut = 0; cut <= 9; cut++) {
    const disk = new MemoryDisk();
    for (const folder of [`${dir}/lost+found`, `${dir}/another`]) await disk.mkdir(folder);
    for (const name of ["notes.tmp", "0.tmp"]) await disk.open(`${dir}/${name}`, { create: true });
    for (const folder of ["/", "/data", "/data/member", dir]) await disk.syncDir(folder);
    let steps = 0;
    const process = disk.process();
    // Model a mount point, which cannot be renamed or removed.
    const mounted = new Proxy(process, {
      get: (target, name: keyof Disk) => {
        if (steps++ >= cut) return () => Promise.reject(new Error("crash"));
        const call = target[name].bind(target) as (...args: unknown[]) => Promise<unknown>;
        return (...args: unknown[]) =>
          /^(rename|remove)/.test(name) && args.includes(dir)
            ? Promise.reject(Object.assign(new Error("EBUSY"), { code: "EBUSY" }))
            : call(...args);
      },
    });
    const first = { hardState: state(1, 0n, 2), entries: [entry(1, 1, "a"), entry(2, 1, "b")] };
    const made = await Wal.create({ ...options(disk), disk: mounted }, dir, metadata, first).then(
      () => true,
      (error: Error) => {
        assert.equal(error.message, "crash");
        return false;
      },
    );
    disk.crash(() => cut % 2 === 0);
    assert.equal(made, cut === 9, `after ${cut} steps`);
    if (made || (await Wal.exists(disk, dir))) {
      const log = await reopen(disk, oldest);
      assert.equal(log.entries.length, 2);
      assert.deepEqual(log.hardState, first.hardState);
    }
    const others = (await disk.list(dir)).filter((name) => !/^0/.test(name));
    assert.deepEqual(others, ["another", "lost+found", "notes.tmp"]);
  }
});

test("Wal.open lets a later entry replace earlier ones from its index on", async () => {
  const { disk, wal } = await fresh();
  await wal.save(state(1, 1n, 1), [entry(1, 1), entry(2, 1, "old"), entry(3, 1, "old")]);
  await wal.save(state(2, 1n, 1), [entry(2, 2, "new")]);
  await wal.close();
  assert.deepEqual(plain((await reopen(disk)).entries), [
    [1, 1, 0, ""],
    [2, 2, 0, "new"],
  ]);
});

test("Wal.open offers markers up to the commit and returns the entries above the chosen", async () => {
  const { disk, wal } = await fresh();
  await wal.save(
    state(1, 1n, 3),
    [1, 2, 3, 4].map((i) => entry(i, 1)),
  );
  await wal.saveSnapshot(marker(2, 1));
  await wal.saveSnapshot(marker(4, 1));
  await wal.close();
  let offered: number[] = [];
  const log = await reopen(disk, (valid) => {
    offered = valid.map((m) => m.index);
    return valid[valid.length - 1] as WalSnapshot;
  });
  assert.deepEqual(offered, [0, 2]);
  assert.deepEqual(plain(log.entries), [
    [3, 1, 0, ""],
    [4, 1, 0, ""],
  ]);
  await assert.rejects(
    reopen(disk, () => marker(3, 1)),
    { kind: "snapshot" },
  );
  await assert.rejects(
    reopen(disk, () => marker(2, 9)),
    { kind: "snapshot" },
  );
});

test("Wal.open finds the same above the newest marker when it is told how far the engine is", async () => {
  const { disk, wal } = await fresh(3_000);
  for (let i = 1; i <= 30; i++) {
    await wal.save(state(1, 7n, i - 1), [entry(i, 1, `${i}`.padEnd(500, "x"))]);
    if (i % 5 === 0) await wal.saveSnapshot(marker(i - 3, 1));
  }
  await wal.close();
  for (const reached of [1, 2, 14, 21, 22, 26, 27, 30]) {
    const choose: ChooseSnapshot = (valid) =>
      valid.findLast((m) => m.index <= reached) as WalSnapshot;
    const found: unknown[] = [];
    for (const told of [0, reached]) {
      const { wal: again, contents } = await Wal.open(
        options(disk, 3_000),
        dir,
        choose,
        told as Index,
      );
      await again.close();
      found.push([contents.snapshot, contents.hardState, plain(contents.entries)]);
    }
    assert.deepEqual(found[1], found[0]);
  }
});

test("Wal.open keeps only the given bytes of applied entries, and all that may still change", async () => {
  const { disk, wal } = await fresh(3_000);
  const padded = (index: number, term: number): Entry =>
    entry(index, term, `${index}.${term}`.padEnd(500, "x"));
  for (let i = 1; i <= 20; i++) await wal.save(state(1, 7n, Math.min(i - 1, 12)), [padded(i, 1)]);
  await wal.saveSnapshot(marker(3, 1));
  // A new leader replaces the entries that were not committed.
  for (let i = 14; i <= 30; i++) await wal.save(state(2, 7n, i - 1), [padded(i, 2)]);
  await wal.close();
  const whole = (await reopen(disk)).entries;
  for (const appliedBytes of [0, 1_000, 4_000]) {
    for (let reached = 3; reached <= 30; reached++) {
      const limited = { ...options(disk, 3_000), appliedBytes };
      const { wal: again, contents } = await Wal.open(limited, dir, newest, reached as Index);
      const { base, entries, snapshot } = contents;
      assert.equal(snapshot.index, 3);
      assert.equal(base.term, base.index < 14 ? 1 : 2);
      assert.equal(again.termAt(base.index), base.term);
      assert.deepEqual(plain(entries), plain(whole.filter((e) => e.index > base.index)));
      const keptBelow = Math.min(reached, 29) - 1 - base.index;
      // Drops come in batches, and the last commit index follows the last entry.
      assert.ok(keptBelow <= appliedBytes / 500 + 2, `${keptBelow} entries below ${reached}`);
      assert.ok(
        base.index === 3 || keptBelow >= Math.floor(appliedBytes / entryBytes(padded(1, 1))),
      );
      await again.close();
    }
  }
});

test("Wal.open keeps only the given bytes of committed entries, and `read` gives the others", async () => {
  const { disk, wal } = await fresh(3_000);
  const padded = (index: number, term: number): Entry =>
    entry(index, term, `${index}.${term}`.padEnd(500, "x"));
  for (let i = 1; i <= 20; i++) await wal.save(state(1, 7n, Math.min(i - 1, 12)), [padded(i, 1)]);
  // A new leader replaces the entries that were not committed, and commits up to 25.
  for (let i = 14; i <= 30; i++) await wal.save(state(2, 7n, Math.min(i - 1, 25)), [padded(i, 2)]);
  await wal.close();
  const whole = (await reopen(disk)).entries;
  for (let reached = 0; reached < 23; reached++) {
    const after = reached as Index;
    const limited = { ...options(disk, 3_000), committedBytes: 1_000 };
    const { wal: again, contents } = await Wal.open(limited, dir, newest, after);
    assert.deepEqual(contents.base, { index: 23, term: 2 });
    const left = await again.read({ after, last: contents.base.index, maxBytes: 1 << 20 });
    assert.deepEqual(plain([...left!.entries, ...contents.entries]), plain(whole.slice(reached)));
    await again.close();
  }
});

test("Wal.open forgets entries that a received snapshot replaced", async () => {
  const { disk, wal } = await fresh();
  await wal.save(
    state(1, 1n, 1),
    [1, 2, 3, 4].map((i) => entry(i, 1, "stale")),
  );
  await wal.saveSnapshot(marker(3, 2));
  await wal.save(state(2, 0n, 3), []);
  await wal.close();
  assert.deepEqual((await reopen(disk)).entries, []);

  const { wal: again } = await Wal.open(options(disk), dir, newest);
  await again.save(undefined, [entry(4, 2, "live")]);
  await again.saveSnapshot(marker(100, 2));
  await again.save(state(2, 0n, 100), [entry(101, 2)]);
  await again.close();
  assert.deepEqual(plain((await reopen(disk)).entries), [[101, 2, 0, ""]]);
  await assert.rejects(reopen(disk, oldest), { kind: "hole" });
});

test("Wal.open offers the marker of a received snapshot also when its hard state is lost", async () => {
  const { disk, wal } = await fresh();
  await wal.save(
    state(1, 1n, 2),
    [1, 2, 3].map((i) => entry(i, 1)),
  );
  await wal.saveSnapshot(marker(50, 1));
  await wal.close();
  const contents = await reopen(disk);
  assert.equal(contents.snapshot.index, 50);
  assert.deepEqual(contents.entries, []);
});

test("Wal.save shares one durable write between all saves that wait", async () => {
  const { disk, wal } = await fresh();
  await wal.save(state(1, 1n, 0), []);
  const before = disk.syncs;
  const order: number[] = [];
  const all = Array.from({ length: 50 }, (_, i) =>
    wal.save(undefined, [entry(i + 1, 1)]).then(() => order.push(i)),
  );
  assert.ok(wal.pendingBytes > 0);
  await Promise.all(all);
  assert.ok(disk.syncs - before <= 2, `${disk.syncs - before} syncs`);
  assert.deepEqual(
    order,
    [...order].sort((a, b) => a - b),
  );
  assert.equal(wal.pendingBytes, 0);
  await wal.close();
});

test("Wal.save of a lone writer is durable when it returns, on a disk that has shown to be quick", async () => {
  const { disk, wal } = await fresh();
  for (let i = 1; i <= 16; i++) await wal.save(undefined, [entry(i, 1)]);
  const done = wal.save(state(1, 1n, 16), [entry(17, 1, "now")], true);
  assert.equal(wal.pendingBytes, 0);
  disk.crash(() => false);
  await done;
  const { entries, hardState } = await reopen(disk);
  assert.equal(entries.length, 17);
  assert.equal(hardState.commit, 16);
});

test("Wal.save leaves a lone writer's bytes to the thread pool while the disk is slow", async () => {
  const disk = new MemoryDisk();
  let now = 0;
  const slow = { ...options(disk), nowMs: () => (now += 2) };
  const wal = await Wal.create(slow, dir, metadata);
  for (let i = 1; i <= 40; i++) {
    const done = wal.save(undefined, [entry(i, 1)], true);
    assert.ok(wal.pendingBytes > 0);
    await done;
  }
  await wal.close();
});

test("Wal.save in the turn and through the thread pool keep one order, across segments", async () => {
  const { disk, wal } = await fresh(4_000);
  const all: Promise<void>[] = [];
  for (let i = 1; i <= 300; i++) {
    all.push(wal.save(state(1, 1n, i - 1), [entry(i, 1, "x".repeat(i % 90))], i % 5 !== 0));
    if (i % 7 === 0) await Promise.all(all);
  }
  await Promise.all(all);
  disk.crash(() => false);
  const { entries } = await reopen(disk);
  assert.deepEqual(
    entries.map((e) => e.data.length),
    Array.from({ length: 300 }, (_, i) => (i + 1) % 90),
  );
});

test("Wal rejects every later save once a write in the turn has failed", async () => {
  const { disk, wal } = await fresh();
  for (let i = 1; i <= 16; i++) await wal.save(undefined, [entry(i, 1)]);
  disk.failure = new Error("EIO");
  await assert.rejects(wal.save(undefined, [entry(17, 1)], true), /EIO/);
  disk.failure = undefined;
  await assert.rejects(wal.save(undefined, [entry(18, 1)], true), /EIO/);
  await wal.close();
});

test("Wal.save does not sync for a commit only, which goes along with the next save", async () => {
  const { disk, wal } = await fresh();
  await wal.save(state(1, 1n, 0), [entry(1, 1)]);
  const before = disk.syncs;
  await wal.save(state(1, 1n, 1), []);
  assert.equal(disk.syncs, before);
  await wal.save(undefined, [entry(2, 1)]);
  disk.crash(() => false);
  assert.equal((await reopen(disk)).hardState.commit, 1);
});

test("Wal.save syncs the commit of a conf change, also of one from before the open", async () => {
  const { disk, wal } = await fresh();
  const confChange = (index: number): Entry => ({ ...entry(index, 1), type: 1 });
  await wal.save(state(1, 1n, 0), [confChange(1), confChange(2), entry(3, 1)]);
  await wal.save(state(1, 1n, 1), []);
  disk.crash(() => false);
  const { wal: again, contents } = await Wal.open(options(disk), dir, newest);
  assert.equal(contents.hardState.commit, 1);
  await again.save(state(1, 1n, 2), []);
  await again.save(state(1, 1n, 3), []);
  disk.crash(() => false);
  assert.equal((await reopen(disk)).hardState.commit, 2);
});

test("Wal.save makes a vote durable that comes without entries", async () => {
  const { disk, wal } = await fresh();
  await wal.save(state(1, 1n, 0), [entry(1, 1)]);
  await wal.save(state(2, 1n, 0), []);
  disk.crash(() => false);
  assert.deepEqual((await reopen(disk)).hardState, state(2, 1n, 0));
  const { wal: again } = await Wal.open(options(disk), dir, newest);
  await again.save(state(2, 7n, 0), []);
  disk.crash(() => false);
  assert.deepEqual((await reopen(disk)).hardState, state(2, 7n, 0));
});

test("Wal.releaseTo keeps the segment with the marker of that snapshot", async () => {
  for (let size = 0; size < 400; size += 8) {
    const { disk, wal } = await fresh(700);
    await wal.save(state(1, 1n, 0), [entry(1, 1, "x".repeat(100))]);
    await wal.save(state(1, 1n, 2), [entry(2, 1, "x".repeat(size))]);
    await wal.saveSnapshot(marker(2, 1));
    await wal.save(state(2, 1n, 2), []);
    await wal.save(state(3, 1n, 2), [entry(3, 3, "x".repeat(500))]);
    await wal.releaseTo(2 as Index);
    await wal.close();
    const log = await reopen(disk);
    assert.equal(log.snapshot.index, 2, `with an entry of ${size} bytes`);
    assert.deepEqual(
      log.entries.map((e) => e.index),
      [3],
    );
  }
});

test("Wal.open leaves nothing of a torn batch, even past the end of the segment", async () => {
  const { disk, wal } = await fresh(2000);
  await wal.save(state(1, 1n, 0), [entry(1, 1)]);
  const lost = [2, 3, 4, 5].map((i) => entry(i, 1, "old".repeat(500)));
  void wal.save(undefined, lost).catch(() => {});
  for (let i = 0; i < 20; i++) await Promise.resolve();
  let sector = 0;
  disk.crash(() => sector++ !== 1);
  let { wal: again } = await Wal.open(options(disk, 2000), dir, newest);
  for (let i = 2; i < 40; i++) {
    await again.save(undefined, [entry(i, 2, "new".repeat(20))]);
    await again.close();
    again = (await Wal.open(options(disk, 2000), dir, newest)).wal;
  }
  await again.close();
  const { entries } = await reopen(disk);
  assert.equal(entries.at(-1)?.index, 39);
  assert.ok(entries.every((e) => e.index < 2 || e.term === 2 || e.index === 1));
});

test("Wal cuts segments, chains their checksums and releases old ones", async () => {
  const { disk, wal } = await fresh(2000);
  for (let i = 1; i <= 60; i++) {
    await wal.save(state(1, 1n, i), [entry(i, 1, "x".repeat(100))]);
  }
  await wal.saveSnapshot(marker(50, 1));
  const names = (await disk.list(dir)).filter((name) => name.endsWith(".wal"));
  assert.ok(names.length > 3, names.join(" "));
  assert.match(names[1] as string, /^0000000000000001-[0-9a-f]{16}\.wal$/);
  await wal.releaseTo(50 as Index);
  const left = (await disk.list(dir)).filter((name) => name.endsWith(".wal"));
  assert.ok(left.length < names.length);
  assert.deepEqual(left, names.slice(names.length - left.length));
  await wal.close();
  const log = await reopen(disk);
  assert.equal(log.snapshot.index, 50);
  assert.deepEqual(
    log.entries.map((e) => e.index),
    [51, 52, 53, 54, 55, 56, 57, 58, 59, 60],
  );
  assert.equal(
    (await disk.list(dir)).some((name) => name.endsWith(".tmp")),
    false,
  );
});

test("Wal keeps all of a batch that begins a segment, whatever is written after it", async () => {
  const { disk, wal } = await fresh();
  const data = "x".repeat(1000);
  const batch = Array.from({ length: 120 }, (_, i) => wal.save(undefined, [entry(i + 1, 1, data)]));
  await Promise.all(batch);
  for (let i = 121; i <= 200; i++) await wal.save(undefined, [entry(i, 1, data)]);
  await wal.save(state(1, 1n, 200), []);
  await wal.close();
  const { entries } = await reopen(disk, oldest);
  assert.equal(entries.length, 200);
  assert.ok(entries.every((e) => Buffer.from(e.data).toString() === data));
});

test("Wal.open starts from an old marker before the first entry kept", async () => {
  const { disk, wal } = await fresh(1000);
  let i = 0;
  const segments = async (): Promise<number> =>
    (await disk.list(dir)).filter((name) => name.endsWith(".wal")).length;
  while ((await segments()) < 2) {
    await wal.save(state(1, 1n, ++i), [entry(i, 1, "x".repeat(100))]);
  }
  await wal.saveSnapshot(marker(1, 1));
  await wal.save(state(1, 1n, i + 1), [entry(i + 1, 1), entry(i + 2, 1)]);
  await wal.saveSnapshot(marker(i + 1, 1));
  await wal.releaseTo((i + 1) as Index);
  await wal.close();
  const log = await reopen(disk);
  assert.deepEqual(
    log.entries.map((e) => e.index),
    [i + 2],
  );
});

test("Wal.open names file and offset of a flipped byte before the tail", async () => {
  const { disk, wal } = await fresh();
  await wal.save(state(1, 1n, 0), [entry(1, 1, "hello"), entry(2, 1, "world")]);
  await wal.close();
  const path = await onlySegment(disk);
  const bytes = disk.bytes(path);
  const at = Buffer.from(bytes).indexOf("hello");
  bytes[at] = 0x48;
  const before = bytes.slice();
  await assert.rejects(reopen(disk), (error: WalError) => {
    assert.equal(error.kind, "corrupt");
    assert.equal(error.path, path);
    assert.ok(error.offset > 0 && error.offset < at && at - error.offset < 40);
    assert.match(error.message, /checksum is wrong.*add it again/);
    return true;
  });
  assert.deepEqual(disk.bytes(path), before, "a damaged log is left as it is");
});

test("Wal.open takes a flipped length for damage and not for a torn write", async () => {
  const { disk, wal } = await fresh();
  await wal.save(state(1, 1n, 0), [entry(1, 1, "hello")]);
  const path = await onlySegment(disk);
  const at = Buffer.from(disk.bytes(path)).indexOf("hello");
  await wal.save(undefined, [entry(2, 1, "world")]);
  await wal.close();
  const frame = (at - 8 - 14) & ~7;
  const bytes = disk.bytes(path);
  bytes[frame + 5] = 1;
  await assert.rejects(reopen(disk), { kind: "corrupt" });
});

test("Wal.open cuts the last record off wherever the file ends within it", async () => {
  // Start the last record within 24 bytes of a sector's end, so that its head may span two sectors.
  for (let fill = 380; fill <= 404; fill += 8) {
    const { disk, wal } = await fresh();
    await wal.save(state(1, 1n, 0), [entry(1, 1, "a".repeat(fill))]);
    const path = await onlySegment(disk);
    const begin = (disk.bytes(path).lastIndexOf(0x61) + 8) & ~7;
    await wal.save(undefined, [entry(2, 1, "b".repeat(30))]);
    await wal.close();
    const end = disk.bytes(path).lastIndexOf(0x62) + 1;
    const bytes = disk.bytes(path).slice(0, end);
    for (let size = begin; size < end; size++) {
      const file = await disk.open(path);
      await file.truncate(0);
      await file.write([bytes.subarray(0, size)], 0);
      const { entries } = await reopen(disk);
      assert.equal(entries.length, 1, `${size - begin} bytes of the record at ${begin} are there`);
    }
  }
});

test("Wal.open cuts a record with a zero sector at the end, and appends go on", async () => {
  const { disk, wal } = await fresh();
  await wal.save(state(1, 1n, 0), [entry(1, 1, "kept")]);
  await wal.save(undefined, [entry(2, 1, "y".repeat(3000))]);
  await wal.close();
  const path = await onlySegment(disk);
  disk.bytes(path).fill(0, 1024, 1536);
  const { wal: again, contents } = await Wal.open(options(disk), dir, newest);
  assert.deepEqual(plain(contents.entries), [[1, 1, 0, "kept"]]);
  await again.save(undefined, [entry(2, 2, "next")]);
  disk.crash(() => true);
  assert.deepEqual(plain((await reopen(disk)).entries), [
    [1, 1, 0, "kept"],
    [2, 2, 0, "next"],
  ]);
});

test("Wal.open notices a segment that lost its end to zeros, by the next one's checksum", async () => {
  const { disk, wal } = await fresh(500);
  for (let i = 1; i <= 30; i++) await wal.save(state(1, 1n, i), [entry(i, 1, "x".repeat(50))]);
  await wal.close();
  const names = await disk.list(dir);
  const bytes = disk.bytes(`${dir}/${names[1]}`);
  bytes.fill(0, Math.floor(bytes.byteLength / 2) & ~7);
  let at = 0;
  // Zero from a frame boundary on, so that the segment looks valid but ends early.
  for (let next = 0; next < bytes.byteLength;) {
    const size = Buffer.from(bytes).readUInt32LE(next);
    const pad = ((bytes[next + 7] as number) & 0x80) === 0 ? 0 : (bytes[next + 7] as number) & 7;
    if (size === 0 || next + 8 + size + pad > bytes.byteLength / 2) break;
    at = next;
    next += 8 + size + pad;
  }
  bytes.fill(0, at);
  await assert.rejects(reopen(disk), (error: WalError) => {
    assert.equal(error.kind, "corrupt");
    assert.equal(error.path, `${dir}/${names[2]}`);
    assert.match(error.message, /checksum .*previous segment/);
    return true;
  });
});

test("Wal.open refuses a last segment whose first sector is lost, and leaves it as it is", async () => {
  const { disk, wal } = await fresh(2000);
  for (let i = 1; i <= 30; i++) await wal.save(state(1, 1n, i), [entry(i, 1, "x".repeat(50))]);
  await wal.close();
  const last = `${dir}/${(await disk.list(dir)).findLast((name) => name.endsWith(".wal"))}`;
  const damaged = disk.bytes(last).fill(0, 0, 512).slice();
  await assert.rejects(reopen(disk), { kind: "corrupt", path: last, message: /first record/ });
  assert.deepEqual(disk.bytes(last), damaged);
});

test("Wal.open refuses a missing segment and one of another member", async () => {
  const { disk, wal } = await fresh(500);
  for (let i = 1; i <= 30; i++) await wal.save(state(1, 1n, i), [entry(i, 1, "x".repeat(50))]);
  await wal.close();
  const names = await disk.list(dir);
  await disk.remove(`${dir}/${names[1]}`);
  await assert.rejects(reopen(disk), (error: WalError) => {
    assert.equal(error.kind, "missing");
    assert.match(error.message, new RegExp(`${names[2]}.*follows ${names[0]}`));
    return true;
  });
  await assert.rejects(Wal.open(options(new MemoryDisk()), dir, newest), { code: "ENOENT" });
});

test("Wal rejects every waiting and later save once a write has failed", async () => {
  const { disk, wal } = await fresh();
  disk.failure = new Error("EIO");
  const first = wal.save(undefined, [entry(1, 1)]);
  const second = wal.save(undefined, [entry(2, 1)]);
  await assert.rejects(first, /EIO/);
  await assert.rejects(second, /EIO/);
  disk.failure = undefined;
  await assert.rejects(wal.save(undefined, [entry(3, 1)]), /EIO/);
  await wal.close();
});

test("Wal brings back a prefix with all that was acknowledged, whatever a crash keeps", async () => {
  const scenario = fc.record({
    segmentBytes: fc.integer({ min: 300, max: 6000 }),
    steps: fc.array(
      fc.record({
        sizes: fc.array(fc.integer({ min: 0, max: 2500 }), { maxLength: 4 }),
        wait: fc.boolean(),
        snapshot: fc.boolean(),
      }),
      { minLength: 1, maxLength: 25 },
    ),
    crashAfterTurns: fc.integer({ min: 0, max: 12 }),
    keep: fc.iterator(fc.boolean(), { minLength: Number.POSITIVE_INFINITY }),
    rounds: fc.integer({ min: 1, max: 3 }),
  });
  await fc.assert(
    fc.property(scenario, async (s) => {
      const { disk, wal: first } = await fresh(s.segmentBytes);
      let wal = first;
      let saved: Entry[] = [];
      let durable = 0;
      let term = 1;
      for (let round = 0; round < s.rounds; round++) {
        for (const step of s.steps) {
          const entries = step.sizes.map((size, i) =>
            entry(saved.length + 1 + i, term, "z".repeat(size)),
          );
          saved.push(...entries);
          const upTo = saved.length;
          const done = wal.save(state(term, 3n, Math.min(upTo, durable)), entries).then(
            () => {
              durable = Math.max(durable, upTo);
            },
            () => {},
          );
          if (step.wait) await done;
          if (step.snapshot && step.wait && durable > 0) {
            void wal.save(state(term, 3n, durable), []);
            await wal.saveSnapshot(marker(durable, (saved[durable - 1] as Entry).term));
            await wal.releaseTo(durable as Index);
          }
        }
        for (let i = 0; i < s.crashAfterTurns; i++) await Promise.resolve();
        const acknowledged = durable;
        disk.crash(() => s.keep.next().value as boolean);
        const again = await Wal.open(options(disk, s.segmentBytes), dir, newest);
        const from = again.contents.snapshot.index;
        const last = from + again.contents.entries.length;
        assert.ok(last >= acknowledged, `entry ${last} is the last, ${acknowledged} were durable`);
        assert.deepEqual(plain(again.contents.entries), plain(saved.slice(from, last)));
        saved = saved.slice(0, last);
        durable = last;
        wal = again.wal;
        term++;
      }
      await wal.close();
    }),
    { numRuns: Number(process.env["QUOIN_RUNS"] ?? 150) },
  );
});

test("what follows a segment whose rename was not synced by a killed process survives", async () => {
  const { disk, wal: created } = await fresh(600);
  await created.close();
  const { promise: renamed, resolve: onRenamed } = Promise.withResolvers<void>();
  const first = options(disk, 600);
  const { wal } = await Wal.open(first, dir, newest);
  // The kill comes between the rename and the sync of the folder: the call never returns.
  first.disk.syncDir = () => {
    onRenamed();
    return new Promise(() => {});
  };
  for (let i = 1; i <= 12; i++) void wal.save(state(1, 1n, 0), [entry(i, 1, "x".repeat(50))]);
  await renamed;
  const { wal: second, contents } = await Wal.open(options(disk), dir, newest);
  const last = contents.entries.length;
  await second.save(undefined, [entry(last + 1, 1, "acknowledged")]);
  disk.crash(() => false);
  const third = await Wal.open(options(disk), dir, newest);
  assert.equal(third.contents.entries.length, last + 1);
  await third.wal.close();
});

test("a lone save blocks only while most writes are fast, and never after a stall", async () => {
  const { disk, wal: created } = await fresh();
  await created.close();
  // A write reads the clock twice, so it seems to take `writeMs`.
  let timeMs = 0;
  let writeMs = 0;
  let index = 0;
  const nowMs = (): number => (timeMs += writeMs);
  const { wal } = await Wal.open({ ...options(disk, 64_000), nowMs }, dir, newest);
  const blocked = async (saves: number, ms: number, alone = true): Promise<number> => {
    let count = 0;
    writeMs = ms;
    for (let i = 0; i < saves; i++) {
      const saved = wal.save(undefined, [entry(++index, 1)], alone);
      if (wal.isSettled) count++;
      await saved;
    }
    return count;
  };
  assert.equal(await blocked(40, 2), 0, "a slow disk");
  assert.equal(await blocked(40, 0.5), 24, "a fast disk, after 16 writes");
  assert.equal(await blocked(3, 0.5, false), 0, "the caller has other work");
  assert.equal(await blocked(3, 4), 3, "a few waits for a core");
  assert.equal(await blocked(40, 2), 14, "a disk that has become slow");
  await blocked(40, 0.5);
  assert.equal(await blocked(5, 50), 1, "a disk that stalls");
  await wal.close();
});

test("a probe is a durable write that changes no byte of the log", async () => {
  const { disk, wal } = await fresh();
  await wal.save(state(1, 7n, 0), [entry(1, 1, "a")]);
  const file = await disk.open(await onlySegment(disk));
  const read = async (): Promise<Buffer> => Buffer.from(await file.read(0, 4096));
  const before = await read();
  const writes = wal.writes;
  await wal.probe();
  assert.deepEqual([await read(), wal.writes], [before, writes + 1]);
  // A save during a probe begins where the probe writes.
  await Promise.all([wal.probe(), wal.save(state(1, 7n, 1), [entry(2, 1, "b")]), wal.probe()]);
  await wal.close();
  assert.deepEqual(
    plain((await reopen(disk)).entries),
    plain([entry(1, 1, "a"), entry(2, 1, "b")]),
  );
});

/** A log whose appends have become so large that they grow the file. */
async function inBulk(): Promise<{ disk: MemoryDisk; wal: Wal; saved: Entry[] }> {
  const { disk, wal } = await fresh(64_000_000);
  const saved = Array.from({ length: 5 }, (_, i) => entry(i + 1, 1, `${i}`.repeat(2 << 20)));
  for (const one of saved) await wal.save(state(1, 7n, 0), [one]);
  return { disk, wal, saved };
}

test("large appends write no zeros ahead except for a probe, and small ones do so again", async () => {
  const { disk, wal, saved } = await inBulk();
  const file = await disk.open(await onlySegment(disk));
  assert.equal(await file.size(), wal.savedBytes + 8);
  const { writes } = wal;
  await wal.probe();
  assert.equal(wal.writes, writes + 1);
  for (let index = 6; index < 16; index++) {
    saved.push(entry(index, 1, "small"));
    await wal.save(undefined, saved.slice(-1));
  }
  assert.ok((await file.size()) > wal.savedBytes + (1 << 20));
  disk.crash(() => false);
  assert.deepEqual(plain((await reopen(disk)).entries), plain(saved));
});

for (const [appendBytes, stepBytes] of [
  [1000, 128 << 10],
  [20_000, 32 * 20_000],
  [200_000, 4 << 20],
] as const) {
  test(`appends of ${appendBytes} bytes get their zeros in steps of about ${stepBytes}`, async () => {
    const { disk, wal } = await fresh(64_000_000);
    const file = await disk.open(await onlySegment(disk));
    const sizes = new Set<number>();
    for (let index = 1; sizes.size < 5; index++) {
      await wal.save(undefined, [entry(index, 1, "v".repeat(appendBytes))]);
      // The step runs in the background.
      await new Promise(setImmediate);
      const size = await file.size();
      assert.ok(size >= wal.savedBytes + (2 << 20));
      sizes.add(size);
    }
    const [before = 0, after = 0] = [...sizes].slice(-2);
    assert.equal(Math.round((4 * (after - before)) / stepBytes), 4);
  });
}

test("Wal.open cuts off a torn append that was growing the file", async () => {
  const keeps: ((sector: number) => boolean)[] = [(n) => n > 0, (n) => n !== 5, (n) => n < 9];
  for (const keep of keeps) {
    const { disk, wal, saved } = await inBulk();
    const file = await disk.open(await onlySegment(disk));
    const size = await file.size();
    void wal.save(undefined, [entry(6, 1, "torn".repeat(2000))]).catch(() => {});
    for (let turn = 0; (await file.size()) === size; turn++) assert.ok(turn < 100);
    // The four folders are asked first.
    let sector = -4;
    disk.crash(() => keep(sector++));
    assert.deepEqual(plain((await reopen(disk)).entries), plain(saved));
  }
});
