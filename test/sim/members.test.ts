// Runs the full-member simulation: a few seeds, determinism and the checkers.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { runMembers } from "./l2/run.ts";
import { V2Scene } from "./l2/v2-scene.ts";
import { failureReport } from "./report.ts";

describe("simulated full members", () => {
  test("keep every rule, and do exactly the same when a seed runs twice", async () => {
    for (let i = 0; i < 2; i++) {
      const first = await runMembers(`twice/${i}`);
      assert.ok(first.ok, first.ok ? "" : failureReport(first));
      const second = await runMembers(`twice/${i}`);
      assert.equal(second.traceHash, first.traceHash, `seed twice/${i} is not deterministic`);
      assert.equal(second.events, first.events);
    }
  });
});

describe("the checkers of full members", () => {
  test("report a wrong result of a process that has survived a disk fault", async () => {
    const scene = await new V2Scene(1).ready();
    scene.hostOf(scene.leader).disk.faults.happened++;
    scene.w.witness.model.revision++;
    await assert.rejects(scene.putRow("k", "v"), /put at revision \d+, expected/);
  });
});
