// When retention deletes the log of another cluster, whose backups are gone.

import assert from "node:assert/strict";
import { test } from "node:test";
import { writeKeyClaim } from "../../../src/backup/catalog/records.ts";
import { manifestKey } from "../../../src/backup/object-keys.ts";
import { prune } from "../../../src/backup/retention/prune.ts";
import { iso, MadeArchiver } from "../archive/made-log.ts";
import { lineage, madeManifest, prefix, schedule } from "../made-manifest.ts";
import { msOf, original, restored, TestBucket, type Writer } from "./bucket.ts";

const hourSeconds = 3600;
const base = madeManifest(msOf(0));

/** The earlier cluster has archived for 30 s. The later one was restored from it on other machines. */
async function afterMove(earlier: Writer = original, ownSchedule = "shop/moved") {
  const bucket = new TestBucket();
  const archiver = await bucket.archive(earlier, 0, 30);
  const labels = { lineage: "moved", ancestors: [lineage], schedule: ownSchedule };
  const save = async (hour: number, since = 1): Promise<void> => {
    const writer = { ...restored("b", since * hourSeconds, ["a"]), ...labels };
    const { key } = await bucket.save(writer, hour * hourSeconds);
    const scope = { prefix, ...labels, newBackupKey: key };
    await prune(bucket.memory, scope, { keepLast: 2 }, msOf(hour * hourSeconds));
  };
  const saveHourly = async (first: number, last: number): Promise<void> => {
    for (let hour = first; hour <= last; hour++) await save(hour);
  };
  const objectsOf = ({ history }: MadeArchiver): number =>
    bucket.memory.keys.filter((it) => it.includes(history.id)).length;
  return { bucket, archiver, save, saveHourly, objectsOf, objects: () => objectsOf(archiver) };
}

for (const [what, earlier, ownSchedule] of [
  ["of another schedule", original, undefined],
  ["of the same schedule", original, schedule],
  ["from a release before IDs", { origin: {} }, undefined],
] as const) {
  test(`an earlier cluster's log ${what} expires a day after its end, if its backups are gone`, async () => {
    const { bucket, saveHourly, objects } = await afterMove(earlier, ownSchedule);
    await bucket.delete(base);
    await saveHourly(1, 23);
    assert.equal(objects(), 2);
    await saveHourly(24, 26);
    assert.equal(objects(), 0);
  });
}

const kept: Record<string, (bucket: TestBucket) => unknown> = {
  "is intact": () => {},
  "has lost its artifact": ({ memory }) => memory.delete(base.key),
  "has lost its manifest": ({ memory }) => memory.delete(manifestKey(base.key)),
  "has an unreadable manifest": ({ memory }) => memory.plant(manifestKey(base.key), Buffer.of(0)),
};

for (const [what, harm] of Object.entries(kept)) {
  test(`an earlier cluster's log stays if its base ${what}`, async () => {
    const { bucket, saveHourly, objects } = await afterMove();
    await harm(bucket);
    await saveHourly(1, 50);
    assert.equal(objects(), 2);
  });
}

test("a log stays if its only base is in another line", async () => {
  const { bucket, archiver, saveHourly, objects } = await afterMove();
  await bucket.delete(base);
  const origin = { ...original.origin, line: { id: "a.2", since: msOf(20) } };
  await bucket.save({ origin }, 20, {
    archive: { histories: [archiver.history.id], index: 20, term: 1 },
  });
  await saveHourly(1, 50);
  assert.equal(objects(), 2);
});

test("a log stays while a base may be on its way, but not beside the claim of a dead run", async () => {
  const { bucket, save, objects } = await afterMove();
  await bucket.delete(base);
  const claim = { key: base.key, state: "storing", lineage: "other" } as const;
  await writeKeyClaim(bucket.memory, claim, msOf(30));
  for (const day of [1, 2, 3, 4, 5, 6, 7]) await save(24 * day);
  assert.equal(objects(), 2);
  await save(24 * 8);
  assert.equal(objects(), 0);
});

test("the log of a cluster that is alive stays, although it has no base", async () => {
  const { bucket, archiver, saveHourly, objects } = await afterMove();
  await bucket.delete(base);
  const slow = new MadeArchiver(archiver.store, archiver.history, 20 * hourSeconds * 1000);
  slow.end = archiver.end;
  await slow.write(31);
  await saveHourly(1, 50);
  assert.equal(objects(), 3);
});

test("a new log without a base stays, although a clock that is behind has dated it", async () => {
  const { bucket, saveHourly, objectsOf } = await afterMove();
  await saveHourly(1, 50);
  const sequence = msOf(50 * hourSeconds) + 1;
  const origin = { sequence, identity: { id: "c" }, line: { id: "c", since: sequence } };
  const record = { origin, lineage: "c", beginTime: iso(msOf(0)) };
  const late = await MadeArchiver.begin(bucket.placeOf(), record);
  await late.write(5);
  await saveHourly(51, 52);
  assert.equal(objectsOf(late), 2);
});

test("a clock that jumps ahead expires no log, whether at a cluster's first save or later", async () => {
  for (const since of [1, 1000]) {
    const { bucket, save, objects } = await afterMove();
    await bucket.delete(base);
    if (since === 1) await save(1);
    await save(1000, since);
    assert.equal(objects(), 2);
  }
});
