import assert from "node:assert/strict";
import { test } from "node:test";
import { loadKoffi } from "../../src/assembly/koffi.ts";
import {
  ReuseSchedule,
  reuseLargeBlocks,
  setReuse,
} from "../../src/assembly/memory/large-blocks.ts";

const mib = 1 << 20;

test("ReuseSchedule reuses blocks from many large values on, until a period has few", () => {
  const changes: boolean[] = [];
  const schedule = new ReuseSchedule((isOn) => changes.push(isOn));
  const period = (values: number, bytes: number): boolean[] => {
    for (let i = 0; i < values; i++) schedule.stored(bytes);
    schedule.endPeriod();
    return changes.splice(0);
  };
  assert.deepEqual(period(10_000, 64 << 10), []);
  assert.deepEqual([period(40, mib), period(40, mib)], [[], []]);
  assert.deepEqual([period(100, mib), period(100, mib), period(1, mib)], [[true], [], [false]]);
});

test("reuseLargeBlocks leaves a small container and the user's own thresholds alone", () => {
  const env = { MALLOC_MMAP_THRESHOLD_: "131072", MALLOC_TRIM_THRESHOLD_: "131072" };
  assert.ok(reuseLargeBlocks(env, undefined) && reuseLargeBlocks(env, 1024 * mib));
  assert.equal(reuseLargeBlocks(env, 512 * mib), undefined);
  assert.equal(reuseLargeBlocks({ ...env, MALLOC_MMAP_THRESHOLD_: "65536" }, undefined), undefined);
  assert.equal(reuseLargeBlocks({}, undefined), undefined);
});

test("setReuse decides whether a large block needs new pages each time", () => {
  const libc = loadKoffi().load(null);
  const malloc = libc.func("uintptr_t malloc(size_t bytes)");
  const memset = libc.func("uintptr_t memset(uintptr_t at, int byte, size_t bytes)");
  const free = libc.func("void free(uintptr_t at)");
  const faultsWith = (isOn: boolean): number => {
    assert.ok(setReuse(isOn));
    const before = process.resourceUsage().minorPageFault;
    for (let i = 0; i < 50; i++) free(memset(malloc(12 * mib), 1, 12 * mib));
    return process.resourceUsage().minorPageFault - before;
  };
  const mapped = faultsWith(false);
  const reused = faultsWith(true);
  assert.ok(reused < mapped / 4, `${reused} and ${mapped} faults`);
});
