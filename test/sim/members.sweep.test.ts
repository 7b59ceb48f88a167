// Runs the full-member simulation with many seeds: the regressions, and a joining member.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { mutatedServer } from "./l2/mutants.ts";
import { joinUnderLoad } from "./l2/newcomer.ts";
import { runMembers } from "./l2/run.ts";
import { failureReport } from "./report.ts";
import { memberRegressionSeeds } from "./suite.ts";

test("simulated full members keep every rule with all regression seeds", async () => {
  for (const seed of memberRegressionSeeds()) {
    const outcome = await runMembers(seed);
    assert.ok(outcome.ok, outcome.ok ? "" : failureReport(outcome));
  }
});

describe("a member that joins while clients write", () => {
  test("is in step after one snapshot", async () => {
    const o = await joinUnderLoad("0");
    assert.deepEqual([o.inStep, o.snapshots], [true, 1], JSON.stringify(o));
  });

  test("gets one snapshot after the other if the log after it is not kept", async () => {
    const { module, dispose } = await mutatedServer({
      name: "log-cut-under-a-snapshot",
      seed: "0",
      breaks: "the log is kept from a snapshot's index on until the member has it",
      file: "server/snapshots/snapshots.ts",
      find: "keptLog.floor(this.#releasedAt), ",
      put: "",
    });
    try {
      // Timing decides whether a cut falls into every transfer, so not each seed shows it.
      for (let seed = 0; seed < 40; seed++) {
        const o = await joinUnderLoad(String(seed), module);
        if (o.inStep || o.snapshots <= 2) continue;
        assert.deepEqual(await joinUnderLoad(String(seed)), { inStep: true, snapshots: 1 });
        return;
      }
      assert.fail("the member is starved in none of 40 seeds");
    } finally {
      dispose();
    }
  });
});
