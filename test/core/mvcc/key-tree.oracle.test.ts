// Runs the same seeded operations on the key tree and on its oracle. Tiny pages make splits, merges
// and tails frequent. INDEX_SEEDS sets the number of seeds for each geometry.
import assert from "node:assert/strict";
import { test } from "node:test";
import { CompactionPass } from "../../../src/core/mvcc/key-index/compaction.ts";
import { type KeyRange, KeyTree } from "../../../src/core/mvcc/key-index/key-tree.ts";
import { defaultGeometry, type Geometry } from "../../../src/core/mvcc/key-index/pages.ts";
import { RevisionTable } from "../../../src/core/mvcc/key-index/revision-table.ts";
import type { CompactedRow } from "../../../src/core/mvcc/types.ts";
import { revision, version } from "../../../src/core/types.ts";
import { fromLatin1, toLatin1 } from "../../../src/lib/bytes/bytes.ts";
import { SimRandom } from "../../sim/random.ts";
import { CompactionPass as OraclePass } from "./oracle/compaction.ts";
import { KeyTree as OracleTree } from "./oracle/key-tree.ts";
import { RevisionTable as OracleTable } from "./oracle/revision-table.ts";
import { checkStructure } from "./tree-structure.ts";

const seeds = Number(process.env["INDEX_SEEDS"] ?? 8);
const everything: KeyRange = { start: "", end: undefined };
const smallChunks = { tailBlockBytes: 13, pageChunkBits: 2, tailChunkBits: 2 };

const geometries: Record<string, Geometry> = {
  "four entries a page": { ...smallChunks, pageBytes: 100, capacity: 4, inlineBytes: 8 },
  "text for three keys a page": { ...smallChunks, pageBytes: 144, capacity: 16, inlineBytes: 10 },
  "long prefixes": { ...smallChunks, pageBytes: 186, capacity: 8, inlineBytes: 40 },
  "the default sizes": defaultGeometry,
};

/** Both trees, and one compaction that may be under way in each. */
class Pair {
  readonly #random: SimRandom;
  readonly #tree: KeyTree;
  readonly #oracle = new OracleTree(new OracleTable());
  readonly #stems: string[];
  readonly #known: string[] = ["\0"];
  #main = 1;
  #counter = 50_000;
  #compacted = 0;
  #pass: CompactionPass | undefined;
  #removed: CompactedRow[] = [];

