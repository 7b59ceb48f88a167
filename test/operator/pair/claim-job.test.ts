// Tests a claim whose Job is refused, fails or waits for a node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { forgetRecords } from "../../../src/backup/catalog/record-cache.ts";
import { ClaimTimes } from "../../../src/operator/cluster/claim-times.ts";
import { pairReader, pairRestore } from "../../../src/operator/cluster/plan/intent/pair-storage.ts";
import { sides } from "./bucket.ts";
import { adopt } from "./disasters.ts";
import { manifest, Pair } from "./pair.ts";
import { podObstacles } from "./pair-site.ts";
import { promote, severityOf, started, startedWithoutClaims } from "./steps.ts";

const [a, b] = sides;

/** `a` has no epoch, as after an upgrade or a conversion, and has yet to run its claim's Job. */
async function withoutEpoch(): Promise<Pair> {
  const pair = await startedWithoutClaims();
  pair.site(a).knowsEpochs = true;
  pair.site(a).claimJob = undefined;
  return pair;
}

test("a side that serves without an epoch names the cause, until it has one", async () => {
  const causes: [RegExp, (pair: Pair, isBroken: boolean) => void][] = [
    [
      /limits\.memory/,
      (pair, is) => (pair.site(a).podObstacle = is ? podObstacles.refused : undefined),
    ],
    [/AccessDenied/, (pair, is) => (pair.bucket.refusesClaims = is)],
    [/archiver.*_pairs\//, (pair, is) => (pair.site(a).knowsEpochs = !is)],
  ];
  for (const [cause, setBroken] of causes) {
    const pair = await withoutEpoch();
    setBroken(pair, true);
    await pair.wait(61);
    for (let left = 6; left > 0; left--) {
      assert.match(pair.site(a).says("Degraded"), /^True TurnNotClaimed/);
      assert.match(pair.site(a).says("Degraded"), cause);
      assert.match(pair.site(a).says("Ready"), /^True Serving/);
      pair.pass(61);
      pair.site(a).claimTimes = new ClaimTimes();
      await pair.site(a).archive();
      await pair.operate(pair.site(a));
    }
    setBroken(pair, false);
    await pair.assertServedBy(a);
    assert.equal(pair.site(a).cluster.status?.turn?.number, 1);
  }
});

test("a claim that takes under a minute is no problem", async () => {
  const pair = await withoutEpoch();
  pair.site(a).slow.add("claimJob");
  await pair.wait(50);
  assert.equal(pair.site(a).cluster.status?.problems, undefined);
});

test("a side that was started by consent and cannot claim is Critical once the other is promoted", async () => {
  const pair = await started();
  pair.site(a).podObstacle = podObstacles.refused;
  adopt(pair, pair.site(a));
  await pair.settle();
  assert.match(pair.site(a).says("Degraded"), /TurnNotClaimed.*limits\.memory/s);
  pair.consent(a, pair.advised(a, "force"));
  await pair.wait(130);
  assert.equal(severityOf(pair, a, "TurnNotClaimed"), "Warning");
  await promote(pair);
  pair.sync(b);
  await pair.assertSplitBrainShows();
  assert.equal(severityOf(pair, a, "TurnNotClaimed"), "Critical");
  pair.site(a).podObstacle = undefined;
  await pair.settle();
  assert.equal(severityOf(pair, a, "TurnLost"), "Critical");
  pair.consent(b, pair.advised(a, "follow"));
  await pair.assertServedBy(b);
});

test("adopted volumes serve although each claim waits minutes for its node", async () => {
  for (const restarts of [0, 1]) {
    const pair = await started();
    const site = pair.site(a);
    site.nodeWaitMs = 120_000;
    adopt(pair, site);
    await pair.wait(100);
    pair.pass(20);
    if (restarts > 0) site.claimTimes = new ClaimTimes();
    await pair.advance(site);
    await pair.settle();
    // A new operator has not seen the wait, so it asks again.
    assert.equal(site.serves, restarts === 0);
    await pair.wait(100);
    await pair.wait(20);
    await pair.assertServedBy(a);
  }
});

test("claims and lookups get the schedule's resources, and the Jobs that load data do not", () => {
  const pair = new Pair();
  pair.apply(a, manifest(a));
  const { cluster, schedule } = pair.site(a);
  const job = { resources: { limits: { memory: "256Mi" } }, nodeSelector: { pool: "jobs" } };
  const limited = { ...schedule, spec: { ...schedule.spec, job } };
  assert.deepEqual(pairReader(cluster, limited).job, job);
  assert.deepEqual(pairRestore(cluster, limited).job, { nodeSelector: job.nodeSelector });
  const restore = { source: {}, job: { serviceAccountName: "own" } };
  const own = { ...cluster, spec: { ...cluster.spec, bootstrap: { restore } } };
  assert.deepEqual(pairReader(own, limited).job, restore.job);
});

test("a side without an epoch gets one after a damaged claim by switching over and back", async () => {
  const pair = await started();
  pair.bucket.plant(pair.bucket.claimKeys.at(-1) ?? "", Buffer.from("{"));
  forgetRecords(pair.bucket);
  await pair.settle();
  const site = pair.site(a);
  const { turn: _, ...status } = site.cluster.status ?? {};
  site.setStatus(status);
  await pair.wait(61);
  assert.match(site.says("Degraded"), /^True TurnNotClaimed.*switch over and back/s);
  for (const primary of [b, a]) {
    pair.sync(primary);
    await pair.assertServedBy(primary);
  }
  assert.equal(site.cluster.status?.turn?.number, 3);
});
