import assert from "node:assert/strict";
import { test } from "node:test";
import { getHeapStatistics } from "node:v8";
import { type BlockId, BlockPool } from "../../../src/core/mvcc/key-index/block-pool.ts";
import { SimRandom } from "../../sim/random.ts";

test("BlockPool keeps the content of blocks in use, and never grows beyond their peak", () => {
  const random = new SimRandom("block-pool");
  const pool = new BlockPool(8, 2);
  const taken: BlockId[] = [];
  let peak = 0;
  for (let i = 0; i < 20_000; i++) {
    const grows = Math.floor(i / 500) % 2 === 0;
    if (taken.length === 0 || random.chance(grows ? 70 : 25)) {
      const id = pool.take();
      assert.ok(id !== 0 && !taken.includes(id));
      pool.view(id).setFloat64(pool.offset(id), id);
      peak = Math.max(peak, taken.push(id));
      assert.ok(id <= peak);
    } else {
      const [id] = taken.splice(random.below(taken.length), 1) as [BlockId];
      assert.equal(pool.view(id).getFloat64(pool.offset(id)), id);
      pool.release(id);
    }
    assert.equal(pool.size, taken.length);
  }
});

test("BlockPool keeps only its first chunk and a spare when all blocks are released", () => {
  const pool = new BlockPool(8, 2);
  for (const id of Array.from({ length: 100 }, () => pool.take())) pool.release(id);
  assert.equal(pool.heldBytes, 2 * 4 * 8);
});

test("V8 does not count a pool towards its memory limit", () => {
  const before = getHeapStatistics().external_memory;
  const pool = new BlockPool(1024, 9);
  while (pool.heldBytes < 32 << 20) pool.take();
  assert.ok(getHeapStatistics().external_memory - before < 1 << 20);
});
