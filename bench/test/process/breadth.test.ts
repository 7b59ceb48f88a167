// Each operation of the benchmark of breadth, with its small input. The operations check their own results.
// The figures depend on the machine, and are not judged.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { etcd, type Program, toolFolder } from "../../../rigs/members/member.ts";
import { launchers } from "../../../rigs/programs.ts";
import { measureRows, rows } from "../../breadth/rows.ts";

const rival = etcd();
const skip = rival === undefined && "needs Go";

test("each operation gets the right result from Quoin and from etcd", { skip }, async () => {
  const quoin: Program = { name: "quoin", command: [join(launchers, "quoin"), "server"] };
  const tool = join(toolFolder("bench")!, "bench");
  const small = rows.filter(({ size, operation }) => size === operation.small);
  const settings = { tool, seconds: 0.001, commandServer: rival! };
  const measured = await Array.fromAsync(measureRows(small, [quoin, rival!], settings));
  const passed = measured.filter(({ costs }) => !costs.includes("failed"));
  assert.deepEqual(
    passed.map(({ row }) => row.name),
    small.map(({ name }) => name),
  );
});
