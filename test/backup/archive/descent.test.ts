// Which history, base and time a restore takes when clocks and names mislead.

import assert from "node:assert/strict";
import { test } from "node:test";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import {
  type ArchiveStore,
  endOf,
  type HistoryRecord,
  newOrigin,
  readArchive,
  writeSegment,
} from "../../../src/backup/archive/index.ts";
import { historyKey } from "../../../src/backup/archive/names.ts";
import { completeMsOf, timeLineOf } from "../../../src/backup/choice/time-line.ts";
import { Keyring } from "../../../src/backup/encryption/keyring.ts";
import { BackupError } from "../../../src/backup/errors.ts";
import { lineageRef, parentRefsOf } from "../../../src/backup/graph/index.ts";
import { runNewest } from "../../../src/backup/look-up/newest.ts";
import { nowWithoutJumpMs } from "../../../src/backup/retention/age.ts";
import { prune } from "../../../src/backup/retention/prune.ts";
import { chooseHistory } from "../../../src/backup/standby/history-choice.ts";
import type { SeenEnd } from "../../../src/backup/types.ts";
import { quoinpb } from "../../../src/proto/index.ts";
import { jobOn, lineage, madeManifest, prefix, schedule, store } from "../made-manifest.ts";
import { MemoryDestination } from "../memory-destination.ts";
import { chosenIn, dayMs, hourMs, iso, MadeArchiver, reach, startMs, storeOn } from "./made-log.ts";

const cluster = { namespace: "shop", name: "orders" };

/** Begins a history at the entry `index` as an archiver would, with a base. `seen` is the source's name. */
async function begin(
  at: ArchiveStore,
  index: number,
  parents: readonly MadeArchiver[],
  change: Partial<HistoryRecord> = {},
  seen = at,
): Promise<MadeArchiver> {
  const others = (await readArchive(seen)).histories.map(endOf);
  const ids = parents.map(({ history }) => history.id);
  const known = {
    parents: ids,
    continues: change.cause === "FellBehind" ? ids.slice(0, 1) : [],
    others,
  };
  const origin = newOrigin("history", await readArchive(at), startMs + index * 1000, known);
  const archiver = await MadeArchiver.begin(at, { cause: "Replaced", origin, ...change }, index);
  const { key } = madeManifest(archiver.timeOf(index));
  await archiver.base(index, { key: key.replace(prefix, at.prefix), origin });
  return archiver;
}

/** A history with the entries up to 30. */
async function source() {
  const memory = new MemoryDestination();
  memory.nowMs = startMs + dayMs;
  const shop = storeOn(memory);
  const first = await begin(shop, 0, [], { cause: "First" });
  await first.write(30);
  const newest = (name = cluster, history?: string) =>
    runNewest({ cluster: name, ...(history && { target: { history } }) }, jobOn(memory));
  return { memory, shop, first, newest };
}

test("the history that began later is the newest, although its clock is behind", async () => {
  const { shop, first } = await source();
  await (await begin(shop, 5, [first])).write(8);
  assert.equal(await reach(shop), 8);
});

test("two live clusters are refused until a restore decides, whichever has written last", async () => {
  const { shop, first } = await source();
  const drill = await begin(shop, 31, [first]);
  await first.write(50);
  await drill.write(60);
  const both = new RegExp(
    `--history=${first.history.id} .* 0 to 50 .*--history=${drill.history.id}`,
  );
  await assert.rejects(reach(shop), { code: "AmbiguousSource", message: both });
  const targetTime = iso(first.timeOf(40));
  await assert.rejects(reach(shop, { targetTime }), { code: "AmbiguousSource", message: both });
  assert.equal(await reach(shop, { targetTime: iso(first.timeOf(20)) }), 20);
  assert.equal(await reach(shop, { history: first.history.id }), 50);
  await (await begin(shop, 70, [drill, first], { cause: "FellBehind" })).write(75);
  await assert.rejects(reach(shop), { code: "AmbiguousSource" });
  await (await begin(shop, 80, [first])).write(90);
  assert.equal(await reach(shop), 90);
});

test("a diverged history that has lost its base gives a refusal with the flag that chooses the other", async () => {
  const { memory, shop, first } = await source();
  const drill = await begin(shop, 31, [first]);
  await drill.write(40);
  await first.write(50);
  await memory.delete(madeManifest(drill.timeOf(31)).key);
  const message = new RegExp(`went on beside it: --history=${first.history.id} `);
  await assert.rejects(reach(shop), { code: "TargetUnavailable", message });
});

test("a segment that a stopping archiver stores late gives a warning, and no refusal", async () => {
  const { shop, first } = await source();
  const restored = await begin(shop, 40, [first]);
  await first.write(35);
  await restored.write(50);
  assert.equal(await reach(shop), 50);
  assert.match((await chosenIn(shop)).warnings.join(), /revision 35, were stored late/);
});

