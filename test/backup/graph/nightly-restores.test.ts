// What retention keeps of a cluster that is restored in place again and again.

import assert from "node:assert/strict";
import { test } from "node:test";
import { unprunedBy } from "../../../src/backup/graph/index.ts";
import { newRecord } from "../../../src/backup/identity/record.ts";
import type { RetentionRules } from "../../../src/backup/options.ts";
import { prune } from "../../../src/backup/retention/prune.ts";
import type { Manifest } from "../../../src/backup/types.ts";
import { dayMs, MadeArchiver, startMs } from "../archive/made-log.ts";
import { lineage, madeManifest, prefix, schedule } from "../made-manifest.ts";
import { msOf, original, restored, TestBucket, type Writer } from "./bucket.ts";

const daySeconds = 86_400;
const range = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, at) => first + at);

/** Day 0 is 2 March 2026. */
class Staging {
  readonly bucket = new TestBucket();
  writer = original;
  readonly #rules: RetentionRules;

  constructor(rules: RetentionRules) {
    this.#rules = rules;
    this.bucket.memory.nowMs = msOf(1000 * daySeconds);
  }

  /** Each restore is from the cluster before it, so only the records link the older ones. */
  async restore(day: number): Promise<void> {
    const graph = await this.bucket.graph();
    const parent = graph.lines.at(-1);
    const identity = { id: `day${day}`, parents: parent?.ids ?? [], parentRevision: 1 };
    const own = {
      prefix,
      identity,
      clusterID: "1",
      retainedHistories: [],
      parentRefs: [],
      addressHashes: ["here"],
      givenLabels: { lineage },
      defaultLineage: "1",
    };
    const beginning = { kind: "Restored", parent, isHandedOver: false } as const;
    const { line } = newRecord(graph, own, beginning, msOf(day * daySeconds));
    this.writer = { origin: { identity, line, places: ["here"] } };
  }

