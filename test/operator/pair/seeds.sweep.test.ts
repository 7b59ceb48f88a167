// Plays fixed seeds of a pair. `npm run search -- pairs` plays fresh ones.

import assert from "node:assert/strict";
import { test } from "node:test";
import { playSeed } from "./sweep.ts";

const seeds = Array.from({ length: 40 }, (_, i) => i + 1);

test("a pair never has two writers, loses no archived write, and ends with its primary serving", () => {
  const met = new Set(seeds.flatMap(playSeed));
  const wanted = ["Withdrawn", "Reopened", "HandedOver", "Stopping", "Restore", "reopen", "force"];
  assert.deepEqual(
    wanted.filter((it) => !met.has(it)),
    [],
  );
});
