import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../rigs/fast-check.ts";
import { MemoryTier } from "../../../src/storage/backend/tier.ts";

/** Every second value fills its buffer, so the tier does not copy it if it is large. */
const value = (main: number, sub: number, size: number): Uint8Array => {
  const text = `${main}_${sub},`;
  return new Uint8Array(Buffer.alloc(size + (main % 2) * 100, text).buffer, 0, size);
};

test("MemoryTier answers as a map does, whatever is put, removed and evicted", async () => {
  const op = fc.oneof(
    fc.record({ kind: fc.constant("put"), size: fc.nat(3000), dirty: fc.boolean() }),
    fc.record({ kind: fc.constant("big"), size: fc.integer({ min: 70_000, max: 300_000 }) }),
    fc.record({ kind: fc.constant("remove"), pick: fc.nat() }),
    fc.record({ kind: fc.constant("read"), pick: fc.nat() }),
    fc.record({ kind: fc.constant("replace"), pick: fc.nat() }),
    fc.record({ kind: fc.constant("evict") }),
    fc.record({ kind: fc.constant("evictStale") }),
  );
  await fc.assert(
    fc.property(fc.array(op, { maxLength: 600 }), fc.nat(4), (ops, subs) => {
      const tier = new MemoryTier(600_000);
      const model = new Map<string, { main: number; sub: number; size: number; dirty: boolean }>();
      let next = 2 ** 31 - 5;
      for (const o of ops as { kind: string; size: number; dirty?: boolean; pick: number }[]) {
        const rows = [...model.values()];
        const picked = rows.length > 0 ? rows[o.pick % rows.length] : undefined;
        if (o.kind === "put" || o.kind === "big") {
          const sub = next % (subs + 1);
          const main = next++;
          const dirty = o.dirty === true;
          const row = tier.put(main, sub, false, value(main, sub, o.size), dirty ? 10 : 0);
          assert.equal(row.key.byteLength, 18);
          assert.deepEqual(row.value, value(main, sub, o.size));
          model.set(`${main}_${sub}`, { main, sub, size: o.size, dirty });
        } else if (o.kind === "remove" && picked) {
          tier.remove(picked.main, picked.sub);
          model.delete(`${picked.main}_${picked.sub}`);
          assert.equal(tier.get(picked.main, picked.sub), undefined);
        } else if (o.kind === "read" && picked) {
          tier.get(picked.main, picked.sub);
        } else if (o.kind === "evict") {
          tier.evict(9);
        } else if (o.kind === "replace" && picked) {
          tier.replaced(picked.main, picked.sub);
        } else if (o.kind === "evictStale") {
          tier.evictStale(9);
        }
      }
      let found = 0;
      for (const { main, sub, size, dirty } of model.values()) {
        const got = tier.get(main, sub);
        if (got === undefined) assert.equal(dirty, false, "a dirty row is never evicted");
        else {
          found++;
          assert.deepEqual(got, value(main, sub, size));
        }
      }
      assert.equal(tier.rowCount, found);
    }),
    { numRuns: 60 },
  );
});

test("MemoryTier copies a large value only out of a larger buffer", () => {
  const tier = new MemoryTier(1_000_000);
  const alone = value(2, 0, 100_000);
  assert.equal(tier.put(2, 0, false, alone, 0).value.buffer, alone.buffer);
  const inLarger = value(3, 0, 100_000);
  assert.notEqual(tier.put(3, 0, false, inLarger, 0).value.buffer, inLarger.buffer);
  assert.ok(tier.bytes > 200_000);
});

test("MemoryTier keeps within its budget, and keeps what is read longer", () => {
  const tier = new MemoryTier(4 * 1024 * 1024);
  for (let i = 1; i <= 100_000; i++) {
    tier.put(i, 0, i % 10 === 0, value(i, 0, 100), i);
    if (i % 100 === 0) {
      tier.evict(i);
      for (let hot = 1; hot <= 50; hot++) assert.ok(tier.get(hot, 0), `row ${hot} at ${i}`);
    }
  }
  assert.ok(tier.bytes <= 4 * 1024 * 1024 + 300_000, `${tier.bytes}`);
  assert.ok(tier.rowCount > 20_000, `${tier.rowCount}`);
  assert.equal(tier.get(60, 0), undefined);
  assert.deepEqual(tier.get(99_999, 0), value(99_999, 0, 100));
});

test("MemoryTier values stay true after their slab was evicted", () => {
  const tier = new MemoryTier(1);
  tier.put(1, 0, false, value(1, 0, 1000), 0);
  const held = tier.get(1, 0);
  for (let i = 2; i < 2000; i++) {
    tier.put(i, 0, false, value(i, 0, 1000), 0);
    tier.evict(0);
    tier.evict(0);
  }
  assert.equal(tier.get(1, 0), undefined);
  assert.deepEqual(held, value(1, 0, 1000));
});

for (const kib of [64, 200, 1024]) {
  test(`MemoryTier lets go of values of ${kib} KiB, small ones before and between them`, () => {
    const budget = 8 << 20;
    const tier = new MemoryTier(budget);
    tier.put(1, 0, false, value(1, 0, 10), 1);
    const last = Math.ceil((60 << 10) / kib);
    for (let i = 2; i <= last; i++) {
      tier.put(i, 0, false, value(i, 0, kib * 1024), i);
      if (i % 50 === 0) tier.put(i, 1, false, value(i, 1, 10), i);
      tier.evict(i);
      assert.ok(tier.bytes <= budget, `${tier.bytes} after ${i} rows`);
    }
    assert.equal(tier.get(2, 0), undefined);
    assert.deepEqual(tier.get(last, 0), value(last, 0, kib * 1024));
  });
}