  constructor(seed: string, geometry: Geometry) {
    this.#random = new SimRandom(seed);
    this.#tree = new KeyTree(new RevisionTable(), geometry);
    const { inlineBytes } = geometry;
    const lengths = [0, 1, 3, inlineBytes - 6, inlineBytes - 2, inlineBytes, 2 * inlineBytes];
    this.#stems = Array.from({ length: this.#random.between(1, 6) }, () =>
      this.#text(this.#random.pick(lengths)),
    );
  }

  /** Some operations of one kind. */
  runPhase(): void {
    const random = this.#random;
    const stem = random.pick(this.#stems);
    const writes: (() => void)[] = [
      () => this.#write([this.#key()], false),
      () => this.#write([this.#key(), this.#key(), this.#key()], random.chance(40)),
      () => this.#write([`${stem}${++this.#counter}`], false),
      () => this.#write([`${stem}${--this.#counter}`], false),
      () => this.#rollBack(random.between(1, 12)),
    ];
    if (random.chance(25)) this.#deleteRange();
    else {
      const write = random.pick(writes);
      for (let i = random.between(1, 150); i > 0; i--) {
        write();
        if (this.#pass !== undefined && random.chance(20)) this.#compactStep();
      }
    }
    this.#compareReads();
    checkStructure(this.#tree);
    if (random.chance(30)) this.finishCompaction();
    if (this.#pass === undefined && random.chance(60)) {
      const at = random.chance(60) ? ++this.#main : random.between(this.#compacted, this.#main);
      this.#compacted = at;
      this.#pass = new CompactionPass(this.#tree, revision(at));
    }
  }

  /** The oracle compacts at once. Both must then have removed the same rows, and hold the same. */
  finishCompaction(): void {
    if (this.#pass === undefined) return;
    while (!this.#pass.done) this.#compactStep();
    const pass = new OraclePass(this.#oracle, this.#pass.target);
    const expected: CompactedRow[] = [];
    while (!pass.done) expected.push(...pass.step(1000));
    const inOrder = (rows: CompactedRow[]) => rows.sort((a, b) => a.main - b.main || a.sub - b.sub);
    assert.deepEqual(inOrder(this.#removed), inOrder(expected));
    this.#pass = undefined;
    this.#removed = [];
    const keys: string[] = [];
    this.#oracle.visit(everything, -1, (key, head) => {
      const chain = chainOf(this.#tree.table, this.#tree.locate(key));
      assert.deepEqual(chain, chainOf(this.#oracle.table, head));
      return keys.push(key) > 0;
    });
    assert.deepEqual(checkStructure(this.#tree), keys);
    assert.equal(this.#tree.table.size, this.#oracle.table.size);
  }

  #compactStep(): void {
    this.#removed.push(...this.#pass!.step(this.#random.pick([1, 2, 7, 40, 1000])));
  }

  #text(length: number): string {
    return Array.from({ length }, () => this.#random.pick([..."\0ab\x80\xff"])).join("");
  }

  #key(): string {
    const random = this.#random;
    if (random.chance(30)) return random.pick(this.#known);
    if (random.chance(10)) return random.pick(this.#known).slice(0, -1);
    return random.pick(this.#stems) + this.#text(random.between(0, random.pick([3, 8, 30])));
  }

  #range(): KeyRange {
    const [start, end] = this.#random.chance(90) ? [this.#key(), this.#key()].sort() : ["b", "a"];
    return { start: start!, end: this.#random.chance(15) ? undefined : end };
  }

  /** Returns the records that were replaced in the tree and in the oracle. */
  #push(key: string, sub: number, deletes: boolean): [number, number] {
    const oracle = this.#oracle;
    const old = this.#tree.locate(this.#random.chance(50) ? key : fromLatin1(key));
    const oracleOld = oracle.locate(key);
    const isLive = oracleOld !== 0 && !oracle.table.tombstone(oracleOld);
    assert.equal(old !== 0 && !this.#tree.table.tombstone(old), isLive);
    const create = revision(this.#random.below(2 ** 26) * 2 ** 27 + this.#random.below(2 ** 27));
    const fields = [
      revision(this.#main),
      sub,
      deletes && isLive,
      create,
      version(create % 2 ** 48),
    ] as const;
    this.#tree.push(...fields, deletes && isLive ? 0 : bytesFor(create));
    oracle.push(...fields);
    return [old, oracleOld];
  }

  #write(keys: readonly string[], deletes: boolean): void {
    this.#main++;
    for (const [sub, key] of keys.entries()) {
      this.#push(key, sub, deletes);
      this.#known.push(key);
    }
  }

  #rollBack(count: number): void {
    this.#main++;
    const stem = this.#key();
    const keys = Array.from({ length: count }, () => stem + this.#text(this.#random.below(3)));
    const pushed = keys.map((key, sub) => ({ key, old: this.#push(key, sub, sub % 2 === 0) }));
    for (const { key, old } of pushed.reverse()) {
      this.#tree.undo(key, old[0]);
      this.#oracle.undo(key, old[1]);
    }
  }

  #deleteRange(): void {
    const range = this.#random.chance(25) ? everything : this.#range();
    const percent = this.#random.pick([70, 90, 100]);
    const keys = this.#liveKeys(range, this.#main).filter(() => this.#random.chance(percent));
    this.#write(keys, true);
  }

  #liveKeys(range: KeyRange, at: number): string[] {
    const keys: string[] = [];
    this.#oracle.visitLive(range, at, (key, head) => {
      if (isLiveAt(this.#oracle.table, head, at)) keys.push(key);
      return true;
    });
    return keys;
  }

  #compareReads(): void {
    const tree = this.#tree;
    assert.equal(tree.live, this.#oracle.live);
    for (let i = 0; i < 4; i++) {
      const range = this.#range();
      const at = i === 0 ? this.#main : this.#random.between(this.#compacted, this.#main);
      const expected = this.#liveKeys(range, at);
      assert.equal(tree.count(range, at), expected.length);
      if (i === 0) {
        const sizes = expected.map((key) =>
          bytesFor(this.#oracle.table.create(this.#oracle.locate(key))),
        );
        const bytes = sizes.reduce((sum, size) => sum + size, 0);
        assert.deepEqual(tree.amount(range), { keys: expected.length, bytes });
      }
      assert.ok(tree.most(range) >= expected.length);
      const limit = this.#random.pick([1, 10, Number.POSITIVE_INFINITY]);
      const live: string[] = [];
      tree.visitLive(range, at, (head, key) => {
        if (isLiveAt(tree.table, head, at)) live.push(toLatin1(key.bytes()));
        return live.length < limit;
      });
      assert.deepEqual(live, expected.slice(0, limit));
      const changed: [string[], string[]] = [[], []];
      tree.visit(range, at, (head, key) => {
        if (tree.table.main(head) > at) changed[0].push(key.text());
        return true;
      });
      this.#oracle.visit(range, at, (key, head) => {
        if (this.#oracle.table.main(head) > at) changed[1].push(key);
        return true;
      });
      assert.deepEqual(...changed);
    }
  }
}

/** The oracle has no sizes, so they follow from a field that it has. */
const bytesFor = (create: number): number => create % 2 ** 27;

function isLiveAt(table: RevisionTable | OracleTable, head: number, at: number): boolean {
  const record = table.at(head, at);
  return record !== 0 && !table.tombstone(record);
}

function chainOf(table: RevisionTable | OracleTable, head: number): string {
  let chain = "";
  for (let id = head; id !== 0; id = table.prev(id)) {
    chain += `${[table.main(id), table.sub(id), table.tombstone(id), table.create(id), table.version(id)]} `;
  }
  return chain;
}

for (const [name, geometry] of Object.entries(geometries)) {
  test(`KeyTree agrees with its oracle with ${name}`, () => {
    for (let seed = 0; seed < seeds; seed++) {
      const pair = new Pair(`index/${seed}`, geometry);
      try {
        for (let phase = 0; phase < 40; phase++) pair.runPhase();
        pair.finishCompaction();
      } catch (cause) {
        throw new Error(`seed ${seed} failed`, { cause });
      }
    }
  });
}
