import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../rigs/fast-check.ts";
import type {
  InTurns,
  LongWrite,
  MvccError,
  OpResult,
  RangeRequest,
  TxnRequest,
  WatchRecord,
} from "../../../src/core/mvcc/index.ts";
import { noLease } from "../../../src/core/types.ts";
import { mvccpb } from "../../../src/proto/index.ts";
import {
  compactAll,
  compare,
  del,
  type Fixture,
  lease,
  newFixture,
  op,
  put,
  range,
  settle,
  txn,
  watch,
} from "./fixture.ts";

/** Runs the operation to its end, calling `between` whenever it yields the event loop. */
function inTurns<T>({ rows }: Fixture, turns: InTurns<T>, between = (): void => undefined): T {
  for (;;) {
    const { done, value } = turns.next();
    if (done) return value;
    if (value !== undefined) rows.fetch(value.rows);
    else between();
  }
}

const name = (i: number): string => `k${String(i).padStart(2, "0")}`;

/** 40 keys of several revisions each, some of them deleted. */
function filled(bytesOfTurn?: number): Fixture {
  const f = newFixture(undefined, bytesOfTurn);
  f.leases.known.add(lease(1));
  for (let i = 0; i < 90; i++) {
    const more = i % 5 === 0 ? { lease: lease(1) } : {};
    settle(f, () => f.store.put(put(name((i * 7) % 40), `${(i * 13) % 10}`, more)));
  }
  for (const i of [3, 4, 5, 20]) settle(f, () => f.store.deleteRange(del(name(i))));
  return f;
}

const anyBytes = fc.constantFrom(1, 40, Number.POSITIVE_INFINITY);
const key = fc.nat(42).map(name);
const span = fc.tuple(key, key).map(([a, b]) => [a, b].sort() as [string, string]);
const anyRange: fc.Arbitrary<RangeRequest> = fc
  .record({
    span: fc.oneof(span, fc.constant(["k", "\0"] as [string, string])),
    limit: fc.constantFrom(0, 1, 5, 30, 100),
    revision: fc.constantFrom(0, 0, 60, 90),
    sortOrder: fc.nat(2),
    sortTarget: fc.nat(4),
    keysOnly: fc.boolean(),
    countOnly: fc.constantFrom(false, false, true),
    minModRevision: fc.constantFrom(0, 0, 50),
  })
  .map(({ span: [from, to], ...more }) => range(from, to, more));

test("rangeInTurns() answers as range() does, and so do ranges of a txn", async () => {
  await fc.assert(
    fc.property(
      fc.array(anyRange, { minLength: 1, maxLength: 4 }),
      fc.nat(9),
      anyBytes,
      (asked, keys, bytes) => {
        const f = filled(bytes);
        const request = txn(
          [],
          asked.map((requestRange) => op({ requestRange })),
        );
        const whole = settle(f, () => f.store.txn(request));
        f.rows.hideAll();
        assert.deepEqual(inTurns(f, f.store.readInTurns(request, keys + 1)), whole);
        const [first] = asked as [RangeRequest];
        const alone = settle(f, () => f.store.range(first));
        f.rows.hideAll();
        assert.deepEqual(inTurns(f, f.store.rangeInTurns(first, keys + 1)), alone);
      },
    ),
    { numRuns: 200 },
  );
});

test("reads in turns are of one revision, whatever is written and compacted meanwhile", () => {
  const f = filled();
  const asked = [range("k", "l", { sortTarget: 4 }), range("k", "l", { revision: 70 })];
  const request = txn(
    [compare("k", { rangeEnd: Buffer.from("l"), target: 2, result: 1, modRevision: 1 })],
    asked.map((requestRange) => op({ requestRange })),
  );
  const whole = settle(f, () => f.store.txn(request));
  let i = 0;
  const found = inTurns(f, f.store.readInTurns(request, 3), () => {
    if (i === 0) settle(f, () => f.store.deleteRange(del("k", "l")));
    settle(f, () => f.store.put(put(name(i++ % 40), "new")));
    f.store.compact(f.store.revision);
    compactAll(f);
  });
  assert.ok(i > 10);
  assert.deepEqual(found, whole);
});

