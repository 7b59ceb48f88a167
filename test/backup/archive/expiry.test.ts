// Retention of bases and log, and what `list`, `delete` and `copy` do with them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { mergeSegments, readArchive, writeProof } from "../../../src/backup/archive/index.ts";
import { baseReason, sinceBase } from "../../../src/backup/archiver/base.ts";
import { timeLineOf } from "../../../src/backup/choice/time-line.ts";
import { listStorage } from "../../../src/backup/look-up/list.ts";
import { formatListing } from "../../../src/backup/look-up/list-result.ts";
import { runNewest } from "../../../src/backup/look-up/newest.ts";
import { describeLossWithout } from "../../../src/backup/retention/archive-retention.ts";
import { prune } from "../../../src/backup/retention/prune.ts";
import { copy } from "../../../src/backup/save/copy.ts";
import { longestWindow } from "../../../src/operator/backup/objects/jobs.ts";
import {
  jobOn,
  lineage,
  madeManifest,
  prefix,
  schedule,
  store as storeBackup,
  storeSound,
  unverified,
} from "../made-manifest.ts";
import { Killed, MemoryDestination } from "../memory-destination.ts";
import {
  dayMs,
  hourMs,
  iso,
  MadeArchiver,
  minuteMs,
  reach,
  seeded,
  startMs,
  storeOn,
} from "./made-log.ts";

const scope = { prefix, lineage, schedule };
const cluster = { namespace: "shop", name: "orders" };

/** An entry a minute. */
async function begun() {
  const memory = new MemoryDestination();
  const store = storeOn(memory);
  return { memory, store, archiver: await MadeArchiver.begin(store, {}, 0, minuteMs) };
}

/** A backup by hand halfway to `nowMs`. It shows that time has passed, and that no clock has jumped there. */
function passed(memory: MemoryDestination, nowMs: number): number {
  storeBackup(
    memory,
    unverified(madeManifest((startMs + nowMs) / 2, { schedule: "shop/by-hand" })),
  );
  return nowMs;
}

for (const seed of [1, 2, 3]) {
  test(`over three weeks with kills, the window stays restorable and the storage bounded (seed ${seed})`, async () => {
    const { memory, store, archiver } = await begun();
    const random = seeded(seed);
    const windowMs = 2 * dayMs;
    await archiver.base(0, {}, true);
    const scheduled: string[] = [];
    for (let hour = 2; hour <= 21 * 24; hour += 2) {
      const index = hour * 60;
      const nowMs = startMs + hour * hourMs;
      for (const back of [100, 70 + random(20), 30, 0]) await archiver.write(index - back);
      if (hour % 6 === 0) scheduled.push((await archiver.base(index - 9)).key);
      if (random(4) === 0) await archiver.base(index - 5, {}, true);
      memory.changesLeft = random(3) === 0 ? random(6) : Number.POSITIVE_INFINITY;
      await mergeSegments(store, archiver.history, { nowMs })
        .then(() => prune(memory, { ...scope, windowMs }, { keepLast: 2 }, nowMs))
        .catch((error: unknown) => assert.ok(error instanceof Killed, error as Error));
      memory.changesLeft = Number.POSITIVE_INFINITY;
      const oldest = Math.max(0, index - windowMs / minuteMs);
      for (const at of [oldest, oldest + random(index - oldest)]) {
        assert.equal(await reach(store, { targetTime: iso(archiver.timeOf(at)) }), at);
      }
      for (const key of scheduled.slice(-2))
        assert.ok(memory.objects.has(key), "extra bases push no backup out");
      assert.ok(memory.keys.length < 170, `${memory.keys.length} objects`);
      const first = (await readArchive(store)).histories[0]?.segments[0];
      assert.ok((first?.endMs ?? 0) > nowMs - windowMs - dayMs);
    }
  });
}

test("the window that the operator sets during a restore deletes no extra base", async () => {
  const { memory, archiver } = await begun();
  for (const index of [0, 5, 10]) await archiver.base(index, {}, true);
  await archiver.write(20);
  const before = memory.keys;
  const windowMs = Number.parseInt(longestWindow, 10) * hourMs;
  await prune(memory, { ...scope, windowMs }, {}, startMs + hourMs);
  assert.deepEqual(memory.keys, before);
  await prune(memory, { ...scope, windowMs: 7 * dayMs }, {}, startMs + hourMs);
  assert.ok(memory.keys.length < before.length);
});

