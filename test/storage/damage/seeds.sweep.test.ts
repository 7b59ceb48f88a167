// Fixed seeds of the sweep. They run in a process of their own, which can end a start that hangs.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

/** The first seed and the number of cases. */
const runs = [
  [0, 30],
  [400, 35],
  [2030, 15],
] as const;

for (const [seed, cases] of runs) {
  test(`a member serves what it has acknowledged, or refuses: ${cases} seeds from ${seed}`, () => {
    const args = [`${import.meta.dirname}/cli.ts`, `--seed=${seed}`, `--cases=${cases}`];
    const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
    assert.equal(status, 0, stdout + stderr);
  });
}