  async save(day: number): Promise<Manifest> {
    const backup = await this.bucket.save(this.writer, day * daySeconds);
    await this.prune(this.bucket, backup, this.#rules);
    return backup;
  }

  async prune({ memory }: TestBucket, { key, startTime }: Manifest, rules: RetentionRules) {
    const scope = { prefix, lineage, schedule, newBackupKey: key };
    const { problem } = await prune(memory, scope, rules, Date.parse(startTime));
    assert.equal(problem, undefined);
  }

  async refresh(days: readonly number[]): Promise<void> {
    for (const day of days) {
      await this.restore(day);
      await this.save(day);
    }
  }

  async storedDays({ bucket }: { bucket: TestBucket } = this): Promise<number[]> {
    const { lines } = await bucket.graph();
    const backups = lines.flatMap((it) => it.backups);
    return backups.map(({ startTime }) => (Date.parse(startTime) - startMs) / dayMs);
  }
}

/** The backup of day N is replaced on day N + 1. It stays for a week from then, beside what the rules keep. */
for (const [rules, nights, expected] of [
  [{ keepLast: 2 }, 25, range(17, 25)],
  [{ keepLast: 18 }, 40, range(16, 40)],
  [{ keepLast: 45 }, 60, range(9, 60)],
  [{ keepMonthly: 4 }, 135, [30, 60, 91, 121, ...range(127, 135)]],
] as const) {
  test(`after ${nights} nightly restores, ${JSON.stringify(rules)} leaves its backups and those of a week`, async () => {
    const staging = new Staging(rules);
    await staging.refresh(range(0, nights - 1));
    await staging.restore(nights);
    const backup = await staging.save(nights);
    assert.deepEqual(await staging.storedDays(), expected);
    assert.equal((await staging.bucket.newest()).manifest?.key, backup.key);
    const graph = await staging.bucket.graph();
    assert.equal(unprunedBy(graph, graph.lines.at(-1)?.newest as Manifest).size, 0);
  });
}

test("monthly backups from more than 40 restores ago expire after the restores have ended", async () => {
  const staging = new Staging({ keepLast: 42, keepMonthly: 4 });
  await staging.refresh(range(0, 100));
  assert.deepEqual(await staging.storedDays(), [0, 30, ...range(52, 100)]);
  for (const day of range(101, 160)) await staging.save(day);
  assert.deepEqual(await staging.storedDays(), [60, 91, ...range(119, 160)]);
});

test("a second storage expires its monthly backups, although the first has long deleted their lines", async () => {
  const staging = new Staging({ keepLast: 1 });
  const second = { bucket: new TestBucket() };
  second.bucket.memory.nowMs = staging.bucket.memory.nowMs;
  for (const day of range(0, 100)) {
    await staging.refresh([day]);
    const copy = await second.bucket.save(staging.writer, day * daySeconds);
    await staging.prune(second.bucket, copy, { keepMonthly: 3 });
  }
  assert.deepEqual(await staging.storedDays(second), [30, 60, ...range(91, 100)]);
});

test("the backups that 0.15 has piled up expire, although each of its records names only 16 lines", async () => {
  const staging = new Staging({ keepLast: 18 });
  for (const day of range(0, 39)) {
    // It has named the line before, and then the oldest ones.
    const replaces = day === 0 ? [] : [day - 1, ...range(0, day - 2)].map((it) => `day${it}`);
    const line = {
      id: `day${day}`,
      since: msOf(day * daySeconds),
      replaces: replaces.slice(0, 16),
    };
    staging.writer = { origin: { identity: { id: line.id }, line, places: ["here"] } };
    await staging.bucket.save(staging.writer, day * daySeconds);
  }
  for (const day of range(40, 47)) await staging.save(day);
  assert.deepEqual(await staging.storedDays(), range(30, 47));
});

test("a restore with a clock that has jumped ahead ends the week of only one replaced line", async () => {
  const staging = new Staging({ keepLast: 1 });
  await staging.refresh([...range(0, 10), 400]);
  assert.deepEqual(await staging.storedDays(), [...range(4, 10), 400]);
});

test("a log shows the jump of a save's clock after the backups before it have expired", async () => {
  const staging = new Staging({ keepLast: 1 });
  await staging.save(0);
  await staging.restore(1);
  const archiving = { ...staging.writer, schedule: "shop/log" };
  const archiver = await staging.bucket.archive(archiving, daySeconds, daySeconds + 10);
  for (const step of range(1, 4)) {
    await archiver.write(daySeconds + 10 + step);
    await staging.save(31 + step / 10);
  }
  assert.equal((await staging.storedDays())[0], 0);
});

test("a history without a segment does not pass for a clock's jump", async () => {
  const staging = new Staging({ keepLast: 1 });
  await staging.refresh(range(0, 9));
  await staging.restore(10);
  await MadeArchiver.begin(
    staging.bucket.placeOf(),
    { origin: { sequence: msOf(10 * daySeconds), ...staging.writer.origin } },
    10 * daySeconds,
  );
  await staging.save(10);
  assert.deepEqual(await staging.storedDays(), range(3, 10));
});

test("the week of a replaced cluster that has saved again begins with the next restore", async () => {
  const staging = new Staging({ keepLast: 1 });
  await staging.save(0);
  staging.writer = restored("b", daySeconds, ["a"], true);
  await staging.save(1);
  await staging.bucket.save(original, 2 * daySeconds);
  for (const day of range(3, 12)) await staging.save(day);
  assert.deepEqual(await staging.storedDays(), [0, 2, 12], "its cluster may be alive");
  const line = { id: "c", since: msOf(13 * daySeconds), parent: "b", replaces: ["b", "a"] };
  staging.writer = { origin: { identity: { id: "c", parents: ["b"] }, line, places: ["here"] } };
  for (const day of range(13, 19)) await staging.save(day);
  assert.deepEqual(await staging.storedDays(), [0, 2, 12, 19]);
  for (const day of range(20, 21)) await staging.save(day);
  assert.deepEqual(await staging.storedDays(), [21]);
});

test("retention does not reach an old line through a replaced cluster that is alive", async () => {
  const staging = new Staging({ keepLast: 1 });
  const second = restored("b", daySeconds, ["a"], true);
  await staging.bucket.save(original, 0);
  await staging.bucket.save(second, daySeconds);
  staging.writer = restored("c", 2 * daySeconds, ["b"], true);
  await staging.save(2);
  await staging.bucket.save(second, 3 * daySeconds);
  for (const day of range(4, 20)) await staging.save(day);
  assert.deepEqual(await staging.storedDays(), [0, 1, 3, 20]);
});

const lasting: Record<string, (bucket: TestBucket, writer: Writer) => Promise<unknown>> = {
  "a backup by hand": (bucket, writer) =>
    bucket.save({ ...writer, schedule: "shop/by-hand" }, daySeconds),
  "the start of a history": async (bucket, writer) => {
    await bucket.archive({ ...writer, schedule: "shop/archive" }, daySeconds, daySeconds + 5);
    await bucket.delete(madeManifest(msOf(daySeconds)));
  },
};

for (const [what, store] of Object.entries(lasting)) {
  test(`the week of a replaced line ends, although ${what} stays from its first day`, async () => {
    const staging = new Staging({ keepLast: 1 });
    await staging.save(0);
    staging.writer = restored("b", daySeconds, ["a"], true);
    await store(staging.bucket, staging.writer);
    for (const day of range(2, 7)) await staging.save(day);
    assert((await staging.storedDays()).includes(0));
    for (const day of range(8, 9)) await staging.save(day);
    assert(!(await staging.storedDays()).includes(0));
  });
}
