// Two claims of one epoch, of which one is made by the last release that trusts a write's condition.

import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { lacksHistory, unpack } from "../../../rigs/members/member.ts";
import { commitOf } from "../../../rigs/releases.ts";
import { claimEpoch } from "../../../src/backup/epochs/claim.ts";
import { openDestination } from "../../../src/backup/storage/destination.ts";
import { type Claimant, conditions, slowKeys, winnersOfRace } from "../../backup/racy-bucket.ts";

test("a pair of two releases has two winners only where the older one alone has", {
  skip: lacksHistory(),
}, async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-claims-"));
  const sources = join(unpack(commitOf["0.15"], folder.path), "src/backup");
  const older: Claimant = {
    ...(await import(join(sources, "storage/destination.ts"))),
    ...(await import(join(sources, "epochs/claim.ts"))),
  };
  const newer: Claimant = { openDestination, claimEpoch };
  for (const condition of conditions) {
    const most = condition === "checked before the body" ? 2 : 1;
    assert.equal(await winnersOfRace(condition, slowKeys.claim, older, older), most, condition);
    for (const [slow, quick] of [
      [older, newer],
      [newer, older],
    ] as const) {
      const winners = await winnersOfRace(condition, slowKeys.claim, slow, quick);
      assert(winners >= 1 && winners <= most, `${condition}: ${winners}`);
      assert.equal(await winnersOfRace(condition, slowKeys.vote, slow, quick), 1, condition);
    }
  }
});