test("an ended history goes whole, but the newest stays however old it is", async () => {
  const { memory, store, archiver: old } = await begun();
  const from = await old.base(0, {}, true);
  const to = await old.base(5, {}, true);
  await old.write(10);
  await writeProof(store, { history: old.history.id, from, to, restoreSeconds: 1 }, startMs);
  const next = await MadeArchiver.begin(store, { cause: "Replaced" }, 20, minuteMs);
  await next.base(20, {}, true);
  await next.write(30);
  const report = await prune(
    memory,
    { ...scope, windowMs: dayMs },
    {},
    passed(memory, startMs + 90 * dayMs),
  );
  assert.deepEqual([report.deleted, report.problem], [2, undefined]);
  assert.deepEqual(
    memory.keys.filter((key) => key.includes(old.history.id)),
    [],
  );
  assert.equal(await reach(store), 30);
});

test("other schedules' and families' chains stay, and their bases are not relied on", async () => {
  const { memory, store, archiver } = await begun();
  for (const [at, change] of [{ schedule: "shop/other" }, { lineage: "stranger" }].entries()) {
    const other = await MadeArchiver.begin(store, change, 0, minuteMs);
    await other.write(10);
    await other.base(at + 1, change, true);
  }
  const foreign = memory.keys.filter((key) => !key.includes(archiver.history.id));
  const own = await archiver.base(0);
  await archiver.base(15, { schedule: "shop/other" });
  for (const end of [10, 20, 2000]) await archiver.write(end);
  await archiver.base(1990);
  await prune(memory, { ...scope, windowMs: dayMs }, { keepLast: 1 }, archiver.timeOf(2000));
  assert.deepEqual(
    [own.key, ...foreign].filter((key) => !memory.objects.has(key)),
    [],
  );
});

test("without a window, old log goes with its base, and log that awaits a base stays", async () => {
  const { memory, store, archiver } = await begun();
  for (const end of [10, 20, 30]) await archiver.write(end);
  const segments = async () => (await readArchive(store)).histories[0]?.segments.length;
  await prune(memory, { ...scope, windowMs: minuteMs }, {}, startMs + 5 * hourMs);
  assert.equal(await segments(), 3);
  for (const index of [0, 15]) await archiver.base(index);
  await prune(memory, scope, { keepLast: 1 }, passed(memory, startMs + 8 * dayMs));
  assert.deepEqual([await segments(), await reach(store)], [2, 30]);
});

for (const [logDays, keptDays] of [
  [2, 7],
  [30, 30],
] as const) {
  test(`a save keeps a log of ${logDays} days for ${keptDays} days after its archiver has died`, async () => {
    const { memory, store, archiver } = await begun();
    const entriesADay = dayMs / minuteMs;
    for (let day = 0; day < logDays; day++) {
      await archiver.base(day * entriesADay);
      await archiver.write((day + 1) * entriesADay);
    }
    const endMs = archiver.timeOf(logDays * entriesADay);
    const basesAfter = async (days: number): Promise<number> => {
      // A backup on each day shows that the time has really passed.
      for (let day = 1; day <= days; day++) {
        const manifest = madeManifest(endMs + day * dayMs, { schedule: "shop/by-hand" });
        storeBackup(memory, unverified(manifest));
      }
      await prune(memory, scope, { keepLast: 1 }, endMs + days * dayMs);
      return (await readArchive(store)).histories[0]?.bases.length ?? 0;
    };
    assert.equal(await basesAfter(keptDays - 1), logDays);
    assert.equal(await reach(store, { targetTime: iso(archiver.timeOf(10)) }), 10);
    assert.equal(await basesAfter(keptDays + 2), 1);
  });
}

test("two archivers and a Job that knows no window keep the window when they work at once", async () => {
  const { memory, store, archiver } = await begun();
  const windowMs = 3 * dayMs;
  await archiver.base(0, {}, true);
  for (let hour = 4; hour <= 10 * 24; hour += 4) {
    const index = hour * 60;
    const nowMs = startMs + hour * hourMs;
    for (const back of [100, 90, 30, 0]) await archiver.write(index - back);
    await archiver.base(index - 9);
    const upkeep = async (skewMs: number): Promise<void> => {
      await mergeSegments(store, archiver.history, { nowMs: nowMs - skewMs });
      await prune(memory, { ...scope, windowMs }, {}, nowMs - skewMs);
    };
    await Promise.all([upkeep(0), upkeep(hourMs), prune(memory, scope, { keepLast: 1 }, nowMs)]);
    const oldest = Math.max(0, index - windowMs / minuteMs);
    assert.equal(await reach(store, { targetTime: iso(archiver.timeOf(oldest)) }), oldest);
    const { backups, histories } = await readArchive(store);
    assert.ok(backups.length <= 8, `${backups.length} backups`);
    assert.ok((histories[0]?.segments[0]?.endMs ?? 0) > nowMs - windowMs - 2 * dayMs);
  }
});

