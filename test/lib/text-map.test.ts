import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { fc } from "../../rigs/fast-check.ts";
import { Lessor } from "../../src/core/lease/index.ts";
import { TextMap, TextSet } from "../../src/lib/collections/text-map.ts";
import { lease, newFixture, put, watch } from "../core/mvcc/fixture.ts";

const hashedLengthMax = 16_383;

/** Texts that end at, before and after the ends of pieces, and are prefixes of each other. */
const text = fc
  .tuple(fc.array(fc.constantFrom("a", "b"), { maxLength: 3 }), fc.constantFrom("", "x", "y"))
  .map(([pieces, tail]) => pieces.map((letter) => letter.repeat(hashedLengthMax)).join("") + tail);
const change = fc.constantFrom("set", "set", "set", "set", "delete", "delete", "delete", "clear");

test("TextMap and TextSet behave as Map does, also in their order", async () => {
  const steps = fc.array(fc.tuple(change, text, text), { minLength: 20, maxLength: 60 });
  await fc.assert(
    fc.property(steps, (list) => {
      const model = new Map<string, number>();
      const map = new TextMap<number>();
      const set = new TextSet();
      for (const [i, [kind, key, other]] of list.entries()) {
        if (kind === "set") {
          model.set(key, i);
          map.set(key, i);
          set.add(key);
        } else if (kind === "delete") {
          const had = model.delete(key);
          assert.deepEqual([map.delete(key), set.delete(key)], [had, had]);
        } else for (const each of [model, map, set]) each.clear();
        assert.deepEqual([map.get(other), set.has(other)], [model.get(other), model.has(other)]);
        assert.deepEqual([map.size, set.size], [model.size, model.size]);
      }
      assert.deepEqual([[...map], [...set]], [[...model], [...model.keys()]]);
    }),
  );
});

/** The length of the longest string that `run` enters into a plain Map or Set. */
function longestPlainKey(t: TestContext, run: () => void): number {
  let longest = 0;
  const note = (key: unknown): void => {
    if (typeof key === "string") longest = Math.max(longest, key.length);
  };
  const { set } = Map.prototype;
  const { add } = Set.prototype;
  t.after(() => {
    Map.prototype.set = set;
    Set.prototype.add = add;
  });
  Map.prototype.set = function (key, value) {
    note(key);
    return set.call(this, key, value);
  };
  Set.prototype.add = function (key) {
    note(key);
    return add.call(this, key);
  };
  run();
  return longest;
}

const long = "k".repeat(40_000);

const uses: Record<string, () => void> = {
  "a lease"() {
    const lessor = new Lessor({ minTtlSeconds: 1, random: () => 1n });
    lessor.grant(lease(1), 10, 0);
    lessor.attach(lease(1), long);
    assert.deepEqual([...lessor.attached(lease(1))], [long]);
  },
  "a restored lease"() {
    const { store, rows, leases } = newFixture();
    leases.known.add(lease(1));
    leases.attach = () => undefined;
    store.put(put(long, "", { lease: lease(1) }));
    assert.equal(rows.history().leases.get(long), lease(1));
  },
  "a watcher"() {
    const { watches } = newFixture().store;
    const options = { maxRequestBytes: 1000, budgetBytes: 1000, onReadable: () => undefined };
    watches.openStream(options).create(watch(long));
    assert.equal(watches.watcherCount, 1);
  },
};

for (const [name, use] of Object.entries(uses)) {
  test(`V8 can hash every string under which the long key of ${name} is kept`, (t) => {
    assert.equal(longestPlainKey(t, use), hashedLengthMax);
  });
}
