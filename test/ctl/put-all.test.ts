import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { putAll } from "../../src/ctl/commands/keys/put-all.ts";
import { mvccpb } from "../../src/proto/index.ts";

const keysWith = (count: number, valueBytes: number): mvccpb.KeyValue[] =>
  Array.from({ length: count }, (_, i) =>
    mvccpb.newKeyValue({ key: Buffer.from([i]), value: Buffer.alloc(valueBytes) }),
  );

test("putAll() writes each key once, small ones together and large ones alone", async () => {
  for (const [valueBytes, wanted] of [
    [10, 32],
    [20_000, 3],
    [100_000, 1],
  ] as const) {
    const kvs = keysWith(70, valueBytes);
    const written: mvccpb.KeyValue[] = [];
    let begun = 0;
    let mostAtOnce = 0;
    await putAll(kvs, async (kv) => {
      mostAtOnce = Math.max(mostAtOnce, ++begun - written.length);
      await nextTurn();
      written.push(kv);
    });
    assert.deepEqual([written, mostAtOnce], [kvs, wanted]);
  }
});

test("putAll() has written the keys before the first that is refused, and then stops", async () => {
  const written: number[] = [];
  const putting = putAll(keysWith(70, 10), async ({ key }) => {
    if (key[0] === 3 || key[0] === 5) throw new Error(`refused ${key[0]}`);
    await nextTurn();
    written.push(key[0]!);
  });
  await assert.rejects(putting, /refused 3/);
  assert.deepEqual(written.slice(0, 3), [0, 1, 2]);
  assert.equal(written.at(-1), 31);
});
