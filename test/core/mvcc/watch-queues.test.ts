// The memory that all watch streams share, and how long a compaction waits for their watchers.

import assert from "node:assert/strict";
import { test } from "node:test";
import { compactAll, newFixture, put, settle, watch } from "./fixture.ts";

const budgetBytes = 100_000;

/** One stream whose client has not taken `writes` events of about 120 bytes. */
function behind(writes: number, queueBytes: number, windowBytes = 1 << 20) {
  const fixture = newFixture(undefined, undefined, undefined, queueBytes);
  const { store } = fixture;
  const client = { isUnread: false, nowMs: 0 };
  const stream = store.watches.openStream({
    maxRequestBytes: 1e6,
    budgetBytes,
    onReadable: () => undefined,
    isUnread: () => client.isUnread,
    nowMs: () => client.nowMs,
  });
  stream.windowBytes = windowBytes;
  stream.create(watch("k"));
  stream.take(1);
  stream.hold();
  for (let i = 0; i < writes; i++) settle(fixture, () => store.put(put("k", "v".repeat(100))));
  const sync = (): void => {
    while (store.watches.syncUnsynced(1000).kind !== "idle");
  };
  /** Whether the compaction to the head can finish now. */
  const compacts = (): boolean => {
    sync();
    return compactAll(fixture) === store.revision;
  };
  return { store, stream, client, sync, compacts };
}

test("a queue that keeps too much alive is emptied, and its watcher catches up when it is read", () => {
  const { store, stream, sync, compacts } = behind(200, 10_000);
  sync();
  assert.deepEqual([stream.queuedBytes, stream.awaitsTake], [0, true]);
  store.compact(store.revision);
  assert(!compacts());
  let events = 0;
  while (stream.awaitsTake) {
    for (const record of stream.take(1e6)) events += record.events.length;
    sync();
  }
  assert.deepEqual([events, store.watches.unsyncedCount, compacts()], [200, 0, true]);
});

for (const [what, change] of [
  ["has stopped reading", { isUnread: true }],
  ["is still behind after a minute", { nowMs: 60_000 }],
] as const) {
  test(`a compaction no longer waits for a client that ${what}`, () => {
    const { store, client, compacts } = behind(200, 10_000);
    store.compact(store.revision);
    assert(!compacts());
    Object.assign(client, change);
    assert(compacts());
  });
}

test("a compaction does not wait for a watcher that is further behind than its budget", () => {
  const { store, stream, sync, compacts } = behind(2000, 1e9, 1000);
  stream.take(1e6);
  sync();
  assert(stream.queuedBytes < budgetBytes / 10, "its window limits the catch-up");
  store.compact(store.revision);
  assert(compacts());
});
