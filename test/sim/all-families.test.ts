// Runs one seed that has the troubles of every family.

import assert from "node:assert/strict";
import { test } from "node:test";
import { familyNames } from "./l2/families.ts";
import { runMembers } from "./l2/run.ts";
import { failureReport } from "./report.ts";

test("a seed with all families does exactly the same when it runs twice", async () => {
  // "off" would take troubles away, and "old" the forming of the cluster.
  const seed = `${familyNames.filter((name) => name !== "off" && name !== "old").join("/")}/1`;
  const first = await runMembers(seed);
  assert.ok(first.ok, first.ok ? "" : failureReport(first));
  assert.deepEqual(await runMembers(seed), first);
});
