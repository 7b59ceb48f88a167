// Segments: writing, reading, damage, merging and targets.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import {
  cutAtTime,
  endOfHistory,
  mergeSegments,
  pollSegments,
  readArchive,
  readBatches,
} from "../../../src/backup/archive/index.ts";
import { Keyring } from "../../../src/backup/encryption/keyring.ts";
import { madeManifest, prefix, store as storeBackup } from "../made-manifest.ts";
import { Killed, MemoryDestination } from "../memory-destination.ts";
import {
  chosenIn,
  dayMs,
  hourMs,
  iso,
  MadeArchiver,
  reach,
  seeded,
  startMs,
  storeOn,
} from "./made-log.ts";

async function begun(keys?: Keyring) {
  const memory = new MemoryDestination();
  const store = storeOn(memory, keys);
  const archiver = await MadeArchiver.begin(store);
  await archiver.base(0);
  const bytesOf = ({ key }: { key: string }) => Buffer.from(memory.objects.get(key)?.bytes ?? []);
  const segments = () => pollSegments(store, archiver.history.id);
  const merge = (nowMs = startMs + dayMs) => mergeSegments(store, archiver.history, { nowMs });
  return { memory, store, archiver, bytesOf, segments, merge };
}

const at = (index: number) => ({ targetTime: iso(startMs + index * 1000) });

/** Gives a changed frame a matching checksum. */
function resealed(frame: Buffer): Buffer {
  createHash("sha256")
    .update(frame.subarray(0, -32))
    .digest()
    .copy(frame, frame.length - 32);
  return frame;
}

for (let seed = 1; seed <= 12; seed++) {
  test(`two archivers, merges and kills lose no entry (seed ${seed})`, async () => {
    const { memory, store, archiver, segments, merge } = await begun();
    const random = seeded(seed);
    const both = [archiver, archiver.twin()] as const;
    archiver.compression = (["none", "gzip", "zstd"] as const)[seed % 3] ?? "none";
    let last = 0;
    for (let step = 0; step < 60; step++) {
      const writer = both[random(2)] ?? archiver;
      const first = writer.end.last.index + random(3) * random(100);
      last = Math.max(last, (await writer.write(first, first + random(2) * random(100))).last);
      memory.changesLeft = random(2) === 0 ? random(5) : Number.POSITIVE_INFINITY;
      const target = random(last + 1);
      const nowMs = archiver.timeOf(last);
      const merges = Promise.allSettled([merge(nowMs), merge(nowMs + random(60_000))]);
      assert.equal(await reach(store, step % 2 ? at(target) : { targetRevision: target }), target);
      for (const it of await merges) {
        if (it.status === "rejected") assert.ok(it.reason instanceof Killed, it.reason);
        else assert.equal(it.value.problem, undefined);
      }
      memory.changesLeft = Number.POSITIVE_INFINITY;
    }
    await merge();
    assert.equal(await reach(store), last);
    assert.ok((await segments()).length <= 5, "about one segment is left for each hour");
  });
}

test("a reader continues when its segments are merged away", async () => {
  const { store, archiver, merge, segments } = await begun();
  for (const end of [10, 20, 30, 40]) await archiver.write(end);
  const history = { ...archiver.history, segments: await segments() };
  const ends: unknown[] = [];
  for await (const { last } of readBatches(store, history, { index: 0, term: 1 }, 40)) {
    ends.push(last?.index);
    await merge();
  }
  assert.deepEqual([ends, (await segments()).length], [[10, 20, 30, 40], 2]);
  assert.deepEqual((await endOfHistory(store, history))?.last, archiver.end.last);
});

