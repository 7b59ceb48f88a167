// Runs the backup simulator with seeds that have never run.

import assert from "node:assert/strict";
import { test } from "node:test";
import { BackupSimulator, backupFailureReport } from "./search.ts";

const seconds = Number(process.env["SIM_SECONDS"] ?? 60);

for (const [what, prefix] of [
  ["backups", ""],
  ["handovers", "switchovers/"],
]) {
  test(`${what} keep every rule with fresh seeds for ${seconds} s`, async (t) => {
    await using simulator = new BackupSimulator();
    const first = Number(process.env["SIM_SEED"] ?? Date.now());
    let seeds = 0;
    for await (const o of simulator.search(first, seconds * 1000, prefix)) {
      assert.ok(o.failure === undefined, backupFailureReport(o));
      seeds++;
    }
    t.diagnostic(`${seeds} seeds from ${first}`);
  });
}
