import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../rigs/fast-check.ts";
import {
  compactAll,
  del,
  type Fixture,
  newFixture,
  put,
  Rows,
  range,
  restored,
} from "./fixture.ts";

/** Everything a client can read from `from` on. */
function readable({ store }: Fixture, from: number): unknown[] {
  const found: unknown[] = [];
  for (let at = Math.max(from, 1); at <= store.revision; at++) {
    const all = store.range(range("\0", "\0", { revision: at }));
    assert.ok(all.kind === "range");
    found.push([at, all.count, all.kvs]);
  }
  return found;
}

/** The rows without the first `count` that a compaction has removed. */
function withoutFirst(all: Rows, removed: Parameters<Rows["delete"]>[0], count: number): Rows {
  const left = new Rows();
  for (const r of all.inOrder()) left.put(r.main, r.sub, r.tombstone, r.bytes);
  left.delete(removed.slice(0, count));
  return left;
}

test("compactStep() names rows in an order that may be interrupted anywhere", async () => {
  const write = fc.record({ key: fc.constantFrom("a", "b", "c"), isDelete: fc.boolean() });
  await fc.assert(
    fc.property(
      fc.array(write, { minLength: 5, maxLength: 40 }),
      fc.nat(),
      fc.integer({ min: 1, max: 5 }),
      (writes, c, budget) => {
        const whole = newFixture();
        const { store, rows } = whole;
        for (const { key, isDelete } of writes) {
          if (isDelete) store.deleteRange(del(key));
          else store.put(put(key, `${store.revision}`));
        }
        const at = 1 + (c % store.revision);
        store.compact(at);
        const expected = readable(whole, at);
        const removed: Parameters<Rows["delete"]>[0][number][] = [];
        for (let step = store.compactStep(budget); !step.idle; step = store.compactStep(budget)) {
          removed.push(...step.rows);
        }
        const meta = { scheduledCompactRevision: at, currentRevision: store.revision };
        const end = withoutFirst(rows, removed, removed.length).inOrder();
        for (let count = 0; count <= removed.length; count++) {
          const left = newFixture(withoutFirst(rows, removed, count));
          const again = restored(left, meta);
          assert.deepEqual(readable(again, at), expected, `after ${count} of ${removed.length}`);
          compactAll(again, budget);
          assert.deepEqual(again.rows.inOrder(), end, `${count} rows were gone at the restart`);
        }
      },
    ),
    { numRuns: 100 },
  );
});

test("removable() lists the rows that compactions then remove, whatever the size of a slice", () => {
  for (const budget of [1, 3, 1000]) {
    const fixture = newFixture();
    const { store, rows } = fixture;
    for (let i = 0; i < 300; i++) {
      const key = `key ${(i * i) % 23}`;
      if (i % 5 === 0) store.deleteKeys([key]);
      else store.put(put(key));
    }
    for (const to of [2, 40, 41, 170, store.revision]) {
      const from = Math.max(0, store.compactRevision);
      const listed = [...store.removable(from, to, budget)].flat();
      const before = [...rows.rows.keys()];
      store.compact(to);
      compactAll(fixture);
      const removed = before.filter((name) => !rows.rows.has(name));
      assert.deepEqual(listed.map(({ main, sub }) => `${main}.${sub}`).sort(), removed.sort());
    }
  }
});
