import assert from "node:assert/strict";
import { test } from "node:test";
import { ChurnMap } from "../../src/lib/collections/churn-map.ts";

test("ChurnMap keeps its entries and their order across its copies", () => {
  const map = new ChurnMap<number, { key: number }>();
  for (let key = 0; key < 10_000; key++) {
    map.set(key, { key });
    if (key > 3) map.delete(key - 3);
  }
  assert.deepEqual(
    [...map.values()].map(({ key }) => key),
    [0, 9997, 9998, 9999],
  );
  assert.deepEqual([map.size, map.get(0), map.has(1)], [4, { key: 0 }, false]);
});

test("ChurnMap.values leaves out what is deleted meanwhile, also after a copy", () => {
  const map = new ChurnMap<string, { name: string }>();
  for (const name of ["a", "b", "c"]) map.set(name, { name });
  const seen: string[] = [];
  for (const { name } of map.values()) {
    seen.push(name);
    for (let i = 0; i < 2000; i++) map.set("new", { name: "new" });
    map.delete("b");
  }
  assert.deepEqual(seen, ["a", "c"]);
});
