// What `newest --survey` tells a new cluster about one storage.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { mergeSegments, writeStop } from "../../../src/backup/archive/index.ts";
import { historyKey } from "../../../src/backup/archive/names.ts";
import { BackupError } from "../../../src/backup/errors.ts";
import { covers, markOf } from "../../../src/backup/graph/index.ts";
import { survey } from "../../../src/backup/look-up/survey.ts";
import { manifestKey } from "../../../src/backup/object-keys.ts";
import type { SurveyQuestion } from "../../../src/backup/options.ts";
import { encodeReport, parseJobReport, reportBytesMax } from "../../../src/backup/report.ts";
import { prune } from "../../../src/backup/retention/prune.ts";
import type { Manifest, StoredHead } from "../../../src/backup/types.ts";
import { MadeArchiver } from "../archive/made-log.ts";
import { lineage, prefix, schedule } from "../made-manifest.ts";
import { msOf, original, restored, TestBucket, type Writer } from "./bucket.ts";

const cluster = { namespace: "shop", name: "orders" };

async function headsIn(
  bucket: TestBucket,
  question: Partial<SurveyQuestion> = {},
): Promise<readonly StoredHead[]> {
  const report = await survey({ cluster }, { lineage: "asking", ...question }, bucket.job);
  const text = encodeReport(report);
  assert.ok(Buffer.byteLength(text) <= reportBytesMax);
  return parseJobReport(text)!.heads!;
}

const choices = (heads: readonly Pick<StoredHead, "key" | "history">[]) =>
  heads.map((it) => it.key ?? it.history);

const stranger = (id: string, second: number): Writer => ({
  lineage: id,
  origin: { identity: { id }, line: { id, since: msOf(second) } },
});

const at = (site: string, writer = original): Writer => ({
  ...writer,
  origin: { ...writer.origin, site },
});

const byHand = (name: string) => ({ backup: `shop/orders-${name}`, schedule: undefined as never });

test("an empty folder has no head, and only a volume may lack its root", async () => {
  const bucket = new TestBucket();
  await bucket.save({ ...original, prefix: "shop/orders-2/" }, 10);
  assert.deepEqual(await headsIn(bucket), []);
  bucket.memory.list = () => {
    throw new BackupError("BucketMissing", "missing");
  };
  assert.deepEqual(await headsIn(bucket, { isVolume: true }), []);
  await assert.rejects(headsIn(bucket), { code: "BucketMissing" });
});

test("it reads only its folder, and lists no versions", async () => {
  const bucket = new TestBucket();
  await bucket.archive(original, 1, 10);
  const { memory } = bucket;
  const asked: string[] = [];
  const destination = new Proxy(memory, {
    get(_, method: "list") {
      if (typeof memory[method] !== "function") return memory[method];
      assert.ok(["list", "folders", "readSmall"].includes(method), method);
      return (key: string, more: never) => {
        asked.push(key);
        return memory[method](key, more);
      };
    },
  });
  const { heads } = await survey({ cluster }, { lineage: "x" }, { ...bucket.job, destination });
  assert.equal(heads?.length, 1);
  assert.deepEqual(
    asked.filter((it) => !it.startsWith(prefix)),
    [],
  );
});

test("it leaves out the asking cluster and what began later, but not its ancestor", async () => {
  const bucket = new TestBucket();
  const { key } = await bucket.save(original, 10);
  await bucket.save({ ...restored("b", 20, ["a"]), lineage: "asking", ancestors: [lineage] }, 20);
  const later = await bucket.save(stranger("later", 30), 30);
  await bucket.memory.delete(manifestKey((await bucket.save(original, 40)).key));
  assert.deepEqual(choices(await headsIn(bucket)), [key]);
  assert.ok(choices(await headsIn(bucket, { lineage: "next" })).includes(later.key));
});

test("unverified, safety and rival backups are heads, newest first", async () => {
  const bucket = new TestBucket();
  const safety = await bucket.save(original, 10, byHand("safety-0a1b2"));
  const raw = await bucket.save(stranger("s", 20), 20, { verified: undefined as never });
  assert.deepEqual(await headsIn(bucket), [
    { ...markOf(raw), key: raw.key, isUnverified: true },
    { ...markOf(safety), key: safety.key },
  ]);
});

