// Puts known bugs into the backup programs, and expects the simulator to find each.

import assert from "node:assert/strict";
import { test } from "node:test";
import { backupMutants } from "./mutants.ts";
import { huntBackupMutant } from "./search.ts";

for (const mutant of backupMutants) {
  test(`the checks kill the mutant ${mutant.name}`, async () => {
    const o = await huntBackupMutant(mutant);
    assert.ok(o !== undefined, `nothing noticed a breach of the rule: ${mutant.breaks}`);
  });
}