test("every changed byte and every cut of a merged segment is refused", async () => {
  const { memory, store, archiver, bytesOf, segments, merge } = await begun();
  for (const end of [2, 4, 6]) await archiver.write(end);
  await merge();
  const [merged] = await segments();
  assert.ok(merged);
  const sound = bytesOf(merged);
  for (let place = 0; place < sound.length; place++) {
    const flipped = Buffer.from(sound).fill(sound.readUInt8(place) ^ 4, place, place + 1);
    for (const bytes of [flipped, sound.subarray(0, place)]) {
      memory.plant(merged.key, bytes);
      await assert.rejects(reach(store), { code: "HashMismatch", message: /is damaged/ });
    }
  }
  await assert.rejects(reach(store), /can be restored is 2026-03-02T00:00:02Z/);
  assert.equal(await reach(store, { targetIndex: 2, history: archiver.history.id }), 2);
});

test("a damaged segment is not merged, and an overlapping one stands in for it", async () => {
  const { memory, store, archiver, merge, bytesOf } = await begun();
  const part = await archiver.twin().write(10);
  const wide = await archiver.write(20);
  for (const end of [30, 40]) await archiver.write(end);
  const sound = bytesOf(wide);
  memory.plant(wide.key, Buffer.from("rot"));
  const before = memory.keys;
  assert.match((await merge()).problem ?? "", /is damaged/);
  assert.deepEqual(
    memory.keys.filter((key) => !key.includes("/rejected/")),
    before,
  );
  const damagedSegments = async () =>
    (await readArchive(store)).histories[0]?.damagedSegments.map(({ key }) => key);
  assert.deepEqual(await damagedSegments(), [wide.key]);
  assert.equal(await reach(store, { targetRevision: part.last }), 10);
  memory.plant(wide.key, sound);
  assert.deepEqual([await damagedSegments(), await reach(store)], [[], 40]);
});

test("a changed header, a newer format and contradicting logs are refused", async () => {
  const { memory, store, archiver, bytesOf } = await begun();
  const twin = archiver.twin();
  const segment = await archiver.write(10);
  const sound = bytesOf(segment);
  memory.plant(
    segment.key,
    resealed(
      Buffer.from(sound.toString("latin1").replace('"revision":10', '"revision":11'), "latin1"),
    ),
  );
  await assert.rejects(reach(store), /body .*header/);
  memory.plant(segment.key, resealed(Buffer.from(sound).fill(3, 11, 12)));
  await assert.rejects(reach(store), /format 3\b/);
  memory.plant(segment.key, sound);
  await twin.write(5);
  twin.term = 2;
  await twin.write(15);
  await assert.rejects(reach(store), /contradicts .*entry 10/);
});

test("the log survives the loss of its record, and a record of a newer format is refused", async () => {
  const { memory, store, archiver } = await begun();
  await archiver.write(10);
  const key = `${prefix}archive/histories/${archiver.history.id}.json`;
  memory.plant(key, Buffer.from("{"));
  assert.equal(await reach(store), 10);
  memory.plant(key, Buffer.from('{"format":"quoin-archive-history/v2"}'));
  await assert.rejects(reach(store), /archive format 2/);
});

test("an encrypted log is merged without a key, needs one to be read, and takes no plain frame", async () => {
  const identity = await generateX25519Identity();
  const recipient = await identityToRecipient(identity);
  const { memory, store, archiver, merge, segments, bytesOf } = await begun(
    new Keyring({ recipients: [recipient], identities: new Map() }),
  );
  archiver.compression = "none";
  for (const end of [10, 20, 30]) await archiver.write(end);
  assert.equal((await merge()).written, 1);
  assert.ok((await segments()).every((it) => !bytesOf(it).includes("entry")));
  await assert.rejects(reach(store), { code: "KeyMissing" });
  const reader = storeOn(
    memory,
    new Keyring({ recipients: [], identities: new Map([[recipient, identity]]) }),
  );
  assert.equal(await reach(reader), 30);
  const { encryption: _, ...plain } = archiver.history;
  await Object.assign(new MadeArchiver(storeOn(memory), plain, 1000), { end: archiver.end }).write(
    40,
  );
  await assert.rejects(reach(reader), /not encrypted/);
});

