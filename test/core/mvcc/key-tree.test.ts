import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../rigs/fast-check.ts";
import { CompactionPass } from "../../../src/core/mvcc/key-index/compaction.ts";
import { KeyTree } from "../../../src/core/mvcc/key-index/key-tree.ts";
import { defaultGeometry } from "../../../src/core/mvcc/key-index/pages.ts";
import { RevisionTable } from "../../../src/core/mvcc/key-index/revision-table.ts";
import { type Revision, revision, version } from "../../../src/core/types.ts";
import { checkStructure } from "./tree-structure.ts";

interface Rev {
  main: number;
  tombstone: boolean;
}
type Model = Map<string, Rev[]>;

const keyOf = (n: number): string => n.toString(4).padStart(5, "0");

const padded = (n: number): string => n.toString().padStart(8, "0");

const heldBytes = ({ table, pages }: KeyTree): number =>
  table.pool.heldBytes + pages.pool.heldBytes + pages.tails.pool.heldBytes;

function push(tree: KeyTree, main: number, key: string, tombstone: boolean): void {
  tree.locate(key);
  tree.push(revision(main), 0, tombstone, revision(main), version(1), 0);
}

function compact(tree: KeyTree, at: number): void {
  const pass = new CompactionPass(tree, revision(at));
  while (!pass.done) pass.step(1000);
}

function write(tree: KeyTree, model: Model, main: number, key: string, tombstone: boolean): void {
  const head = tree.locate(key);
  const alive = head !== 0 && !tree.table.tombstone(head);
  if (tombstone && !alive) return;
  tree.push(revision(main), 0, tombstone, revision(main), version(1), 0);
  const revs = model.get(key) ?? [];
  revs.push({ main, tombstone });
  model.set(key, revs);
}

function aliveAt(model: Model, start: string, end: string | undefined, at: number): string[] {
  const keys: string[] = [];
  for (const [key, revs] of model) {
    if (key < start || (end !== undefined && key >= end)) continue;
    const last = revs.filter((r) => r.main <= at).at(-1);
    if (last !== undefined && !last.tombstone) keys.push(key);
  }
  return keys.sort();
}

function compactModel(model: Model, at: number): void {
  for (const [key, revs] of model) {
    const kept = revs.filter((r, i) => {
      if (r.main > at) return true;
      const next = revs[i + 1];
      if (next !== undefined && next.main <= at) return false;
      return !r.tombstone || r.main === at;
    });
    if (kept.length === 0) model.delete(key);
    else model.set(key, kept);
  }
}

function checkTree(tree: KeyTree, model: Model): void {
  const keys = checkStructure(tree);
  assert.deepEqual(keys, [...model.keys()].sort());
  let records = 0;
  for (const revs of model.values()) records += revs.length;
  assert.equal(tree.table.size, records);
}

const step = fc.oneof(
  { weight: 6, arbitrary: fc.record({ put: fc.nat(900) }) },
  { weight: 3, arbitrary: fc.record({ del: fc.nat(900) }) },
  { weight: 1, arbitrary: fc.record({ undo: fc.nat(900), tombstone: fc.boolean() }) },
);

test("KeyTree counts, visits and compacts like a list of all revisions", async () => {
  await fc.assert(
    fc.property(
      fc.array(step, { minLength: 50, maxLength: 1500 }),
      fc.array(fc.tuple(fc.nat(900), fc.nat(900), fc.nat(1500)), { maxLength: 20 }),
      fc.array(fc.tuple(fc.nat(1500), fc.integer({ min: 1, max: 200 })), { maxLength: 3 }),
      (steps, questions, compactions) => {
        const tree = new KeyTree(new RevisionTable());
        const model: Model = new Map();
        let main = 1;
        for (const s of steps) {
          main++;
          if ("put" in s) write(tree, model, main, keyOf(s.put), false);
          else if ("del" in s) write(tree, model, main, keyOf(s.del), true);
          else {
            const old = tree.locate(keyOf(s.undo));
            tree.push(revision(main), 0, s.tombstone, revision(main), version(1), 0);
            tree.undo(keyOf(s.undo), old);
          }
        }
        checkTree(tree, model);
        let compacted = 0;
        const ask = (): void => {
          for (const [a, b, at] of questions) {
            if (at < compacted) continue;
            const range = { start: keyOf(Math.min(a, b)), end: b % 7 === 0 ? undefined : keyOf(b) };
            const alive = aliveAt(model, range.start, range.end, at);
            assert.equal(tree.count(range, at), alive.length);
            const head = aliveAt(model, range.start, range.end, Infinity);
            assert.equal(tree.count(range, Infinity), head.length);
            const seen: string[] = [];
            tree.visit(range, at, (id, key) => {
              if (tree.table.main(id) > at) seen.push(key.text());
              return true;
            });
            const changed = [...model]
              .filter(([k]) => k >= range.start && (range.end === undefined || k < range.end))
              .filter(([, revs]) => revs.at(-1)!.main > at)
              .map(([k]) => k)
              .sort();
            assert.deepEqual(seen, changed);
          }
        };
        ask();
        for (const [at, budget] of compactions.sort((x, y) => x[0] - y[0])) {
          const pass = new CompactionPass(tree, at as Revision);
          const before = [...model].flatMap(([k, revs]) => revs.map((r) => `${k}@${r.main}`));
          let rows = 0;
          while (!pass.done) rows += pass.step(budget).length;
          compactModel(model, at);
          const after = [...model].flatMap(([k, revs]) => revs.map((r) => `${k}@${r.main}`));
          assert.equal(rows, before.length - after.length);
          compacted = at;
          checkTree(tree, model);
          ask();
        }
      },
    ),
    { numRuns: 60 },
  );
});

