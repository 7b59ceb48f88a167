import assert from "node:assert/strict";
import { test } from "node:test";
import { CheckpointDecoder, type History } from "../../../src/core/mvcc/index.ts";
import { noLease, revision } from "../../../src/core/types.ts";
import { SimRandom } from "../../sim/random.ts";
import { compactAll, del, type Fixture, lease, newFixture, put, restored } from "./fixture.ts";
import { checkStructure } from "./tree-structure.ts";

/** Every revision of every key, and the leases. It also checks the tree's pages and counters. */
function contentOf({ tree, leases }: History): unknown {
  checkStructure(tree);
  const { table } = tree;
  const rows: unknown[] = [];
  tree.visit({ start: "", end: undefined }, -1, (head, key) => {
    for (let id = head; id !== 0; id = table.prev(id)) {
      const fields = [table.main(id), table.sub(id), table.create(id), table.version(id)];
      rows.push([key.text(), table.tombstone(id), ...fields]);
    }
    return true;
  });
  return { rows, leases };
}

function write({ store }: Fixture, random: SimRandom, count: number): void {
  const stems = ["", "\xff", "/registry/pods/", "long".repeat(100)];
  const key = (): string => `${random.pick(stems)}${random.between(0, 60)}`;
  for (let i = 0; i < count; i++) {
    if (random.chance(3)) store.deleteRange(del(key(), key()));
    else if (random.chance(15)) store.deleteRange(del(key()));
    else store.put(put(key(), "v", { lease: random.pick([noLease, lease(7), lease(-2)]) }));
  }
}

function storeAt(currentRevision: number): Fixture {
  const fixture = restored(newFixture(), { currentRevision });
  for (const id of [7, -2]) fixture.leases.known.add(lease(id));
  return fixture;
}

test("a checkpoint and the later rows give the index that all rows give", () => {
  for (let seed = 0; seed < 100; seed++) {
    const random = new SimRandom(`checkpoint/${seed}`);
    const fixture = storeAt(random.pick([1, 2 ** 31 - 100, 2 ** 50]));
    const { store, rows } = fixture;
    write(fixture, random, random.between(0, 300));
    const firstCompaction = store.revision;
    if (random.chance(50)) store.compact(firstCompaction);
    compactAll(fixture);
    write(fixture, random, random.between(1, 300));

    const encoder = store.beginCheckpoint()!;
    const decoder = new CheckpointDecoder();
    const budget = random.pick([1, 3, 1000]);
    const later = revision(random.between(0, 1) ? encoder.revision : firstCompaction);
    const isCompacted = random.chance(50) && store.compact(later).kind === "compact";
    for (let block = encoder.nextBlock(budget); block; block = encoder.nextBlock(budget)) {
      decoder.add(block);
      write(fixture, random, random.between(0, 1));
      compactAll(fixture);
    }
    encoder.release();
    compactAll(fixture);

    const history = decoder.end();
    for (const { main, sub, tombstone, bytes } of rows.inOrder()) {
      if (main > encoder.revision) history.add(revision(main), sub, tombstone, bytes);
    }
    if (isCompacted) Array.from(history.compactInTurns(later));
    assert.deepEqual(contentOf(history), contentOf(rows.history()), `seed ${seed}`);
  }
});

test("a checkpoint needs the rows that changed a lease while it was written", () => {
  const { store } = storeAt(1);
  for (const key of ["a", "b"]) store.put(put(key));
  const encoder = store.beginCheckpoint()!;
  encoder.nextBlock(1);
  store.put(put("b", "", { lease: lease(7) }));
  encoder.nextBlock(1);
  assert.deepEqual([encoder.revision, encoder.neededRevision], [3, 4]);
});

test("no checkpoint begins while a compaction is unfinished", () => {
  const fixture = storeAt(1);
  for (const key of ["a", "a"]) fixture.store.put(put(key));
  fixture.store.compact(3);
  assert.equal(fixture.store.beginCheckpoint(), undefined);
  compactAll(fixture);
  assert.equal(fixture.store.beginCheckpoint()?.compactRevision, 3);
});

test("a checkpoint gives a tree of several levels, with long and short keys", () => {
  const random = new SimRandom("checkpoint/levels");
  const { store, rows } = storeAt(1);
  const stems = ["", "a".repeat(250), "b".repeat(300), "/registry/pods/"];
  for (let i = 0; i < 12_000; i++) {
    const end = "x".repeat(random.pick([0, 0, 3, 200, 400]));
    store.put(put(`${random.pick(stems)}${random.between(0, 3000)}${end}`));
  }
  const encoder = store.beginCheckpoint()!;
  const decoder = new CheckpointDecoder();
  for (let block = encoder.nextBlock(99); block; block = encoder.nextBlock(99)) decoder.add(block);
  const history = decoder.end();
  assert.ok(history.tree.pages.level(history.tree.shape.root) >= 2);
  assert.deepEqual(contentOf(history), contentOf(rows.history()));
});

test("a checkpoint holds keys that are larger than a block", () => {
  const { store, rows } = storeAt(1);
  for (const key of ["a", "b".repeat(1_500_000), `${"b".repeat(1_400_000)}c`]) store.put(put(key));
  const encoder = store.beginCheckpoint()!;
  const decoder = new CheckpointDecoder();
  for (let block = encoder.nextBlock(9); block; block = encoder.nextBlock(9)) decoder.add(block);
  assert.deepEqual(contentOf(decoder.end()), contentOf(rows.history()));
});