test("the archiver needs a base of its own schedule, because others may delete theirs", async () => {
  const { store, archiver } = await begun();
  await archiver.write(100);
  const reason = async (): Promise<string | undefined> => {
    const history = (await readArchive(store)).histories[0]!;
    return baseReason(sinceBase(history, 100, archiver.timeOf(100)), 4 * hourMs);
  };
  await archiver.base(99, { schedule: "shop/other" });
  assert.match(`${await reason()}`, /none/);
  await archiver.base(10, {}, true);
  assert.match(`${await reason()}`, /window/);
  await archiver.base(90);
  assert.equal(await reason(), undefined);
});

test("backups in folders that sort after the archive are listed", async () => {
  const { memory, archiver } = await begun();
  const { key } = await archiver.base(0);
  const moved = key.replace(prefix, `${prefix}old/`);
  await memory.writeSmall(moved, new Uint8Array(1));
  const backups = (await listStorage({ kind: "list", output: "json", cluster }, jobOn(memory)))
    .backups;
  assert.deepEqual(
    backups.map((it) => it.key),
    [key, moved],
  );
});

test("a lock ends the expiry of its history without a hole", async () => {
  const { memory, store, archiver } = await begun();
  await archiver.write(10);
  archiver.lock = { mode: "Compliance", until: iso(startMs + 9 * dayMs) };
  await archiver.write(20);
  archiver.lock = undefined;
  for (const end of [30, 40]) await archiver.write(end);
  await archiver.base(35);
  const { problem } = await prune(
    memory,
    { ...scope, windowMs: dayMs },
    {},
    passed(memory, startMs + 2 * dayMs),
  );
  assert.match(problem ?? "", /is locked/);
  assert.deepEqual(
    (await readArchive(store)).histories[0]?.runs.map((it) => [it.after, it.last]),
    [[10, 40]],
  );
});

test("an archive without any backup is no proof of emptiness", async () => {
  const { memory } = await begun();
  await assert.rejects(
    runNewest({ cluster }, jobOn(memory)),
    /has shop\/orders\/archive\/histories/,
  );
});

test("the deletion of a base names the times that are lost", async () => {
  const { memory, archiver } = await begun();
  const first = await archiver.base(0);
  const second = await archiver.base(10);
  await archiver.write(20);
  assert.match(
    await describeLossWithout(memory, first.key),
    /from 2026-03-02T00:00:00Z to 2026-03-02T00:10:00Z can no longer/,
  );
  assert.equal(await describeLossWithout(memory, second.key), "");
});

test("a copy takes no extra base, and its manifests name no history", async () => {
  const from = new MemoryDestination();
  const to = new MemoryDestination();
  const archive = { histories: ["0123456789abcdef"], index: 1, term: 1 };
  const { key } = storeSound(from, startMs, { archive });
  storeSound(from, startMs + hourMs, { archive: { ...archive, extra: true } });
  const options = { cluster, lineage, schedule, sweepAfterMs: dayMs, onlyEncrypted: false };
  await copy(
    { ...options, kind: "copy", to: { kind: "directory", directory: "/" } },
    jobOn(from),
    jobOn(to),
  );
  const copied = (await listStorage({ kind: "list", output: "json" }, jobOn(to))).backups;
  assert.deepEqual(
    copied.map((it) => [it.key, it.histories]),
    [[key, undefined]],
  );
});

test("the list draws stretches, bases, gaps and the proven part", async () => {
  const { memory, store, archiver } = await begun();
  const { id } = archiver.history;
  const a = await archiver.base(0);
  const b = await archiver.base(10);
  const c = await archiver.base(20);
  await archiver.write(40);
  await writeProof(store, { history: id, from: a, to: b, restoreSeconds: 1 }, startMs + 1);
  await writeProof(store, { history: id, from: b, to: c, restoreSeconds: 2.5 }, startMs + 2);
  const next = await MadeArchiver.begin(store, { cause: "FellBehind" }, 50, minuteMs);
  await next.base(50);
  await next.write(71);
  const options = { kind: "list", output: "table" } as const;
  const { backups, archives } = await listStorage(options, jobOn(memory));
  const text = formatListing(backups, "table", archives);
  assert.match(text, /^B={9}B={9}B-{19}\.{10}B-{21}$/m);
  assert.match(text, /00:40:00.000Z +\S+00:50:00.000Z +Gap +the archiver fell behind/);
  assert.match(text, /00:00:00.000Z +\S+00:20:00.000Z +Proven +the last replay took 2.5s/);
  assert.match(formatListing(backups, "json", archives), /^\{"backups":.*"archives":.*\]\}\n$/);

  await writeProof(
    store,
    { history: id, from: b, to: c, restoreSeconds: 1, problem: "HashKV differs" },
    startMs + 3,
  );
  const { proven, proofProblem } = timeLineOf(await readArchive(store));
  assert.deepEqual([proven?.to, proofProblem], [b.completionTime, "HashKV differs"]);
});
