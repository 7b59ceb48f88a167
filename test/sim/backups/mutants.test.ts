// Puts known bugs into the backup programs, and expects the simulator to find each.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { backupMutants } from "./mutants.ts";
import { BackupSimulator, huntBackupMutant } from "./search.ts";

const sound = new BackupSimulator();
after(() => sound[Symbol.asyncDispose]());

for (const mutant of backupMutants) {
  test(`the checks kill the mutant ${mutant.name}`, async (t) => {
    const o = await huntBackupMutant(mutant, sound);
    assert.ok(o !== undefined, `nothing noticed a breach of the rule: ${mutant.breaks}`);
    if (o.seed !== mutant.seed) t.diagnostic(`its own seed missed: put ${o.seed} into mutants.ts`);
  });
}
