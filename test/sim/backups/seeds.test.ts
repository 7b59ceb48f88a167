// Runs the backup simulator with fixed seeds.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { BackupSimulator, backupFailureReport } from "./search.ts";
import { drawSwarm, troubles } from "./swarm.ts";

/** Short stories. */
const seeds = ["8", "10", "87", "173", "keys/76"];

const simulator = new BackupSimulator();
after(() => simulator[Symbol.asyncDispose]());

test("the fixed seeds have every kind of trouble", () => {
  const drawn = seeds.flatMap((seed) => [...drawSwarm(seed, []).troubles]);
  assert.deepEqual(new Set(drawn), new Set(troubles));
});

const handoverSeeds = ["1", "1798626553700", "1798719441897"].map((it) => `switchovers/${it}`);

const pairSeeds = ["pairs/1", "pairs/12"];

const setUpSeeds = ["defaults", "plain", "defaults/plain", "upgrades/plain"].map(
  (it) => `${it}/restores/rollbacks/wipes/twins/2`,
);

const onceFailed = [
  "1798791193706",
  "1798791710714",
  "plain/rollbacks/restores/wipes/5",
  "defaults/twins/restores/6",
  "plain/restores/rollbacks/wipes/twins/defaults/1798783312371",
];

for (const seed of [...seeds, ...handoverSeeds, ...pairSeeds, ...setUpSeeds, ...onceFailed]) {
  test(`backups keep every rule with seed ${seed}`, async () => {
    const o = await simulator.run(seed);
    assert.ok(o.failure === undefined, backupFailureReport(o));
  });
}

test("a seed gives the same run twice", async () => {
  const [seed = ""] = seeds;
  const [first, second] = [await simulator.run(seed), await simulator.run(seed)];
  assert.deepEqual(second, first);
});