test("a base with another entry at its index is passed over", async () => {
  const { first, newest } = await source();
  const archive = { histories: [first.history.id], index: 20, term: 1, checksum: 12_345 };
  await first.base(20, { archive });
  assert.equal((await newest()).manifest?.revision, 0);
});

test("a Job's clock that is behind does not let its base serve an earlier time", async () => {
  const { memory, first } = await source();
  await first.base(20, { completionTime: iso(first.timeOf(3)) });
  const target = { targetTime: iso(first.timeOf(10)) };
  assert.equal((await runNewest({ cluster, target }, jobOn(memory))).manifest?.revision, 0);
});

test("a successor of another name stops the lookup in both directions", async () => {
  const { shop, first, newest } = await source();
  const dr = { ...shop, prefix: "dr/orders/" };
  const promoted = await begin(dr, 40, [first], {}, shop);
  await promoted.write(50);
  await assert.rejects(newest(), /--cluster=dr\/orders has its writes \(revision 50.*--history=/);
  assert.equal((await newest(cluster, first.history.id)).point?.targetIndex, 30);
  await (await begin(shop, 60, [promoted, first], {}, dr)).write(70);
  assert.equal((await newest()).point?.targetIndex, 70);
  await assert.rejects(newest({ ...cluster, namespace: "dr" }), /--cluster=shop\/orders/);
});

test("a drill beside a source that kept writing is no successor, and unreadable names give a warning", async () => {
  const { memory, shop, first, newest } = await source();
  const drill = await begin({ ...shop, prefix: "test/orders/" }, 31, [first], {}, shop);
  await drill.write(40);
  await first.write(50);
  const { point, warning } = await newest();
  assert.deepEqual([point?.targetIndex, warning], [50, undefined]);
  const folders = memory.folders.bind(memory);
  memory.folders = (of) =>
    of === prefix ? folders(of) : Promise.reject(new BackupError("AccessDenied", "Denied."));
  assert.match((await newest()).warning ?? "", /would not be noticed/);
});

test("a standby moves to a relative once its source is overdue, and never to an emptied cluster", async () => {
  const { shop, first } = await source();
  const followed = { history: first.history.id, manifest: madeManifest(startMs) };
  const historyChoice = async (isOverdue: boolean) => {
    const { next, unrelated } = chooseHistory(
      (await readArchive(shop)).histories,
      followed,
      () => isOverdue,
    );
    return [next?.id, unrelated.map(({ id }) => id)];
  };
  const emptied = await begin(shop, 40, []);
  await emptied.write(45);
  assert.deepEqual(await historyChoice(true), [undefined, [emptied.history.id]]);
  const restored = await begin(shop, 50, [first]);
  await restored.write(55);
  assert.equal((await historyChoice(false))[0], undefined);
  assert.equal((await historyChoice(true))[0], restored.history.id);
});

test("a standby does not move to a drill while a later history of its source may still grow", async () => {
  const { shop, first } = await source();
  const followed = { history: first.history.id, manifest: madeManifest(startMs) };
  const later = await begin(shop, 40, [first]);
  await later.write(45);
  const drill = await begin(shop, 50, [first]);
  await drill.write(55);
  const { histories } = await readArchive(shop);
  assert.equal(chooseHistory(histories, followed, (id) => id !== later.history.id).next, undefined);
  assert.equal(chooseHistory(histories, followed, () => true).next?.id, drill.history.id);
});

test("a standby moves to a history without a record only if a base proves its descent", async () => {
  const { memory, shop, first } = await source();
  const followed = { history: first.history.id, manifest: madeManifest(startMs) };
  const next = async () =>
    chooseHistory((await readArchive(shop)).histories, followed, () => true).next?.id;
  const other = await MadeArchiver.begin(shop, { cause: "Replaced" }, 40);
  await other.base(40);
  await other.write(45);
  await memory.delete(historyKey(prefix, other.history.id));
  assert.equal(await next(), undefined);
  const known = { parents: [first.history.id], others: [] };
  await other.base(45, { origin: newOrigin("backup", await readArchive(shop), startMs, known) });
  assert.equal(await next(), other.history.id);
});

test("a standby follows the restore of a backup without a history only if that is older than the archive", async () => {
  for (const [kind, isFollowed] of [
    ["before the archive", true],
    ["beside the archive", false],
    ["of 0.3", true],
    ["whose Job could not list", false],
  ] as const) {
    const { shop, first } = await source();
    const contents = await readArchive(shop);
    const others = contents.histories.map(endOf);
    const seen = newOrigin("backup", contents, startMs, {
      parents: [],
      others: isFollowed ? [] : others,
    });
    const unordered = { quoinVersion: isFollowed ? "0.1.0" : "0.5.0" };
    const fields = kind.endsWith("archive") ? { origin: seen } : unordered;
    const parents = parentRefsOf(madeManifest(startMs, fields));
    const origin = newOrigin("history", contents, startMs + 40_000, { parents, others });
    const restored = await begin(shop, 40, [], { origin });
    await restored.write(45);
    const followed = { history: first.history.id, manifest: madeManifest(startMs) };
    const { next } = chooseHistory((await readArchive(shop)).histories, followed, () => true);
    assert.equal(next?.id, isFollowed ? restored.history.id : undefined, `a backup ${kind}`);
  }
});

test("a high revision does not make a cluster without parents a relative, also in a later lineage", async () => {
  const { shop, first } = await source();
  const recovered = await begin(shop, 40, [], { lineage: "later", ancestors: [lineage] });
  await recovered.write(45);
  const histories = (await readArchive(shop)).histories.map((it) => ({
    ...it,
    bases: it.bases.map((base) => ({ ...base, manifest: { ...base.manifest, revision: 1e6 } })),
  }));
  const followed = { history: first.history.id, manifest: madeManifest(startMs) };
  const { next, unrelated } = chooseHistory(histories, followed, () => true);
  assert.deepEqual([next, unrelated.map(({ id }) => id)], [undefined, [recovered.history.id]]);
});

test("a switch of encryption is no damage, unless the earlier history lacks a segment", async () => {
  const { memory, shop, first } = await source();
  const middle = await first.write(35);
  await first.write(38);
  const recipients = [await identityToRecipient(await generateX25519Identity())];
  const sealed = storeOn(memory, new Keyring({ recipients, identities: new Map() }));
  await (await begin(sealed, 60, [first], { cause: "Missing" })).write(65);
  const causes = async () => timeLineOf(await readArchive(shop)).gaps.map(({ cause }) => cause);
  assert.deepEqual(await causes(), ["EncryptionChanged"]);
  await memory.delete(middle.key);
  assert.deepEqual(await causes(), ["Missing"]);
});

test("a gap before the first history of another lineage is no damage", async () => {
  const { shop } = await source();
  await (await begin(shop, 60, [], { cause: "First" })).write(65);
  assert.deepEqual(
    timeLineOf(await readArchive(shop)).gaps.map(({ cause }) => cause),
    ["Replaced"],
  );
});

test("one jump of a clock does not count as age, and regular steps count in full", () => {
  const nightly = Array.from({ length: 10 }, (_, day) => day * dayMs);
  assert.equal(nowWithoutJumpMs(nightly, 10 * dayMs, 7 * dayMs), 10 * dayMs);
  assert.equal(nowWithoutJumpMs(nightly, 400 * dayMs, 7 * dayMs), 10 * dayMs);
  assert.equal(nowWithoutJumpMs([0], hourMs, 1000), hourMs);
});

test("a backup whose clock was ahead neither ages the others nor stays the newest", async () => {
  const memory = new MemoryDestination();
  const shop = storeOn(memory);
  const save = async (nowMs: number): Promise<number> => {
    const origin = newOrigin("backup", await readArchive(shop), nowMs, { parents: [], others: [] });
    store(memory, madeManifest(nowMs, { origin }));
    return (await prune(memory, { prefix, lineage, schedule }, { maxAgeMs: 7 * dayMs }, nowMs))
      .deleted;
  };
  for (const day of [0, 1, 2, 3, 400, 5]) assert.equal(await save(startMs + day * dayMs), 0);
  const { manifest } = await runNewest({ cluster }, jobOn(memory));
  assert.equal(manifest?.startTime, iso(startMs + 5 * dayMs));
});

test("a time after the end is not taken from an ended history whose clock had jumped over it", async () => {
  const { shop, first } = await source();
  await Object.assign(new MadeArchiver(shop, first.history, 1_000_000), { end: first.end }).write(
    31,
  );
  await (await begin(shop, 40, [first], { cause: "Missing" })).write(50);
  assert.equal(await reach(shop, { targetTime: iso(first.timeOf(45)) }), 45);
  await assert.rejects(
    reach(shop, { targetTime: iso(first.timeOf(55)) }),
    /after the archive's end/,
  );
});

test("a source that only ran idle after a planned move has a successor", async () => {
  const { shop, first, newest } = await source();
  const moved = await begin({ ...shop, prefix: "dr/orders/" }, 31, [first], {}, shop);
  const idle = quoinpb.newLogBatch({ last: first.end.last, completeMs: first.timeOf(90) });
  const segment = { after: first.end, batches: [idle], dueMs: first.timeOf(120) };
  await writeSegment(shop, first.history, { ...segment, compression: "none" });
  await moved.write(80);
  assert.equal((await newest()).point?.targetIndex, 30);
  await moved.write(130);
  await assert.rejects(newest(), /--cluster=dr\/orders/);
});

test("a clone whose first backups have expired is no successor of a source that kept writing", async () => {
  const memory = new MemoryDestination();
  store(memory, madeManifest(startMs + 30 * dayMs));
  const origin = { sequence: 1, parents: [lineageRef(prefix, lineage)], firstMs: startMs };
  const clone = madeManifest(startMs + 30 * dayMs + hourMs, { lineage: "clone", origin });
  store(memory, { ...clone, key: clone.key.replace(prefix, "staging/orders/") });
  assert.equal((await runNewest({ cluster }, jobOn(memory))).manifest?.lineage, lineage);
});

test("an older release's backup that is dated ahead does not replace a later history", async () => {
  const memory = new MemoryDestination();
  store(memory, madeManifest(startMs + 8 * dayMs));
  await (await begin(storeOn(memory), 0, [])).write(30);
  assert.equal(await reach(storeOn(memory)), 30);
});

test("one jump of a clock does not expire a young window, although the earlier backups are a week apart", async () => {
  const { memory, shop, first } = await source();
  for (const weeks of [1, 2]) store(memory, madeManifest(startMs - weeks * 7 * dayMs));
  await first.write(60);
  await first.base(50);
  await prune(memory, { prefix, lineage, schedule, windowMs: dayMs }, {}, startMs + 8 * dayMs);
  assert.equal(await reach(shop, { targetTime: iso(first.timeOf(10)) }), 10);
});

test("a backup from a member without the hold does not hide the writes just after it", async () => {
  const { memory, shop, first } = await source();
  const contents = await readArchive(shop);
  const known = { parents: [], others: contents.histories.map(endOf) };
  const origin = newOrigin("backup", contents, first.timeOf(31), known);
  store(memory, madeManifest(first.timeOf(31), { revision: 31, origin }));
  await first.write(32);
  assert.equal(await reach(shop), 32);
});

test("of two bases beyond the log, the further one is newer only if both were taken at once", async () => {
  for (const seenBaseIndex of [0, 45]) {
    const { first, newest } = await source();
    const originAt = (index: number) => ({ sequence: first.timeOf(index), seenBaseIndex });
    // The clocks say that both ran at once.
    const completionTime = iso(first.timeOf(50));
    const further = await first.base(45, { origin: originAt(38), completionTime });
    const last = await first.base(40, { origin: originAt(40), completionTime });
    assert.equal((await newest()).manifest?.key, (seenBaseIndex === 0 ? further : last).key);
  }
});

test("before its first base, a cluster counts as archived only as far as its ancestors are", async () => {
  const { shop, first } = await source();
  await (await begin(shop, 31, [])).write(60);
  const completeMs = async (parents: string[]): Promise<number | undefined> => {
    const origin = { sequence: first.timeOf(70), parents };
    const { history } = await MadeArchiver.begin(shop, { cause: "Replaced", origin }, 70);
    const { histories } = await readArchive(shop);
    return completeMsOf(histories.find(({ id }) => id === history.id)!, histories);
  };
  assert.equal(await completeMs([first.history.id]), first.timeOf(30));
  assert.equal(await completeMs([]), undefined);
});

test("two live clusters are refused also after the loss of the later one's record", async () => {
  const { memory, shop, first } = await source();
  const drill = await begin(shop, 31, [first]);
  for (const index of [32, 34, 36]) await first.write(index);
  await drill.write(60);
  await memory.delete(historyKey(shop.prefix, drill.history.id));
  await assert.rejects(reach(shop), { code: "AmbiguousSource" });
});

test("a successor is still found after its first history has expired, although one of its backups names that history", async () => {
  const { memory, shop, first, newest } = await source();
  const dr = { ...shop, prefix: "dr/orders/" };
  const promoted = await begin(dr, 40, [first], {}, shop);
  await (await begin(dr, 60, [promoted, first], { cause: "FellBehind" })).write(70);
  await memory.delete(historyKey(dr.prefix, promoted.history.id));
  await assert.rejects(newest(), /--cluster=dr\/orders has its writes \(revision 70/);
});

test("a backup of a rolled-back data directory is newer, although it fits a shorter history of the line", async () => {
  const { shop, first, newest } = await source();
  const second = await begin(shop, 30, [first], { cause: "FellBehind" });
  const histories = [first.history.id, second.history.id];
  await second.base(31, { archive: { histories, index: 31, term: 1 } });
  await second.write(50);
  const [shorter, longer] = (await readArchive(shop)).histories.map(endOf) as [SeenEnd, SeenEnd];
  const others = [shorter, { ...longer, differs: true } as const];
  const { key } = await first.base(45, { origin: { sequence: first.timeOf(60), others } });
  assert.equal((await newest()).manifest?.key, key);
});
