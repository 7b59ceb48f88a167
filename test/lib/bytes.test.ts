import assert from "node:assert/strict";
import { test } from "node:test";
import { allocateRoomy, widened } from "../../src/lib/bytes/bytes.ts";

test("a roomy buffer is widened in place, once", () => {
  const content = allocateRoomy(1000).fill(7);
  const wide = widened(content, 5, 64);
  assert.equal(wide?.byteLength, 1069);
  assert.equal(wide.buffer, content.buffer);
  wide.fill(1, 0, 5).fill(1, 1005);
  assert.ok(content.every((b) => b === 7));
  assert.deepEqual(wide.subarray(5, 1005), content);
  assert.equal(widened(content, 5, 64), undefined);
});

test("nothing is widened into memory that may belong to others", () => {
  assert.equal(widened(allocateRoomy(1000), 65, 0), undefined);
  assert.equal(widened(allocateRoomy(1000), 0, 65), undefined);
  assert.equal(widened(allocateRoomy(1000).subarray(0, 999), 1, 1), undefined);
  const other = Buffer.allocUnsafeSlow(1128).subarray(64, 1064);
  assert.equal(widened(other, 1, 1), undefined);
});