test("a log's head is its last restorable entry, through merges and after a hole", async () => {
  const bucket = new TestBucket();
  const archiver = await bucket.archive(original, 1, 10);
  const lost = await archiver.write(20);
  await archiver.write(30);
  await archiver.base(25, { origin: { sequence: msOf(25), ...original.origin } });
  for (const last of [35, 40]) await archiver.write(last);
  await bucket.memory.delete(lost.key);
  const before = await headsIn(bucket);
  const history = (await bucket.graph()).own.contents.histories[0]!;
  const count = bucket.memory.keys.length;
  await mergeSegments(bucket.placeOf(), history, { nowMs: bucket.memory.nowMs });
  assert.ok(bucket.memory.keys.length < count);
  const { manifest, point } = await bucket.newest();
  const reached = { index: point!.targetIndex!, revision: 40, time: point!.time! };
  assert.deepEqual(before, [{ ...markOf(manifest!, reached), history: history.id }]);
  assert.deepEqual(await headsIn(bucket), before);
  assert.equal(covers(markOf(manifest!), before[0]!), false);
});

/** Each stores something from the second 20 on, and returns what names it. */
const unreadable: Record<string, (bucket: TestBucket) => Promise<string>> = {
  "an artifact without a manifest": async (bucket) => {
    const { key } = await bucket.save(original, 20);
    await bucket.memory.delete(manifestKey(key));
    return key;
  },
  "a manifest of a newer format": async (bucket) => {
    const { key } = await bucket.save(original, 20, { format: "quoin-backup/v9" as never });
    return key;
  },
  "a history of a newer format": async (bucket) => {
    const id = "0123456789abcdef";
    const record = Buffer.from('{"format":"quoin-archive-history/v9"}');
    bucket.memory.plant(historyKey(prefix, id), record);
    return id;
  },
  "log without a record": async (bucket) => {
    const archiver = await MadeArchiver.begin(bucket.placeOf(), {}, 20);
    await archiver.write(30);
    await bucket.memory.delete(historyKey(prefix, archiver.history.id));
    return archiver.history.id;
  },
};
for (const [what, store] of Object.entries(unreadable)) {
  test(`${what} is a head that no start covers, until a later state is stored`, async () => {
    const bucket = new TestBucket();
    const earlier = await bucket.save(original, 10);
    const name = await store(bucket);
    const heads = await headsIn(bucket);
    assert.deepEqual([choices(heads), heads[0]?.isUnverified], [[name, earlier.key], true]);
    assert.equal(covers({ ...markOf(earlier), revision: 99 }, heads[0]!), false);
    await bucket.delete(earlier);
    assert.deepEqual(choices(await headsIn(bucket)), [name]);
    const { key } = await bucket.save(original, 31 * 86_400);
    assert.deepEqual(choices(await headsIn(bucket)), [key]);
  });
}

test("log without a base is a head if nothing else is, and a bare record is none", async () => {
  const bucket = new TestBucket();
  const origin = { sequence: msOf(20), ...at("there").origin };
  const archiver = await MadeArchiver.begin(bucket.placeOf(), { origin }, 20);
  assert.deepEqual(await headsIn(bucket), []);
  await archiver.write(30);
  const [head] = await headsIn(bucket);
  assert.deepEqual(
    [head?.history, head?.revision, head?.site, head?.isUnverified],
    [archiver.history.id, 30, "there", true],
  );
  assert.deepEqual(await headsIn(bucket, { lineage }), []);
});

test("heads that do not fit leave one that no start covers", async () => {
  const bucket = new TestBucket();
  const saved: Manifest[] = [];
  for (let second = 1; second <= 40; second++)
    saved.unshift(await bucket.save(stranger(`s${second}`, second), second));
  const heads = await headsIn(bucket);
  assert.ok(heads.length > 5 && heads.length < 40);
  assert.deepEqual(choices(heads), choices(saved.slice(0, heads.length)));
  assert.deepEqual(
    heads.map((it, index) => covers(markOf(saved[index]!), it)),
    heads.map(({ hasMore }) => !hasMore),
  );
  assert.equal(heads.at(-1)?.hasMore, true);

  const huge = { ancestors: Array.from({ length: 200 }, (_, it) => String(it).padEnd(30, "x")) };
  const { key } = await bucket.save(stranger("huge", 50), 50, huge);
  assert.deepEqual(
    (await headsIn(bucket)).map((it) => [it.key, it.hasMore]),
    [[key, true]],
  );
});

test("a head's site is the last one that its cluster has recorded", async () => {
  const bucket = new TestBucket();
  const site = async () => (await headsIn(bucket))[0]?.site;
  await bucket.save(original, 5);
  assert.equal(await site(), undefined);
  const archiver = await bucket.archive(at("old"), 10, 20);
  await archiver.base(15, { origin: { sequence: msOf(15), ...at("new").origin } });
  assert.equal(await site(), "new");
  await bucket.save(original, 30);
  assert.equal(await site(), "new");
});

const stop = ({ store, history, end }: MadeArchiver) => writeStop(store, history.id, end);

