// Runs the Raft-only simulation: regression seeds and determinism.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { runSeed } from "./l1/run.ts";
import { failureReport } from "./report.ts";
import { regressionSeeds } from "./suite.ts";

describe("simulated raft clusters", () => {
  test("keep every rule with all regression seeds", () => {
    for (const seed of regressionSeeds()) {
      const o = runSeed(seed);
      assert.ok(o.ok, o.ok ? "" : failureReport(o));
    }
  });

  test("do exactly the same when a seed runs twice", () => {
    for (let i = 0; i < 10; i++) {
      const first = runSeed(`twice/${i}`);
      const second = runSeed(`twice/${i}`);
      assert.equal(second.traceHash, first.traceHash, `seed twice/${i} is not deterministic`);
      assert.equal(second.events, first.events);
    }
  });
});
