import assert from "node:assert/strict";
import { test } from "node:test";
import { BufferPool } from "../../src/lib/bytes/buffer-pool.ts";

test("a buffer is lent again only after it was given back, and only to one taker", () => {
  const pool = new BufferPool(100);
  const first = pool.take(10);
  assert.equal(first.length, 10);
  assert.notEqual(pool.take(10).buffer, first.buffer);
  pool.give(first.subarray(3, 5));
  pool.give(first);
  assert.equal(pool.take(100).buffer, first.buffer);
  assert.notEqual(pool.take(100).buffer, first.buffer);
});

test("a pool keeps no memory that is not its own, or larger than its buffers", () => {
  const pool = new BufferPool(100);
  const others = [pool.take(101), new Uint8Array(100), new BufferPool(100).take(100)];
  for (const other of others) pool.give(other);
  const { buffer } = pool.take(100);
  assert.ok(others.every((other) => other.buffer !== buffer));
});
