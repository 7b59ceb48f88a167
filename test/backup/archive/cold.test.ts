// A lifecycle rule has moved small records to a tier from which they cannot be read.

import assert from "node:assert/strict";
import { test } from "node:test";
import { claimHandover, takeoverOf } from "../../../src/backup/archive/index.ts";
import { historyKey } from "../../../src/backup/archive/names.ts";
import { forgetRecords } from "../../../src/backup/catalog/record-cache.ts";
import { claimEpoch } from "../../../src/backup/epochs/claim.ts";
import { placeOf } from "../../../src/backup/epochs/read.ts";
import { StandbyClaims } from "../../../src/backup/epochs/standby.ts";
import { EpochWatch } from "../../../src/backup/epochs/watch.ts";
import type { PairEpoch } from "../../../src/backup/graph/index.ts";
import { manifestKey } from "../../../src/backup/object-keys.ts";
import { lookUpPair } from "../../../src/backup/switchover/pair.ts";
import { quoinpb } from "../../../src/proto/index.ts";
import { msOf, original, restored, TestBucket } from "../graph/bucket.ts";
import { prefix } from "../made-manifest.ts";
import { MemoryDestination } from "../memory-destination.ts";

/** Moves all that is stored so far, and matches. */
function freeze(storage: MemoryDestination, pattern = /./): void {
  for (const key of storage.keys) if (pattern.test(key)) storage.cold.add(key);
  forgetRecords(storage);
  storage.nowMs += 1000;
}

function pair(destination = new MemoryDestination()) {
  destination.nowMs += 1000;
  const shop = { destination, side: "shop/orders", otherSide: "dr/orders" };
  const dr = { destination, side: "dr/orders", otherSide: "shop/orders" };
  const mayFollow = ({ side }: PairEpoch): boolean => side === shop.side;
  const recover = async (id: string) =>
    (await claimEpoch(shop, { id, bump: 0, mayFollow }, Date.now)).claimed?.number;
  const watch = new EpochWatch(shop, undefined);
  const problem = (): Promise<string | undefined> => watch.poll().then(() => watch.problem);
  const standby = new StandbyClaims(dr, { id: "standby", token: "t" }, Date.now);
  return { destination, shop, recover, problem, standby };
}

const source = { sourceHistory: "0", sourceRevision: 5 };
const claimKey = /_pairs\/dr\/orders\/shop\/orders\/turn-0+1\.json is in a cold storage tier/;

test("the archiver and a claim name a cold claim, until it is online again", async () => {
  const { destination, recover, problem } = pair();
  await recover("first");
  freeze(destination);
  assert.match((await problem()) ?? "", claimKey);
  await assert.rejects(recover("second"), { code: "ArtifactArchived", message: claimKey });
  destination.cold.clear();
  assert.equal(await problem(), undefined);
  assert.equal(await recover("second"), 2);
});

test("cold records of earlier epochs stop nothing", async () => {
  const { destination, shop, recover, problem } = pair();
  await recover("first");
  await claimHandover(placeOf(shop, shop.side), "old", "outcome", { says: "Voided" });
  destination.nowMs += 1000;
  await recover("second");
  freeze(destination, /turn-0+1\.json|old/);
  assert.equal(await problem(), undefined);
  assert.equal(await recover("third"), 3);
});

test("a promotion does not wait for a cold claim", async () => {
  const { destination, recover, standby } = pair();
  await recover("first");
  freeze(destination);
  assert.equal((await standby.promote(source, { revision: 9, bump: 0 }, false)).number, 2);
});

test("a cold outcome that voids the newest claim, or that follows it, is named", async () => {
  const voided = pair();
  await voided.recover("first");
  await voided.standby.takeOver("h", source);
  await claimHandover(placeOf(voided.shop, "shop/orders"), "h", "outcome", { says: "Voided" });
  const promoted = pair();
  await promoted.recover("first");
  promoted.destination.nowMs += 1000;
  const note = { says: "Taken", standby: "dr/orders", turn: 1 } as const;
  await claimHandover(placeOf(promoted.shop, "shop/orders"), "promoted-1", "outcome", note);
  for (const { destination, recover, problem } of [voided, promoted]) {
    freeze(destination, /outcome/);
    assert.match((await problem()) ?? "", /outcome\.json is in a cold/);
    await assert.rejects(recover("second"), { code: "ArtifactArchived" });
  }
});

test("a cold outcome does not pass for a handover that nobody took", async () => {
  const bucket = new TestBucket();
  const { history } = await bucket.archive(original, 0, 30);
  const taken = { says: "Taken", history: history.id, revision: 99 } as const;
  await claimHandover(bucket.placeOf(), "h", "outcome", taken);
  freeze(bucket.memory, /outcome/);
  const phase = quoinpb.HandoverPhase.CLOSED;
  const closed = { id: "h", history: history.id, phase } as quoinpb.Handover;
  await assert.rejects(takeoverOf(bucket.placeOf(), closed), { code: "ArtifactArchived" });
  assert.match((await bucket.newest()).warning ?? "", /h\.outcome\.json is in a cold/);
});

test("a restore names a cold record that may show a successor, and none from before its backup", async () => {
  const bucket = new TestBucket();
  await bucket.save(original, 10);
  bucket.memory.nowMs = msOf(20);
  const { key } = await bucket.save({ ...restored("b", 20, ["a"]), prefix: "dr/orders/" }, 20);
  bucket.memory.cold.add(manifestKey(key));
  assert.match((await bucket.newest()).warning ?? "", /^dr\/orders\/.* is in a cold/);
  await bucket.save(original, 30);
  assert.equal((await bucket.newest()).warning, undefined);
});

test("a restore names a log that it cannot see, because its record and its base are cold", async () => {
  const bucket = new TestBucket();
  const { key } = await bucket.save(original, 10);
  const { history } = await bucket.archive(original, 20, 30);
  freeze(bucket.memory);
  for (const retrieved of [key, manifestKey(key)]) bucket.memory.cold.delete(retrieved);
  const { manifest, warning } = await bucket.newest();
  assert.equal(manifest?.key, key);
  assert.ok(warning?.includes(`${historyKey(prefix, history.id)} is in a cold`), warning);
});

test("a pair's lookup names a cold claim", async () => {
  const bucket = new TestBucket();
  await pair(bucket.memory).recover("first");
  await bucket.archive(original, 0, 30);
  freeze(bucket.memory, /^_pairs/);
  const other = { namespace: "dr", name: "orders" };
  const own = { namespace: "shop", name: "orders" };
  const { warning } = await lookUpPair(own, { other, mayBegin: false }, bucket.job);
  assert.match(warning ?? "", claimKey);
});
