import assert from "node:assert/strict";
import { test } from "node:test";
import { entryBytes, RaftLog, sliceBytes, unknownTerm } from "../../../src/core/raft/log.ts";
import { type Entry, EntryType } from "../../../src/core/raft/types.ts";
import { SimRandom } from "../../sim/random.ts";
import { at, termOf } from "./network.ts";

const emptyLog = (budget: number): RaftLog =>
  new RaftLog(
    { index: at(0), term: termOf(0) },
    [],
    { committed: at(0), applied: at(0) },
    { budget, maxApplyingBytes: Number.POSITIVE_INFINITY },
  );

const bytesOf = (entries: readonly Entry[]): number =>
  entries.reduce((sum, e) => sum + entryBytes(e), 0);

/** Does the same to a log and to a plain array, and compares them. */
class Comparison {
  readonly #random: SimRandom;
  readonly #budget: number;
  readonly #log: RaftLog;
  /** The entry before the first, then all entries. Their data is not shared with the log. */
  #model: Entry[] = [{ term: termOf(0), index: at(0), type: 0, data: new Uint8Array(0) }];
  /** Terms beyond 32 bits must survive too. */
  #term = 2 ** 40;
  readonly #handedOut: [got: Entry[], expected: Entry[]][] = [];

  constructor(random: SimRandom) {
    this.#random = random;
    this.#budget = random.pick([1, 1_000, 1_500, 4_000, 20_000]);
    this.#log = emptyLog(this.#budget);
  }

  run(): void {
    for (let i = 0; i < 300; i++) {
      const draw = this.#random.below(100);
      if (draw < 40) this.#append();
      else if (draw < 60) this.#write();
      else if (draw < 96) this.#apply();
      else if (draw < 99) this.#compact();
      else this.#restore();
      this.#trim();
      this.#compare();
    }
    for (const [got, expected] of this.#handedOut) assert.deepEqual(got, expected);
  }

  get #base(): number {
    return (this.#model[0] as Entry).index;
  }

  /** Appends entries that share one buffer, sometimes in place of an uncommitted tail. */
  #append(): void {
    const random = this.#random;
    const log = this.#log;
    const prev = random.chance(20) ? random.between(log.committed, log.lastIndex) : log.lastIndex;
    if (prev < log.lastIndex) this.#term++;
    const sizes = Array.from({ length: random.between(1, 6) }, () =>
      random.below(random.pick([1, 8, 50, 130, 800])),
    );
    const length = sizes.reduce((sum, size) => sum + size, random.pick([0, 0, 500]));
    const buffer = Uint8Array.from({ length }, () => random.below(256));
    let end = 0;
    const entries = sizes.map((size, i): Entry => {
      end += size;
      const type = random.pick(Object.values(EntryType));
      const data = buffer.subarray(end - size, end);
      return { term: termOf(this.#term), index: at(prev + 1 + i), type, data };
    });
    this.#model.length = prev - this.#base + 1;
    log.maybeAppend(at(prev), (this.#model.at(-1) as Entry).term, entries);
    this.#model.push(...entries.map((e) => ({ ...e, data: e.data.slice() })));
  }

  #write(): void {
    this.#expect(this.#log.take().entries, this.#model.slice(this.#log.stable + 1 - this.#base));
    this.#log.settle();
  }

  #apply(): void {
    const log = this.#log;
    log.commitTo(at(this.#random.between(log.committed, log.lastIndex)));
    const entries = log.takeCommitted();
    const from = (entries[0]?.index ?? 0) - this.#base;
    this.#expect(entries, this.#model.slice(from, from + entries.length));
    log.appliedTo(at(this.#random.between(log.applied, Math.min(log.committed, log.stable))));
  }

  #compact(): void {
    const to = this.#random.between(this.#base, this.#log.lastIndex);
    this.#log.trim(to);
    this.#model.splice(0, Math.min(to, this.#log.applied) - this.#base);
  }

  #restore(): void {
    const index = at(this.#random.between(this.#log.committed + 1, this.#log.lastIndex + 3));
    const term = termOf(++this.#term);
    const none = { voters: [], learners: [], votersOutgoing: [], learnersNext: [] };
    const data = new Uint8Array(0);
    this.#log.restore({
      data,
      metadata: { index, term, confState: { ...none, autoLeave: false } },
    });
    this.#model = [{ term, index, type: 0, data }];
    this.#log.trim(0);
    this.#log.take();
    this.#log.settle();
  }

  #trim(): void {
    this.#log.trim(0);
    const applied = () => this.#model.slice(1, this.#log.applied - this.#base + 1);
    while (bytesOf(applied()) > this.#budget) this.#model.shift();
  }

  #compare(): void {
    const log = this.#log;
    const model = this.#model;
    const base = this.#base;
    assert.deepEqual(
      [log.firstIndex, log.lastIndex, log.bytes],
      [base + 1, base + model.length - 1, bytesOf(model.slice(1))],
    );
    for (let i = -1; i <= model.length; i++) {
      assert.equal(log.termAt(at(base + i)), model[i]?.term ?? unknownTerm);
    }
    if (model.length === 1) return;
    const from = this.#random.between(1, model.length - 1);
    const to = this.#random.between(from, model.length - 1);
    const maxBytes = this.#random.pick([0, 200, 1_000]);
    const got = log.slice(at(base + from), at(base + to), maxBytes);
    this.#expect(got, sliceBytes(model, from, to + 1, maxBytes));
  }

  /** Compared at the end of the run, so that bytes that are overwritten later show. */
  #expect(got: Entry[], expected: Entry[]): void {
    this.#handedOut.push([got, expected]);
  }
}

test("a log with a small budget behaves like an array", () => {
  for (let seed = 0; seed < 100; seed++) {
    assert.doesNotThrow(() => new Comparison(new SimRandom(`log/${seed}`)).run(), `seed ${seed}`);
  }
});
