import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { crc32c } from "@node-rs/crc32";
import { GatheredCrc } from "../../src/lib/bytes/gathered-crc.ts";

test("the sum is that of all pieces in a row, even if their memory is reused", () => {
  const full = Array.from({ length: 16 }, () => 2048);
  const sizes = [...full, 1, 0, 2049, 17, 40_000, 17, ...full, 0, 300];
  const all = randomBytes(sizes.reduce((a, b) => a + b));
  const sum = new GatheredCrc(crc32c);
  let at = 0;
  for (const size of sizes) {
    const piece = Buffer.from(all.subarray(at, at + size));
    sum.add(piece);
    piece.fill(0);
    at += size;
    if (size === 17) assert.equal(sum.digest(), crc32c(all.subarray(0, at)));
  }
  assert.equal(sum.digest(), crc32c(all));
});

test("small pieces share a call, and a large one is not copied", () => {
  const seen: Uint8Array[] = [];
  const sum = new GatheredCrc((bytes) => seen.push(bytes));
  for (let i = 0; i < 100; i++) sum.add(new Uint8Array(100));
  const large = new Uint8Array(10_000);
  sum.add(large);
  assert.equal(seen[0]?.length, 10_000);
  assert.equal(seen[1], large);
});
