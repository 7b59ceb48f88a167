// Tests the decisions about client threads.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  defaultThreads,
  type Place,
  Placement,
  toShed,
} from "../../src/assembly/threads/placement.ts";

const GiB = 1024 ** 3;

/** Returns the number of the chosen thread, or 0 for the main thread. */
function connect(placement: Placement, nowMs = 0): number {
  const place = placement.choose(nowMs);
  place.state = "running";
  place.connections++;
  return placement.threads.indexOf(place) + 1;
}

function withClients(count: number): Placement {
  const placement = new Placement(3, 2);
  for (let i = 0; i < count; i++) connect(placement);
  return placement;
}

function overload(place: Place | undefined, calls: number, ticks = 3): void {
  for (let i = 0; i < ticks; i++) place?.measured(0.95, calls);
}

test("defaultThreads() leaves two cores and one GiB to the rest of the member", () => {
  const byCores = [1, 2, 3, 4, 5, 64].map((cores) => defaultThreads(cores, 64 * GiB));
  assert.deepEqual(byCores, [0, 0, 1, 2, 3, 3]);
  const byMemory = [0.5, 1.99, 2, 3, 4, 64].map((size) => defaultThreads(8, size * GiB));
  assert.deepEqual(byMemory, [0, 0, 1, 2, 3, 3]);
});

test("choose() keeps the first connections on the main thread, and then fills the threads evenly", () => {
  const placement = new Placement(3, 2);
  const chosen = Array.from({ length: 12 }, () => connect(placement));
  assert.deepEqual(chosen, [0, 0, 1, 1, 2, 2, 3, 3, 1, 2, 3, 1]);
  placement.main.connections--;
  assert.equal(connect(placement), 0);
});

test("choose() falls back to the main thread when no other can serve", () => {
  const placement = withClients(2);
  for (const place of placement.threads) place.state = "closed";
  assert.equal(connect(placement), 0);
});

test("relieve() moves clients from a thread that stays overloaded to the calmest one", () => {
  const placement = withClients(8);
  const [first, second, third] = placement.threads;
  second?.measured(0.7, 1);
  third?.measured(0.2, 1);
  overload(first, 1, 2);
  assert.equal(placement.relieve(0), undefined);
  overload(first, 1, 1);
  assert.equal(placement.relieve(0), first);
  assert.deepEqual([connect(placement, 1), connect(placement, 2)], [3, 3]);
  assert.equal(placement.relieve(9000), undefined);
  third?.measured(0.6, 1);
  assert.equal(placement.relieve(11_000), undefined, "no thread has room");
});

test("relieve() passes over a thread that is busy without calls", () => {
  const placement = withClients(8);
  const [first, second] = placement.threads;
  overload(first, 0);
  assert.equal(placement.relieve(0), undefined);
  overload(second, 1);
  assert.equal(placement.relieve(0), second);
});

test("relieve() moves a client of the main thread only if its calls are the load", () => {
  const placement = withClients(1);
  overload(placement.main, 5000);
  assert.equal(placement.relieve(0), undefined);
  overload(placement.main, 50_000);
  placement.threads[0]?.measured(0.3, 300_000);
  assert.equal(placement.relieve(0), undefined);
  placement.threads[0]?.measured(0, 0);
  assert.equal(placement.relieve(0), placement.main);
  assert.equal(connect(placement, 1), 1);
});

test("toShed() keeps the busiest connection", () => {
  assert.deepEqual(toShed([9]), []);
  assert.deepEqual(toShed([9, 8, 7, 6, 5, 4, 3, 2]), [8, 4]);
});
