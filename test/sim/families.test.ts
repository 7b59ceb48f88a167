// Runs the fixed seeds of each family, and checks that its troubles really happen.

import assert from "node:assert/strict";
import { test } from "node:test";
import { families, familyNames, seedsToSearch } from "./l2/families.ts";
import { runMembers } from "./l2/run.ts";
import { failureReport } from "./report.ts";

for (const name of familyNames) {
  const { adds, seeds, troubles } = families[name];
  test(`members keep every rule when ${adds}`, async (t) => {
    const absent = new Set<string>(troubles);
    /** Returns true if a trouble happened for the first time. */
    const run = async (seed: string): Promise<boolean> => {
      const o = await runMembers(seed);
      assert.ok(o.ok, o.ok ? "" : failureReport(o));
      return Object.keys(o.troubles).filter((trouble) => absent.delete(trouble)).length > 0;
    };
    for (const seed of seeds) await run(seed);
    for (const seed of seedsToSearch(families[name])) {
      if (absent.size === 0) break;
      if (await run(seed)) t.diagnostic(`add ${seed} to the family "${name}" to save a search`);
    }
    assert.deepEqual([...absent], [], `these troubles of the family "${name}" happen in no seed`);
  });
}
