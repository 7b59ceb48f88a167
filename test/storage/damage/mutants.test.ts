// Takes each check of a data directory away, and expects its test to fail.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "../../../rigs/checkout.ts";
import { damageMutants } from "./mutants.ts";

for (const { name, killedBy, testFile = "storage/damage/checks.test.ts" } of damageMutants) {
  test(`kill the mutant ${name}`, () => {
    const flags = [
      `--import=${import.meta.dirname}/mutate.ts`,
      "--test-reporter=tap",
      `--test-name-pattern=${killedBy}`,
    ];
    const { stdout } = spawnSync(process.execPath, [...flags, join(root, "test", testFile)], {
      encoding: "utf8",
      env: { ...process.env, NODE_TEST_CONTEXT: undefined, DAMAGE_MUTANT: name },
    });
    assert.match(stdout, new RegExp(`^not ok .*${killedBy}`, "m"));
  });
}