describe("the log of another site", { concurrency: true }, () => {
  /** `meanwhile` runs when the survey begins to wait. */
  async function activity(
    before: (archiver: MadeArchiver, bucket: TestBucket) => Promise<unknown>,
    meanwhile?: (archiver: MadeArchiver, bucket: TestBucket) => Promise<unknown>,
  ): Promise<string> {
    const bucket = new TestBucket();
    const archiver = await bucket.archive(at("there"), 1, 10);
    await before(archiver, bucket);
    const { steps } = bucket.job;
    const run = steps.run.bind(steps);
    let hasWaited = false;
    steps.run = async (step, work) => {
      hasWaited ||= step === "wait-for-log";
      if (step === "wait-for-log") await meanwhile?.(archiver, bucket);
      return run(step, work);
    };
    const [head] = await headsIn(bucket, { site: "here" });
    assert.equal(head?.history, archiver.history.id);
    return head.activity ?? (hasWaited ? "Unknown after a wait" : "Unknown");
  }
  const nothing = async (): Promise<void> => {};
  const base = (archiver: MadeArchiver, second: number, change: Partial<Manifest> = {}) =>
    archiver.base(9, {
      origin: { sequence: msOf(second), ...at("there").origin },
      startTime: new Date(msOf(second)).toISOString(),
      ...change,
    });

  const cases: Record<string, readonly [string, ...Parameters<typeof activity>]> = {
    "is silent once it is overdue": ["Silent", nothing],
    // The Job's clock is a month after the log's deadline.
    "grows, although the Job's clock is ahead": ["Growing", nothing, (it) => it.write(11)],
    "grows in a new history": [
      "Growing",
      nothing,
      (_, bucket) => {
        const origin = { sequence: msOf(11), ...at("there").origin };
        return MadeArchiver.begin(bucket.placeOf(), { origin }, 11);
      },
    ],
    "is not silent after a stop": ["Unknown", stop],
    "is not silent after a stop during the wait": ["Unknown after a wait", nothing, stop],
    "is open again after a later segment": ["Silent", (it) => stop(it).then(() => it.write(11))],
    "is not silent if a backup has outlived it": ["Unknown", (it) => base(it, 60)],
    "is not silent after a backup during the wait": [
      "Unknown after a wait",
      nothing,
      (it) => base(it, 9),
    ],
    "is not silent after a hibernation without a note": [
      "Unknown",
      (it) => base(it, 9, byHand("hibernation-bcdfghj2")),
    ],
    "is not silent after a handover": [
      "Unknown",
      async ({ history }, { memory }) => {
        const note = { format: "quoin-archive-handover/v1", says: "Taken", history: history.id };
        memory.plant(
          `${prefix}archive/handovers/h.outcome.json`,
          Buffer.from(JSON.stringify(note)),
        );
      },
    ],
    "is not awaited once it has moved to this site": [
      "Unknown",
      (it) => base(it, 9, { origin: { sequence: msOf(9), ...at("here").origin } }),
    ],
  };
  for (const [what, [wanted, ...story]] of Object.entries(cases))
    test(what, async () => assert.equal(await activity(...story), wanted));

  test("is not awaited if its next segment may take longer than the survey waits", async () => {
    const bucket = new TestBucket();
    const origin = { sequence: msOf(1), ...at("there").origin };
    const archiver = await MadeArchiver.begin(bucket.placeOf(), { origin, intervalMs: 600_000 }, 1);
    await archiver.base(1, { origin });
    await archiver.write(10);
    const [head] = await headsIn(bucket, { site: "here" });
    assert.deepEqual([head?.site, head?.activity], ["there", undefined]);
  });
});

test("retention keeps one note of a stop, and deletes that with its history", async () => {
  const bucket = new TestBucket();
  const archiver = await bucket.archive(original, 1, 10);
  await stop(archiver);
  await archiver.write(20);
  await stop(archiver);
  const notes = () => bucket.memory.keys.filter((it) => it.includes("/stopped/"));
  const last = notes().slice(1);
  const scope = { prefix, lineage, schedule, windowMs: 3_600_000 };
  const pruneAt = (second: number) => prune(bucket.memory, scope, { keepLast: 1 }, msOf(second));
  await pruneAt(30);
  assert.deepEqual([notes(), last.length], [last, 1]);
  const next = await bucket.archive(original, 100, 110);
  for (let hour = 1; hour <= 4; hour++) {
    await next.write(hour * 3600);
    await next.base(hour * 3600, { origin: { sequence: msOf(hour * 3600), ...original.origin } });
  }
  await pruneAt(4 * 3600);
  assert.deepEqual(
    bucket.memory.keys.filter((it) => it.includes(archiver.history.id)),
    [],
  );
});
