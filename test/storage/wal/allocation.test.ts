// When the WAL allocates its segments ahead. test/process/disk/full-disk.test.ts shows the effect.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { ClusterId, Index, MemberId, Term } from "../../../src/core/types.ts";
import type { Disk, File } from "../../../src/ports/index.ts";
import { Wal } from "../../../src/storage/wal/index.ts";
import { MemoryDisk } from "../memory-disk.ts";

const segmentBytes = 8000;
const segmentAndStep = 9000;
const roomBytes = 50_000;
const quiet = { debug() {}, info() {}, warn() {}, error() {}, child: () => quiet };

/** A log on a disk where a user may allocate `quotaBytes`. */
async function logWithQuota(quotaBytes = Number.POSITIVE_INFINITY) {
  const memory = new MemoryDisk();
  const allocated = new Map<File, number>();
  const allocatedBytes = (): number => [...allocated.values()].reduce((sum, it) => sum + it, 0);
  const seen = { attempts: 0, afterClose: 0 };
  const open: Disk["open"] = async (path, options) => {
    const file = await memory.open(path, options);
    let isClosed = false;
    return {
      ...file,
      async allocate(bytes) {
        seen.attempts++;
        await nextTurn();
        if (isClosed) seen.afterClose++;
        allocated.delete(file);
        allocated.set(file, Math.min(bytes, quotaBytes - allocatedBytes()));
        return allocated.get(file) === bytes;
      },
      truncate: (size) => file.truncate(size).then(() => void allocated.delete(file)),
      close: async () => {
        isClosed = true;
      },
    };
  };
  const disk = { ...memory.process(), open };
  const options = { disk, faults: { hit: () => undefined }, logger: quiet, nowMs: () => 0 };
  const ids = { nodeId: 1n as MemberId, clusterId: 1n as ClusterId };
  const wal = await Wal.create({ ...options, segmentBytes }, "/wal", ids);
  let last = 0;
  const fillSegment = (): Promise<void> => {
    const data = Buffer.alloc(segmentBytes, 1);
    return wal.save(undefined, [{ type: 0, term: 1 as Term, index: ++last as Index, data }]);
  };
  return { wal, memory, seen, allocatedBytes, fillSegment };
}

test("the WAL owns two segments after each cut, and closes no file under an allocation", async () => {
  const { wal, seen, allocatedBytes, fillSegment } = await logWithQuota();
  void wal.allocateAhead(() => roomBytes);
  for (let i = 0; i < 3; i++) await fillSegment();
  await wal.close();
  assert.equal(wal.segmentCount, 4);
  assert.equal(allocatedBytes(), 2 * segmentAndStep);
  assert.equal(seen.afterClose, 0);
});

test("the WAL allocates nothing on a tight disk, and tries again at the next cut", async () => {
  const { wal, memory, allocatedBytes, fillSegment } = await logWithQuota();
  memory.free = roomBytes - 1;
  await wal.allocateAhead(() => roomBytes);
  assert.equal(allocatedBytes(), 0);
  memory.free = roomBytes;
  await fillSegment();
  await wal.close();
  assert.equal(allocatedBytes(), 2 * segmentAndStep);
});

for (const quotaBytes of [0, 5000, 12_000]) {
  test(`the WAL leaves room in a quota of ${quotaBytes} bytes, and does not try again`, async () => {
    const { wal, seen, allocatedBytes, fillSegment } = await logWithQuota(quotaBytes);
    await wal.allocateAhead(() => roomBytes);
    assert.equal(allocatedBytes(), Math.max(0, quotaBytes - segmentAndStep));
    const { attempts } = seen;
    await fillSegment();
    await wal.close();
    assert.equal(wal.segmentCount, 2);
    assert.equal(seen.attempts, attempts);
  });
}
