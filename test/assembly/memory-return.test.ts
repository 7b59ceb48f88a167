import assert from "node:assert/strict";
import { test } from "node:test";
import { loadKoffi } from "../../src/assembly/koffi.ts";
import { loadTrim, ReturnSchedule } from "../../src/assembly/memory-return.ts";

const mib = 1 << 20;

test("ReturnSchedule is due in five quiet periods after a growth, and never while busy", () => {
  const schedule = new ReturnSchedule(80 * mib);
  const dueIn = (periods: number, residentMib: number, busyShare: number): number =>
    Array.from({ length: periods }).filter(() => schedule.isDue(residentMib * mib, busyShare))
      .length;
  assert.equal(dueIn(20, 120, 0), 0);
  assert.equal(dueIn(20, 500, 0.9), 0);
  assert.equal(dueIn(20, 200, 0), 5);
  assert.equal(dueIn(20, 250, 0), 0);
  assert.equal(dueIn(20, 300, 0), 5);
});

test("loadTrim() returns free memory that lies between blocks in use", () => {
  const libc = loadKoffi().load(null);
  const malloc = libc.func("uintptr_t malloc(size_t bytes)");
  const memset = libc.func("uintptr_t memset(uintptr_t at, int byte, size_t bytes)");
  const free = libc.func("void free(uintptr_t at)");
  const bytes = 64 << 10;
  const blocks = Array.from({ length: 2048 }, () => memset(malloc(bytes), 1, bytes));
  for (const [i, block] of blocks.entries()) if (i % 16 !== 15) free(block);
  const trim = loadTrim();
  const before = process.memoryUsage.rss();
  trim();
  const returned = before - process.memoryUsage.rss();
  assert.ok(returned > 64 * mib, `${returned} bytes`);
});