const anyTxn: fc.Arbitrary<TxnRequest> = fc
  .record({
    compares: fc.array(
      fc.record({ span, target: fc.constantFrom(0, 1, 2), result: fc.nat(3), than: fc.nat(60) }),
      { maxLength: 2 },
    ),
    deleted: span,
    first: fc.array(anyRange, { maxLength: 2 }),
    after: fc.array(anyRange, { maxLength: 2 }),
    prevKv: fc.boolean(),
    nested: fc.boolean(),
  })
  .map(({ compares, deleted: [from, to], first, after, prevKv, nested }) => {
    const ops = [
      ...first.map((requestRange) => op({ requestRange })),
      op({ requestDeleteRange: del(from, to, prevKv) }),
      op({ requestPut: put("k99", "v", { prevKv }) }),
      ...after.map((requestRange) => op({ requestRange })),
    ];
    const compared = compares.map(({ span: [start, end], target, result, than }) =>
      compare(start, {
        rangeEnd: Buffer.from(end),
        target,
        result,
        version: than,
        createRevision: than,
        modRevision: than,
      }),
    );
    return txn(compared, nested ? [op({ requestTxn: txn([], ops) })] : ops, ops.slice(0, 1));
  });

/** Runs the write at once in one store and in turns in another, and compares the results. */
function compareWrites(
  write: LongWrite,
  keysOfTurn: number,
  skipRanges: boolean,
  bytesOfTurn?: number,
): void {
  const plain = filled();
  const long = filled(bytesOfTurn);
  const events = [plain, long].map((f) => {
    const stream = f.store.watches.openStream({
      maxRequestBytes: 1 << 20,
      budgetBytes: 1 << 20,
      onReadable: () => undefined,
    });
    stream.create(watch("k", "l", { prevKv: true }));
    stream.create(watch(name(7)));
    return (): WatchRecord[] => {
      for (;;) {
        const step = f.store.watches.syncUnsynced(5);
        if (step.kind === "idle") return stream.take(1 << 30);
        if (step.kind === "missing") f.rows.fetch(step.rows);
      }
    };
  });
  const options = { skipRanges };
  const { txn: t, deleteRange, keys } = write;
  const whole = settle<OpResult>(plain, () => {
    if (t !== undefined) return plain.store.txn(t, options);
    if (deleteRange !== undefined) return plain.store.deleteRange(deleteRange, options);
    return plain.store.deleteKeys(keys ?? []);
  });
  const before = settle(long, () => long.store.range(range("k", "l")));
  const result = inTurns<OpResult | MvccError>(
    long,
    long.store.writeInTurns(write, keysOfTurn, options),
    () => {
      assert.deepEqual(
        settle(long, () => long.store.range(range("k", "l"))),
        before,
      );
      const live = before.kind === "range" ? before.count : -1;
      const seen = settle(long, () => long.store.range(range("k", "l", { countOnly: true })));
      assert.equal(seen.kind === "range" && seen.count, live);
      const exists = compare(name(7), { target: 0, result: 1, version: 0 });
      const read = settle(long, () => long.store.txn(txn([exists], [])));
      assert.equal(read.kind === "txn" && read.succeeded, true);
    },
  );
  assert.deepEqual(result, whole);
  assert.deepEqual(long.rows.inOrder(), plain.rows.inOrder());
  assert.deepEqual(long.leases.keys, plain.leases.keys);
  assert.equal(long.store.revision, plain.store.revision);
  assert.equal(long.store.keyCount, plain.store.keyCount);
  const [expected, got] = events.map((read) =>
    read().flatMap((r) => r.events.map((e) => `${r.watchId} ${Buffer.from(e).toString("hex")}`)),
  );
  assert.deepEqual(got?.sort(), expected?.sort());
}

test("writeInTurns() does what txn() does, atomically", async () => {
  await fc.assert(
    fc.property(
      anyTxn,
      fc.integer({ min: 1, max: 30 }),
      fc.boolean(),
      anyBytes,
      (t, keys, skip, bytes) => compareWrites({ txn: t }, keys, skip, bytes),
    ),
    { numRuns: 200 },
  );
});

test("writeInTurns() does what deleteRange() and deleteKeys() do", () => {
  for (const keys of [1, 7, 100]) {
    compareWrites({ deleteRange: del("k", "l", true) }, keys, false);
    compareWrites({ deleteRange: del("k1", "k3") }, keys, true);
    compareWrites({ deleteRange: del("x", "z") }, keys, false);
    compareWrites({ keys: ["k01", "k03", "k07", "k33", "none"] }, keys, false);
  }
});

test("writeInTurns() hands leases on, and a watcher that comes meanwhile gets its events", () => {
  const f = filled();
  const stream = f.store.watches.openStream({
    maxRequestBytes: 1 << 20,
    budgetBytes: 1 << 20,
    onReadable: () => undefined,
  });
  let turns = 0;
  inTurns(f, f.store.writeInTurns({ deleteRange: del("k", "l") }, 6), () => {
    if (++turns === 5) stream.create(watch(name(0)));
  });
  assert.equal(f.leases.leaseOf(name(0)), noLease);
  while (f.store.watches.syncUnsynced(10).kind !== "idle");
  const events = stream.take(1 << 20).flatMap((r) => r.events);
  assert.equal(events.length, 1);
});

