// Follows the status after each fault in each phase of each long operation. `npm run search -- advice` draws fresh triples.

import assert from "node:assert/strict";
import { test } from "node:test";
import { operations, pairsOf, play, playSeed } from "./trial.ts";

for (const operation of Object.keys(operations)) {
  test(`the status leads out of any fault while ${operation}`, async (t) => {
    const stories = await pairsOf(operation);
    assert.ok(stories.length >= 32, "the operation has too few phases");
    for (const story of stories) await story();
    t.diagnostic(`${stories.length} pairs of a phase and a fault`);
  });
}

test("the status leads out of two faults during an operation", async () => {
  for (let seed = 1; seed <= 200; seed++) await playSeed(seed);
});

test("the status leads out of a field of single steps in any phase of a pair's switchover", async () => {
  for (let phase = 0, goesOn = true; goesOn; phase++)
    for (const side of ["ns/a", "ns/b"] as const)
      await play(`phase ${phase}, ${side}`, "switching over", async (trial) => {
        for (let left = phase; left > 0; left--) goesOn = await trial.nextPhase();
        trial.setStepField(side);
        await trial.followAdvice();
      });
});

test("a change that blocks a recovery is taken back, also during a switch of TLS", () =>
  playSeed(1700000695));

test("the status leads out of a handover that has lost its volumes and its storage's key", () =>
  playSeed(1649208081));

test("the recovery of an empty disk is not offered again and again", () =>
  play("an empty disk", "scaling up", async (trial) => {
    for (const fault of ["the edit is reverted", "all volumes but one are lost"]) {
      await trial.nextPhase();
      await trial.nextPhase();
      trial.inject(fault, "ns/a");
    }
    await trial.followAdvice();
  }));

test("the status leads out after each side has taken the pair back", () => playSeed(1923504878));

test("the status leads out of an upgrade that it has asked for, and whose pod finds no node", () =>
  playSeed(297897002));

test("an upgrade that blocks a recovery is taken back", () => playSeed(1892679942));

test("the status leads out after a restore that a failing storage could not rule out", () =>
  playSeed(983659699));
