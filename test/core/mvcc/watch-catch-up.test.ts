/** What watchers that are behind cost, in counted work and in memory that is still reachable. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { WatchStream } from "../../../src/core/mvcc/index.ts";
import { RevisionTable } from "../../../src/core/mvcc/key-index/revision-table.ts";
import { Scan } from "../../../src/core/mvcc/watch/scan.ts";
import { mvccpb } from "../../../src/proto/index.ts";
import { compactAll, del, type Fixture, newFixture, op, put, text, txn, watch } from "./fixture.ts";

const all = Number.POSITIVE_INFINITY;
const budget = 1000;

const open = ({ store }: Fixture, budgetBytes = 4 << 20): WatchStream =>
  store.watches.openStream({ maxRequestBytes: 1 << 20, budgetBytes, onReadable: () => undefined });

/** Runs slices until all streams are full or synced, and returns their number. */
function sync({ store, rows }: Fixture): number {
  for (let slices = 1; ; slices++) {
    const result = store.watches.syncUnsynced(budget);
    if (result.kind === "idle") return slices;
    if (result.kind === "missing") rows.fetch(result.rows);
  }
}

const eventsOf = (stream: WatchStream): mvccpb.Event[] =>
  stream.take(all).flatMap(({ events }) => events.map((event) => mvccpb.decodeEvent(event)));

const lines = (stream: WatchStream): string[] =>
  eventsOf(stream).map(({ type, kv }) => `${type === 1 ? "delete" : "put"} ${text(kv!.key)}`);

/** A stream that is full and has a watcher that is behind. The hub keeps its caches meanwhile. */
function stall(fixture: Fixture): WatchStream {
  const stream = open(fixture, 1);
  stream.create(watch("stalled", "", { startRevision: 1 }));
  return stream;
}

async function countReachable(refs: readonly WeakRef<object>[]): Promise<number> {
  // A WeakRef keeps its target until the end of the turn.
  await setImmediate();
  setFlagsFromString("--expose-gc");
  (runInNewContext("gc") as () => void)();
  return refs.filter((ref) => ref.deref() !== undefined).length;
}

/** Revision 2 puts "z" and deletes it again, so a compaction at 2 removes the put's row. */
function putAndDelete(): Fixture {
  const fixture = newFixture();
  const puts = ["a", "z"].map((key) => op({ requestPut: put(key) }));
  fixture.store.txn(txn([], [...puts, op({ requestDeleteRange: del("z", "\0") })]));
  return fixture;
}

const fromRevision2 = watch("a", "\0", { startRevision: 2 });

test("events that were found before a compaction leave out the rows that it removed", () => {
  const fixture = putAndDelete();
  stall(fixture);
  const before = open(fixture);
  const after = open(fixture);
  before.create(fromRevision2);
  sync(fixture);
  assert.deepEqual(lines(before), ["put a", "put z", "delete z"]);
  fixture.store.compact(2);
  compactAll(fixture);
  after.create(fromRevision2);
  sync(fixture);
  assert.deepEqual(lines(after), ["put a", "delete z"]);
});

test("a watcher asks for no compacted row, wherever in its catch-up the compaction falls", () => {
  for (let slices = 0; slices < 4; slices++) {
    const fixture = putAndDelete();
    fixture.rows.hideAll();
    const stream = open(fixture);
    stream.create(fromRevision2);
    for (let i = 0; i < slices; i++) fixture.store.watches.syncUnsynced(1);
    fixture.store.compact(2);
    compactAll(fixture);
    sync(fixture);
    assert.deepEqual(lines(stream), ["put a", "delete z"]);
  }
});

test("a stream keeps no events that were taken, whether or not its queue runs empty", async () => {
  const fixture = newFixture();
  const stream = open(fixture);
  stream.create(watch("a"));
  stream.take(all);
  const write = (): unknown => fixture.store.put(put("a", "v".repeat(200_000)));
  const take = (bytes: number): WeakRef<object>[] =>
    stream.take(bytes).map(({ events }) => new WeakRef(events));
  const taken: WeakRef<object>[] = [];
  write();
  for (let i = 0; i < 20; i++) {
    write();
    taken.push(...take(1));
  }
  assert.ok(stream.queuedBytes > 0);
  assert.deepEqual([taken.length, await countReachable(taken)], [20, 0]);
  assert.equal(await countReachable(take(all)), 0);
  assert.equal(stream.watcherCount, 1);
});

test("progress notifications stop at the budget of a stream that is not read", () => {
  const stream = open(newFixture(), 1000);
  stream.create(watch("a", "", { progressNotify: true }));
  for (let i = 0; i < 1000; i++) stream.progressTick();
  assert.ok(stream.queuedBytes < 1100, `${stream.queuedBytes} bytes`);
  stream.take(all);
  stream.progressTick();
  assert.equal(stream.take(all).length, 1);
});