test("a watcher gets the events of a large revision as one, between those before and after it", () => {
  const f = newFixture();
  const count = 20_000;
  const keys = Array.from({ length: count }, (_, i) => `k${String(i).padStart(6, "0")}`);
  for (const k of keys) f.store.put(put(k));
  const stream = f.store.watches.openStream({
    maxRequestBytes: 1 << 20,
    budgetBytes: 1 << 20,
    onReadable: () => undefined,
  });
  const from = f.store.revision - 100;
  stream.create(watch("k", "l"));
  stream.create(watch("k", "l", { startRevision: from }));
  inTurns(f, f.store.writeInTurns({ deleteRange: del("k", "l") }, 1000));
  const deleted = f.store.revision;
  for (const k of keys.slice(0, 50)) f.store.put(put(k));
  const seen = new Map<number, number[]>();
  let step = f.store.watches.syncUnsynced(1000);
  for (
    ;
    step.kind !== "idle" || stream.queuedBytes > 0;
    step = f.store.watches.syncUnsynced(1000)
  ) {
    for (const { watchId, events } of stream.take(1)) {
      if (events.length > 0) seen.set(watchId, [...(seen.get(watchId) ?? []), events.length]);
    }
  }
  const sum = (all: readonly number[]): number => all.reduce((n, one) => n + one, 0);
  assert.deepEqual(seen.get(0)?.slice(0, 1), [count]);
  assert.equal(sum(seen.get(0) ?? []), count + 50);
  assert.ok(seen.get(1)?.includes(count), `${seen.get(1)}`);
  assert.equal(sum(seen.get(1) ?? []), deleted - from + count + 50);
});

test("long writes one after the other do not hold compaction up", () => {
  const f = filled();
  const stream = f.store.watches.openStream({
    maxRequestBytes: 1 << 20,
    budgetBytes: 1 << 20,
    onReadable: () => undefined,
  });
  stream.create(watch("k", "l"));
  stream.create(watch("x", "y"));
  const write = (key: string): void => {
    inTurns(f, f.store.writeInTurns({ txn: txn([], [op({ requestPut: put(key) })]) }, 1));
  };
  const first = f.store.revision;
  write("k");
  // Keep one watcher waiting for the latest write's events at all times.
  for (let i = 0; i < 10; i++) {
    write(i % 2 === 0 ? "x" : "k");
    for (let steps = 0; f.store.watches.unsyncedCount > 1; steps++) {
      assert.ok(steps < 100);
      f.store.watches.syncUnsynced(1);
    }
  }
  f.store.compact(f.store.revision);
  assert.ok((compactAll(f) ?? 0) > first + 5);
});

test("a compaction right after a write in turns does not end the watchers that wait for it", () => {
  const f = filled();
  const stream = f.store.watches.openStream({
    maxRequestBytes: 1 << 20,
    budgetBytes: 1 << 20,
    onReadable: () => undefined,
  });
  stream.create(watch("k", "l", { prevKv: true }));
  const count = f.store.keyCount;
  inTurns(f, f.store.writeInTurns({ deleteRange: del("k", "l") }, 6));
  for (let i = 0; i < 3; i++) settle(f, () => f.store.put(put("x", `${i}`)));
  f.store.compact(f.store.revision);
  compactAll(f);
  let step = f.store.watches.syncUnsynced(5);
  for (; step.kind !== "idle"; step = f.store.watches.syncUnsynced(5)) {
    if (step.kind === "missing") f.rows.fetch(step.rows);
  }
  const records = stream.take(1 << 20);
  assert.ok(!records.some((r) => r.canceled));
  const events = records.flatMap((r) => r.events).map((e) => mvccpb.decodeEvent(e));
  assert.equal(events.length, count);
  assert.ok(events.every((e) => (e.prevKv?.value.byteLength ?? 0) > 0));
  // The watchers no longer pin any revision.
  assert.equal(compactAll(f), f.store.compactRevision);
});

test("ifSmall() either answers as without a limit, or changes nothing", async () => {
  await fc.assert(
    fc.property(anyTxn, fc.constantFrom(1, 40, 400), (request, bytes) => {
      const plain = filled();
      const limited = filled(bytes);
      const found = limited.store.ifSmall(() => limited.store.txn(request));
      if (found !== undefined) assert.deepEqual(found, plain.store.txn(request));
      assert.deepEqual(limited.rows.inOrder(), plain.rows.inOrder());
      assert.deepEqual(limited.store.range(range("k", "l")), plain.store.range(range("k", "l")));
      assert.equal(limited.store.counts.txns, plain.store.counts.txns);
    }),
    { numRuns: 200 },
  );
});