test("locked segments are not merged, and refused deletions leave one duplicate at most", async () => {
  const { memory, store, archiver, merge, segments } = await begun();
  [memory.nowMs, memory.keepsMs] = [startMs, 9 * dayMs];
  for (let end = 1000; end <= 9000; end += 1000) await archiver.write(end);
  const locked = await mergeSegments(store, archiver.history, {
    nowMs: startMs + dayMs,
    lockMs: 9 * dayMs,
  });
  assert.deepEqual(locked, { written: 0, deleted: 0 });
  for (let round = 0; round < 3; round++) assert.match((await merge()).problem ?? "", /is locked/);
  assert.equal((await segments()).length, 10);
});

test("a hole is never passed, and refusals name what works", async () => {
  const { memory, store, archiver } = await begun();
  await archiver.write(10);
  memory.objects.delete((await archiver.write(20)).key);
  await archiver.write(30);
  await assert.rejects(reach(store), /damaged.* \S+00:00:10Z/);
  await archiver.base(25);
  assert.equal(await reach(store), 30);
  await assert.rejects(reach(store, at(15)), /in a gap.* are \S+00:00:10Z and \S+00:00:25Z/);
  await assert.rejects(reach(store, at(-1)), /before the archive's start.* is \S+00:00:00Z/);
  await assert.rejects(reach(store, at(31)), /after the archive's end.* is \S+00:00:30Z/);
  await assert.rejects(reach(store, { targetRevision: 22 }), /can be restored: 10 and 25/);
  await assert.rejects(reach(store, { history: "x" }), /no history "x"/);
});

test("the newest state names the earlier data, if that had a higher revision", async () => {
  const { store, archiver } = await begun();
  await archiver.write(30);
  const next = await MadeArchiver.begin(store, { cause: "Replaced" }, 5, 10_000);
  await next.base(5);
  await next.write(6);
  const setback = async () => (await chosenIn(store)).warnings[0];
  const advice = /had revision 30, and now has 6\..* time (\S+)\.$/.exec(String(await setback()));
  assert.equal(await reach(store, { targetTime: advice?.[1] ?? "none" }), 30);
  await next.write(31);
  assert.equal(await setback(), undefined);
});

test("histories: a revision in two is ambiguous, one without a base has no stretch, a newer backup wins", async () => {
  const { memory, store, archiver } = await begun();
  await archiver.write(30);
  const next = await MadeArchiver.begin(store, { cause: "Replaced" }, 20);
  await next.write(40);
  assert.match(String((await chosenIn(store)).warnings[0]), /but no base/);
  await next.base(20);
  await assert.rejects(reach(store, { targetRevision: 25 }), {
    code: "AmbiguousSource",
    message: /--history/,
  });
  assert.equal(await reach(store, { targetRevision: 25, history: next.history.id }), 25);
  const damaged = await next.base(35);
  memory.objects.delete(damaged.key);
  assert.equal((await chosenIn(store)).resolved?.base.index, 20);
  storeBackup(memory, madeManifest(startMs + hourMs));
  assert.equal((await chosenIn(store)).resolved, undefined);
  storeBackup(memory, madeManifest(startMs + 2 * hourMs, { lineage: "stranger" }));
  await assert.rejects(reach(store), { code: "AmbiguousSource", message: /--lineage/ });
});

test("entries from a clock that is behind get times after the stored end", async () => {
  const { store, archiver } = await begun();
  await archiver.write(10);
  await Object.assign(new MadeArchiver(store, archiver.history, 1), { end: archiver.end }).write(
    20,
  );
  assert.deepEqual([await reach(store, at(10)), await reach(store)], [10, 20]);
});

test("an uncertain time takes the earlier end, and names the range", () => {
  const marks = [
    { index: 5, earliestMs: 1000, latestMs: 1010, revision: 0 },
    { index: 9, earliestMs: 0, latestMs: 9000, revision: 0 },
  ];
  const cut = (timeMs: number) => cutAtTime({ firstIndex: 3, marks }, timeMs, 0);
  assert.deepEqual(
    [cut(1005), cut(5000), cut(9000)],
    [{ index: 2 }, { index: 5, uncertain: { fromMs: 1010, toMs: 9000 } }, undefined],
  );
});