const scattered = (i: number): string => `k${(Math.imul(i, 2654435761) >>> 0).toString(16)}`;

const histories = [
  { name: "keys in random order", keyOf: scattered, perRevision: 100 },
  { name: "revisions of 10,000 keys", keyOf: scattered, perRevision: 10_000 },
  { name: "a few keys with long chains", keyOf: (i: number) => scattered(i % 5), perRevision: 5 },
];

for (const { name, keyOf, perRevision } of histories) {
  test(`a slow reader catches up with bounded work for each event: ${name}`, () => {
    const count = 200_000;
    const fixture = newFixture();
    for (let i = 0; i < count; i += perRevision) {
      const puts = Array.from({ length: perRevision }, (_, j) => put(keyOf(i + j)));
      const ops = puts.map((requestPut) => op({ requestPut }));
      fixture.store.txn(txn([], ops));
    }
    const stream = open(fixture, 50_000);
    stream.create(watch("k", "l", { startRevision: 1 }));
    let slices = 0;
    let got = 0;
    while (fixture.store.watches.unsyncedCount > 0) {
      slices += sync(fixture);
      for (const { kv } of eventsOf(stream)) {
        assert.equal(text(kv!.key), keyOf(got));
        assert.equal(kv!.modRevision, 2 + Math.floor(got++ / perRevision));
      }
    }
    assert.equal(got, count);
    const perEvent = (slices * budget) / count;
    assert.ok(perEvent < 16, `${perEvent} records for each event`);
  });
}

test("scans grow with the index only as far as their memory allows", (t) => {
  const count = 100_000;
  const advance = t.mock.method(Scan.prototype, "advance").mock;
  const largestScan = (scanBytes: number): number => {
    const fixture = newFixture(undefined, all, scanBytes);
    for (let i = 0; i < count; i++) fixture.store.put(put(scattered(i)));
    const stream = open(fixture, all);
    stream.create(watch("k", "l", { startRevision: 1 }));
    advance.resetCalls();
    sync(fixture);
    assert.equal(stream.take(all).flatMap(({ events }) => events).length, count);
    return Math.max(...advance.calls.map((call) => (call.this as Scan).capacity));
  };
  assert.equal(largestScan(all), 65_536);
  t.mock.getter(RevisionTable.prototype, "size", () => 6 * 70_000);
  assert.equal(Math.round(largestScan(all)), 70_000);
  // One scan gets half of the memory, at 90 bytes for an event.
  assert.equal(Math.round(largestScan(2 * 90 * 20_000)), 20_000);
});

test("old events share buffers, and watchers that catch up together share the events", () => {
  const fixture = newFixture();
  for (let i = 0; i < 1000; i++) fixture.store.put(put(scattered(i)));
  const streams = [open(fixture), open(fixture)];
  for (const stream of streams) stream.create(watch("k", "l", { startRevision: 1 }));
  sync(fixture);
  const [first = [], second = []] = streams.map((it) => it.take(all).flatMap((r) => r.events));
  assert.equal(new Set([...first, ...second]).size, 1000);
  assert.ok(new Set(first.map(({ buffer }) => buffer)).size < 50);
});

test("nothing keeps the events that the only watcher behind has taken", async () => {
  const fixture = newFixture();
  for (let i = 0; i < 1000; i++) fixture.store.put(put(scattered(i)));
  const stream = open(fixture, 5000);
  stream.create(watch("k", "l", { startRevision: 1 }));
  sync(fixture);
  const taken = stream.take(all).flatMap(({ events }) => events.map((it) => new WeakRef(it)));
  assert.ok(taken.length > 0);
  assert.deepEqual([await countReachable(taken), fixture.store.watches.unsyncedCount], [0, 1]);
});

test("stalled streams cost nothing while others catch up, and go on when they are read", (t) => {
  const fixture = newFixture();
  fixture.store.put(put("stalled"));
  const stalled = Array.from({ length: 200 }, () => stall(fixture));
  sync(fixture);
  const looks = stalled.map((stream) => t.mock.getter(stream, "full").mock);
  const reader = open(fixture);
  for (let i = 0; i < 50; i++) reader.create(watch("stalled", "", { startRevision: 1 }));
  sync(fixture);
  assert.equal(lines(reader).length, 50);
  assert.equal(Math.max(...looks.map((look) => look.callCount())), 0);
  for (const stream of stalled) stream.take(all);
  sync(fixture);
  for (const stream of stalled) assert.deepEqual(lines(stream), ["put stalled"]);
});
