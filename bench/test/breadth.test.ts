// The rows and the table of the benchmark of breadth, from made-up costs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { breadthTable } from "../breadth/report.ts";
import { type MeasuredRow, rows } from "../breadth/rows.ts";
import { linesOf } from "../markdown.ts";

test("each row has a name of its own, and a large input is larger than the small one", () => {
  assert.equal(new Set(rows.map(({ name }) => name)).size, rows.length);
  for (const { name, operation } of rows) assert.ok(operation.small < operation.large, name);
});

test("the table begins with a failure, and goes on by the worse ratio of time and CPU", () => {
  const rival = { timeMs: 10, cpuMs: 4 };
  const measured = (name: string, own: MeasuredRow["costs"][number]): MeasuredRow => ({
    row: { ...rows[0]!, name, size: 2000 },
    costs: [own, rival],
  });
  const all = [
    measured("ahead", { timeMs: 5, cpuMs: 1 }),
    measured("slow", { timeMs: 20, cpuMs: 4 }),
    measured("broken", "failed"),
    measured("costly", { timeMs: 5, cpuMs: 12 }),
  ];
  assert.deepEqual(linesOf(breadthTable(["Quoin", "etcd"], all)).slice(1), [
    ["broken", "2,000 keys", "failed / 10", "-", "failed / 4", "-"],
    ["costly", "2,000 keys", "5 / 10", "0.50x", "12 / 4", "3.00x"],
    ["slow", "2,000 keys", "20 / 10", "2.00x", "4 / 4", "1.00x"],
    ["ahead", "2,000 keys", "5 / 10", "0.50x", "1 / 4", "0.25x"],
  ]);
});