test("KeyTree fills its pages when keys come in order", () => {
  const tree = new KeyTree(new RevisionTable());
  const model: Model = new Map();
  for (let i = 0; i < 64 * 64 * 2; i++) {
    write(tree, model, i + 2, padded(i), false);
  }
  checkTree(tree, model);
  assert.equal(tree.pages.pool.size, 2 * 64 + 2 + 1);
});

test("KeyTree shares pages among descending keys that follow a full page", () => {
  const tree = new KeyTree(new RevisionTable());
  const model: Model = new Map();
  for (let i = 0; i < 64 * 64; i++) write(tree, model, 2, `a${padded(i)}`, false);
  for (let i = 64 * 64; i > 0; i--) write(tree, model, 3, `b${padded(i)}`, false);
  checkTree(tree, model);
  assert.ok(tree.pages.pool.size < 3.5 * 64, `${tree.pages.pool.size} pages`);
});

test("KeyTree orders keys of more than a megabyte that differ in their last byte", () => {
  const tree = new KeyTree(new RevisionTable(), { ...defaultGeometry, capacity: 4 });
  const model: Model = new Map();
  const stem = "k".repeat(1_500_000);
  const keys = [..."cgaeb\0\xffd", ""].map((last) => stem + last);
  for (const key of keys) write(tree, model, 2, key, false);
  checkTree(tree, model);
  assert.equal(tree.count({ start: `${stem}b`, end: `${stem}e\0` }, 2), 4);
  for (const key of keys) write(tree, model, 3, key, true);
  compact(tree, 4);
  assert.deepEqual(checkStructure(tree), []);
  assert.ok(heldBytes(tree) < 3 * 2 ** 20, `${heldBytes(tree)} bytes`);
});

test("KeyTree keeps its size while keys pass through it as through a queue", () => {
  const tree = new KeyTree(new RevisionTable());
  const keyAt = (i: number): string => `/queue/${padded(i)}${i % 10 === 0 ? "x".repeat(400) : ""}`;
  const sizes: number[] = [];
  for (let i = 0; i < 200_000; i++) {
    push(tree, i + 2, keyAt(i), false);
    if (i >= 5000) push(tree, i + 2, keyAt(i - 5000), true);
    if (i % 10_000 !== 9999) continue;
    compact(tree, i + 2);
    sizes.push(heldBytes(tree));
  }
  assert.equal(checkStructure(tree).length, 5001);
  assert.ok(Math.max(...sizes) <= 1.5 * sizes[1]!, `${sizes}`);
});

test("KeyTree merges pages in which few keys are left", () => {
  const tree = new KeyTree(new RevisionTable());
  for (let i = 0; i < 50_000; i++) push(tree, 2, padded(i), false);
  for (let i = 0; i < 50_000; i++) if (i % 50 !== 0) push(tree, 3, padded(i), true);
  compact(tree, 4);
  assert.equal(checkStructure(tree).length, 1000);
  assert.ok(tree.pages.pool.size < 1000 / 16, `${tree.pages.pool.size} pages`);
});

test("KeyTree gives its memory back when everything is deleted and compacted", () => {
  const tree = new KeyTree(new RevisionTable());
  for (let i = 0; i < 200_000; i++) push(tree, 2, padded((i * 7919) % 200_000), false);
  assert.ok(heldBytes(tree) > 10 * 2 ** 20);
  for (let i = 0; i < 200_000; i++) push(tree, 3, padded(i), true);
  compact(tree, 4);
  assert.deepEqual(checkStructure(tree), []);
  assert.ok(heldBytes(tree) < 3 * 2 ** 20, `${heldBytes(tree)} bytes`);
});

test("KeyTree gives its memory back when a million revisions of one key are compacted", () => {
  const tree = new KeyTree(new RevisionTable());
  for (let main = 2; main <= 1_000_000; main++) push(tree, main, "k", false);
  compact(tree, 1_000_000);
  assert.deepEqual(checkStructure(tree), ["k"]);
  assert.ok(heldBytes(tree) < 3 * 2 ** 20, `${heldBytes(tree)} bytes`);
});

test("CompactionPass.step() hands a long chain out in slices", () => {
  const tree = new KeyTree(new RevisionTable());
  const model: Model = new Map();
  for (let main = 2; main < 1002; main++) write(tree, model, main, "k", false);
  const pass = new CompactionPass(tree, revision(1001));
  const sizes: number[] = [];
  while (!pass.done) sizes.push(pass.step(100).length);
  assert.equal(
    sizes.reduce((a, b) => a + b),
    999,
  );
  assert.ok(Math.max(...sizes) <= 101, `slices of ${sizes}`);
  assert.equal(tree.table.size, 1);
});
