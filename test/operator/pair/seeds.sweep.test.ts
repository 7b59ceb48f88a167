// Plays fixed seeds of a pair. `npm run search -- pairs` plays fresh ones.

import assert from "node:assert/strict";
import { test } from "node:test";
import { playSeed } from "./sweep.ts";

/** Each has broken a rule before. */
const regressions = [223153195, 1784222673];
const seeds = [...Array.from({ length: 60 }, (_, i) => i + 1), ...regressions];

test("a pair starts a second writer only by consent, repeats no revision, and ends with its primary serving", async () => {
  const met = new Set<string>();
  for (const seed of seeds) for (const it of await playSeed(seed)) met.add(it);
  const wanted = [
    "Withdrawn",
    "Reopened",
    "HandedOver",
    "Stopping",
    "Restore",
    "reopen",
    "force",
    "promote",
    "follow",
    "Restore Switching",
    "Recovery Validating",
    "TurnLost",
    "BothServe",
    "TurnNotClaimed",
  ];
  assert.deepEqual(
    wanted.filter((it) => !met.has(it)),
    [],
  );
});
