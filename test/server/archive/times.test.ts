import assert from "node:assert/strict";
import { test } from "node:test";
import { Times } from "../../../src/server/archive/times.ts";

test("Times gives an entry the bound from before its commit, however late it is applied", () => {
  const times = new Times(5, 1, 1000);
  times.notBefore(5, 2000);
  times.notBefore(7, 3000);
  times.applied(7, 3, 8000);
  times.applied(9, 5, 9000);
  assert.deepEqual(times.between(4, 9), [
    { index: 5, earliestMs: 0, latestMs: 1000, revision: 1 },
    { index: 7, earliestMs: 2000, latestMs: 8000, revision: 3 },
    { index: 9, earliestMs: 3000, latestMs: 9000, revision: 5 },
  ]);
  assert.equal(times.between(5, 8).at(-1)?.index, 7);
  assert.deepEqual(times.between(7, 8), [
    { index: 8, earliestMs: 3000, latestMs: 9000, revision: 0 },
  ]);
});

test("Times stays small for hours, and its ranges grow only with their age", () => {
  const [count, stepMs] = [1_000_000, 10];
  const times = new Times(0, 1, 0);
  for (let index = 1; index <= count; index++) {
    times.notBefore(index - 1, index * stepMs);
    times.applied(index, index + 1, index * stepMs);
  }
  assert.ok(times.size <= 16_384);
  let first = 1;
  for (const { index, earliestMs, latestMs, revision } of times.between(0, count)) {
    assert.deepEqual([earliestMs, latestMs, revision], [first * stepMs, index * stepMs, index + 1]);
    assert.ok(latestMs - earliestMs <= (count * stepMs - latestMs) / 250, `at ${index}`);
    first = index + 1;
  }
  assert.equal(first, count + 1);
});