test("MemoryTier evicts newer rows when older ones must stay", () => {
  const tier = new MemoryTier(4 << 20);
  const release = tier.hold();
  tier.beginPrefetch();
  for (let i = 1; i <= 400; i++) tier.putFetched(i, 0, false, value(i, 0, 70_000));
  tier.beginPrefetch();
  const rounds = 100;
  for (let i = 1; i <= 1000; i++) tier.put(1000 + i, 0, false, value(1000 + i, 0, 70_000), 0);
  for (let i = 0; i < rounds; i++) tier.evict(1);
  assert.equal(tier.get(1001, 0), undefined);
  for (let i = 1; i <= 400; i++) assert.ok(tier.get(i, 0), `held row ${i}`);
  release();
  for (let i = 0; i < rounds; i++) tier.evict(1);
  assert.ok(tier.bytes <= 4 << 20, `${tier.bytes}`);
});

test("MemoryTier counts its table, and gives it back", () => {
  const tier = new MemoryTier(64 << 20);
  // The first row opens a slab.
  tier.put(0, 0, true, new Uint8Array(4), 0);
  tier.remove(0, 0);
  const empty = tier.bytes;
  const rows = 200_000;
  for (let i = 1; i <= rows; i++) tier.put(i, 0, true, new Uint8Array(4), 0);
  const bytesOfRows = rows * (4 + 19 + 4);
  assert.ok(tier.bytes > bytesOfRows + 12 * rows, `${tier.bytes}`);
  for (let i = 1; i <= rows; i++) tier.remove(i, 0);
  assert.ok(tier.bytes <= 2 * empty, `${tier.bytes} left of ${empty}`);
});

for (const size of [256, 100_000]) {
  test(`MemoryTier drops replaced values of ${size} bytes before it is full, and keeps current ones`, () => {
    const budget = 64 << 20;
    const tier = new MemoryTier(budget);
    const last = Math.floor((budget / 2 / size) * 0.9);
    const isOtherKey = (main: number): boolean => main % 100 === 0;
    let previous = 0;
    for (let main = 1; main <= last; main++) {
      tier.put(main, 0, false, value(main, 0, size), main);
      if (isOtherKey(main)) continue;
      tier.replaced(previous, 0);
      assert.equal(tier.has(previous, 0), previous > 0, "a watcher gets the previous value");
      previous = main;
    }
    const whenFilled = tier.bytes;
    tier.evictStale(0);
    assert.equal(tier.bytes, whenFilled, "dirty rows stay");
    for (let i = 0; i < 100; i++) tier.evictStale(last);
    assert.ok(tier.bytes < budget / 10, `${tier.bytes} bytes`);
    assert.equal(tier.has(1, 0), false);
    for (let main = 1; main <= last; main++) {
      if (isOtherKey(main) || main > last - 10)
        assert.deepEqual(tier.get(main, 0), value(main, 0, size));
    }
  });
}

for (const size of [256, 4096]) {
  test(`MemoryTier holds current values of ${size} bytes and recent history under random overwrites`, async () => {
    const keys = Math.floor((8 << 20) / size);
    const picks = await fc.sample(fc.noBias(fc.nat(keys - 1)), { seed: size, numRuns: 5 * keys });
    const tier = new MemoryTier(256 << 20);
    const current: number[] = [];
    const replaced: number[] = [];
    const wantedBytes = (keys + 1024) * (size + 40);
    for (const [i, key] of [...Array(keys).keys(), ...picks].entries()) {
      const main = i + 1;
      tier.put(main, 0, false, value(main, 0, size), main);
      const previous = current[key];
      current[key] = main;
      if (previous === undefined) continue;
      tier.replaced(previous, 0);
      replaced.push(previous);
      tier.evictStale(main - 20);
      assert.ok(tier.has(replaced.at(-1024) ?? previous, 0), `history at revision ${main}`);
      assert.ok(tier.bytes < 2 * wantedBytes, `${tier.bytes} bytes at revision ${main}`);
    }
    for (const main of [...current, ...replaced.slice(-1024)]) {
      assert.deepEqual(tier.get(main, 0), value(main, 0, size));
    }
  });
}

test("MemoryTier drops a replaced value that was fetched after it was replaced", () => {
  const tier = new MemoryTier(256 << 20);
  for (let main = 1; main <= 10_000; main++) {
    tier.replaced(main, 0);
    tier.beginPrefetch();
    tier.putFetched(main, 0, false, value(main, 0, 4096));
    tier.evictStale(0);
  }
  assert.ok(tier.bytes < 8 << 20, `${tier.bytes} bytes`);
});

test("MemoryTier stays within its budget when dirty rows lie between fetched ones", () => {
  const tier = new MemoryTier(1 << 20);
  for (let main = 1; main <= 100; main++) {
    tier.put(main, 0, false, new Uint8Array(10), main);
    tier.beginPrefetch();
    for (let sub = 1; sub <= 5; sub++) tier.putFetched(main, sub, false, new Uint8Array(50_000));
    tier.evict(0);
  }
  assert.ok(tier.bytes <= 1 << 20, `${tier.bytes} bytes`);
});
