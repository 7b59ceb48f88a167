// Runs the backup simulator with the seeds of switchovers, of other set-ups and of past failures.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { BackupSimulator, backupFailureReport } from "./search.ts";

const simulator = new BackupSimulator();
after(() => simulator[Symbol.asyncDispose]());

const handoverSeeds = ["1", "1798626553700", "1798719441897"].map((it) => `switchovers/${it}`);

const pairSeeds = ["pairs/1", "pairs/12"];

const setUpSeeds = ["defaults", "plain", "defaults/plain", "upgrades/plain"].map(
  (it) => `${it}/restores/rollbacks/wipes/twins/2`,
);

const weekSeeds = ["4", "11", "defaults/12", "defaults/16", "plain/39"].map((it) => `weeks/${it}`);

const onceFailed = [
  "rollbacks/7700181",
  "rollbacks/7700173",
  "twins/rollbacks/defaults/1799041266141",
  "twins/rollbacks/1799041935476",
  "defaults/1799041771739",
  "defaults/plain/1799093612059",
  "1799093726949",
  "defaults/1799103469222",
  "1799117723617",
  "weeks/1799119118786",
  "1799120537123",
  "plain/sites/1799537728712",
  "1798791193706",
  "1798791710714",
  "plain/rollbacks/restores/wipes/5",
  "defaults/twins/restores/6",
  "plain/restores/rollbacks/wipes/twins/defaults/1798783312371",
];

for (const seed of [...handoverSeeds, ...pairSeeds, ...setUpSeeds, ...weekSeeds, ...onceFailed]) {
  test(`backups keep every rule with seed ${seed}`, async () => {
    const o = await simulator.run(seed);
    assert.ok(o.failure === undefined, backupFailureReport(o));
  });
}