/** 20 values of 1000 bytes, in a store whose turns take two of them. */
function withLargeValues(): Fixture {
  const f = newFixture(undefined, 2000);
  for (let i = 0; i < 20; i++) f.store.put(put(name(i), "x".repeat(1000)));
  return f;
}

function countTurns(f: Fixture, turns: InTurns<unknown>): number {
  let count = 1;
  inTurns(f, turns, () => count++);
  return count;
}

test("a few large values take many turns, in every kind of operation", () => {
  const everyValue = { rangeEnd: Buffer.from("l"), target: 3, result: 3, value: Buffer.from("y") };
  const rewrites = Array.from({ length: 20 }, (_, i) =>
    op({ requestPut: put(name(i), "", { ignoreValue: true }) }),
  );
  for (const request of [
    txn([], [op({ requestRange: range("k", "l") })]),
    txn([], [op({ requestRange: range("k", "l", { sortTarget: 4, sortOrder: 1, limit: 1 }) })]),
    txn([], [op({ requestDeleteRange: del("k", "l", true) })]),
    txn([compare("k", everyValue)], []),
    txn([], rewrites),
  ]) {
    const f = withLargeValues();
    assert.equal(
      f.store.ifSmall(() => f.store.txn(request)),
      undefined,
    );
    assert.ok(countTurns(f, f.store.writeInTurns({ txn: request }, 1000)) >= 10);
  }
});

test("large previous values reach a watcher over many turns, even if they are compacted", () => {
  const f = withLargeValues();
  const stream = f.store.watches.openStream({
    maxRequestBytes: 1 << 20,
    budgetBytes: 1 << 20,
    onReadable: () => undefined,
  });
  stream.create(watch("k", "l", { prevKv: true }));
  f.store.deleteRange(del("k", "l"));
  f.store.compact(f.store.revision);
  compactAll(f);
  let turns = 1;
  while (f.store.watches.syncUnsynced(1000).kind === "more") turns++;
  assert.ok(turns >= 10, `${turns} turns`);
  const events = stream.take(1 << 30).flatMap((record) => record.events);
  const sizes = events.map((event) => mvccpb.decodeEvent(event).prevKv?.value.length);
  assert.deepEqual(sizes, new Array(20).fill(1000));
});

test("a count at an old revision takes turns only where keys have changed since", () => {
  const f = newFixture();
  const long = (i: number): string => `k${String(i).padStart(5, "0")}`;
  for (let i = 0; i < 5000; i++) f.store.put(put(long((i * 7) % 5000), ""));
  const { revision } = f.store;
  const request = range(long(13), long(4990), { countOnly: true, revision });
  const before = f.store.range(request);
  assert.equal(f.store.visits({ range: request }), 1);
  f.store.deleteRange(del(long(1000), "l"));
  assert.ok(f.store.visits({ range: request }) > 100);
  assert.ok(countTurns(f, f.store.rangeInTurns(request, 2)) > 20);
  const found = inTurns(f, f.store.rangeInTurns(request, 2));
  assert.deepEqual(found, { ...before, revision: revision + 1 });
});

test("a watcher gets the long history of one key in order, among other keys' events", () => {
  const f = newFixture();
  const count = 30_000;
  for (let i = 0; i < count; i++) f.store.put(put(i % 10 === 0 ? name(i % 70) : name(35), ""));
  const stream = f.store.watches.openStream({
    maxRequestBytes: 1 << 20,
    budgetBytes: 1 << 30,
    onReadable: () => undefined,
  });
  stream.create(watch("k", "l", { startRevision: 2 }));
  while (f.store.watches.syncUnsynced(1000).kind === "more");
  const events = stream.take(1 << 30).flatMap((record) => record.events);
  assert.deepEqual(
    events.map((event) => mvccpb.decodeEvent(event).kv?.modRevision),
    Array.from({ length: count }, (_, i) => i + 2),
  );
});

test("attachInTurns() attaches keys as restore() does, a few per turn", () => {
  const from = filled();
  const f = newFixture(from.rows);
  f.leases.known.add(lease(1));
  const history = from.rows.history();
  const turns = [...f.store.attachInTurns(history, 1)].length;
  assert.ok(turns > 1);
  assert.equal(turns, from.leases.keys.size);
  assert.deepEqual(f.leases.keys, from.leases.keys);
});
