import assert from "node:assert/strict";
import { test } from "node:test";
import { loadKoffi } from "../../src/assembly/koffi.ts";
import { loadTrim, ReturnSchedule } from "../../src/assembly/memory/memory-return.ts";

const mib = 1 << 20;

test("ReturnSchedule takes its steps once after a growth or work, and never while busy", () => {
  const schedule = new ReturnSchedule(80 * mib);
  const dueIn = (periods: number, residentMib: number, busyShare: number): string[] =>
    Array.from({ length: periods }).flatMap(
      () => schedule.dueStep(residentMib * mib, busyShare) ?? [],
    );
  const all = ["collectYoung", "collectAll", "trim"];
  assert.deepEqual(dueIn(20, 120, 0), []);
  assert.deepEqual(dueIn(20, 500, 0.9), []);
  assert.deepEqual(dueIn(1, 500, 0), ["collectYoung"]);
  assert.deepEqual(dueIn(1, 500, 0.9), []);
  assert.deepEqual(dueIn(20, 200, 0), all);
  assert.deepEqual(dueIn(20, 250, 0), []);
  assert.deepEqual(dueIn(20, 300, 0), all);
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
