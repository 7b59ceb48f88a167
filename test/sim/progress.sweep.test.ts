// Heavy and drawn loads on slow disks and links. `npm run search -- progress` tries fresh seeds.

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkProgress, runLoad } from "./l2/progress.ts";

for (const [what, syncMs, writer] of [
  ["fill the window of bytes four times in a round trip", 2000, { perSecond: 40, bytes: 100_000 }],
  [
    "outrun that window, and fill several segments of the WAL,",
    1000,
    { perSecond: 16, bytes: 1_000_000 },
  ],
  ["count far more than they cost", 300, { perSecond: 100, bytes: 10, looksCostly: true }],
] as const) {
  test(`writes that ${what} do not fail`, async () => {
    const { errors } = await runLoad({ voters: 1, syncMs, writers: [{ slot: 1, ...writer }] });
    assert.equal(errors.length, 0, errors[0]);
  });
}

test("drawn loads have no failure that the fair share or stepping aside causes", async () => {
  let judged = 0;
  for (let seed = 0; seed < 6; seed++) if (await checkProgress(String(seed))) judged++;
  assert.ok(judged >= 4, `only ${judged} loads were light enough`);
});

test("a leader with a slow disk keeps leading if the links are too slow for a transfer", async () => {
  assert.ok(await checkProgress("1799177669835"));
});
