// Runs both levels of the simulation with seeds that have never run.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { failureReport } from "./report.ts";
import { freshMemberSeeds, freshSeconds, freshSeeds } from "./suite.ts";

const seconds = freshSeconds * 0.6;
const memberSeconds = freshSeconds * 0.4;

describe("simulated raft clusters", () => {
  test(`keep every rule with fresh seeds for ${seconds} s`, (t) => {
    const base = Number(process.env["SIM_SEED"] ?? Date.now());
    const tally = freshSeeds(base, seconds * 1000);
    assert.ok(!tally.failure, tally.failure && failureReport(tally.failure));
    t.diagnostic(
      `${tally.seeds} seeds from ${base}: ${tally.events} events, ${tally.elections} elections, ${tally.writes} writes, ${tally.reads} reads`,
    );
    assert.ok(tally.elections > 0 && tally.writes > 0 && tally.reads > 0, "nothing happened");
  });
});

describe("simulated full members", () => {
  test(`keep every rule with fresh seeds for ${memberSeconds} s`, async (t) => {
    const base = Number(process.env["SIM_SEED"] ?? Date.now());
    const tally = await freshMemberSeeds(base, memberSeconds * 1000);
    assert.ok(!tally.failure, tally.failure && failureReport(tally.failure));
    t.diagnostic(
      `${tally.seeds} seeds from ${base}: ${tally.events} events, ${tally.elections} elections, ${tally.writes} writes, ${tally.reads} reads`,
    );
    assert.ok(tally.elections > 0 && tally.writes > 0 && tally.reads > 0, "nothing happened");
  });
});
