// What recorded IDs and lines decide, where times and labels cannot.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import {
  type ArchiveStore,
  endOf,
  newOrigin,
  readArchive,
} from "../../../src/backup/archive/index.ts";
import { mergeSegments } from "../../../src/backup/archive/merge.ts";
import { historyKey } from "../../../src/backup/archive/names.ts";
import { compare } from "../../../src/backup/identity/compare.ts";
import { continuedLine } from "../../../src/backup/identity/continued.ts";
import { runNewest } from "../../../src/backup/look-up/newest.ts";
import { readGraph } from "../../../src/backup/look-up/target.ts";
import { prune } from "../../../src/backup/retention/prune.ts";
import type { BackupOrigin, Manifest } from "../../../src/backup/types.ts";
import { ArchiveClient, type quoinpb } from "../../../src/client/archive/index.ts";
import { type Client, RpcError } from "../../../src/client/index.ts";
import { jobOn, lineage, madeManifest, prefix, schedule, store } from "../made-manifest.ts";
import { MemoryDestination } from "../memory-destination.ts";
import { dayMs, iso, MadeArchiver, reach, startMs, storeOn } from "./made-log.ts";

type Writer = Partial<BackupOrigin>;

const msOf = (second: number): number => startMs + second * 1000;
const original = { identity: { id: "a" }, line: { id: "a", since: startMs }, places: ["here"] };
const fork = { ...original, line: { id: "a.2", since: msOf(40) } };
const restored = (id: string, second: number) => ({
  identity: { id, parents: ["a"], parentRevision: 30 },
  line: { id, since: msOf(second), parent: "a" },
  places: ["here"],
});
const running = {
  identity: original.identity,
  addressHashes: original.places,
  prefix,
  clusterID: "cdf818194e3a8c32",
  defaultLineage: "1",
  retainedHistories: [],
  parentRefs: [],
  givenLabels: undefined,
};
const ambiguous = { code: "AmbiguousSource" };

function storage() {
  const memory = new MemoryDestination();
  memory.nowMs = startMs + dayMs;
  const shop = storeOn(memory);
  const originOf = async (writer: Writer, second: number): Promise<BackupOrigin> => {
    const contents = await readArchive(shop);
    const known = { parents: [], others: contents.histories.map(endOf) };
    return { ...newOrigin("backup", contents, msOf(second), known), ...writer };
  };
  const put = (second: number, revision: number, origin: BackupOrigin): Manifest => {
    const manifest = madeManifest(msOf(second), { revision, origin });
    store(memory, manifest);
    return manifest;
  };
  return {
    memory,
    shop,
    /** Stores a history with a base. An entry's index is also its revision and its second. */
    async archive(writer: Writer, from: number, to: number): Promise<MadeArchiver> {
      const origin = await originOf(writer, from);
      const archiver = await MadeArchiver.begin(shop, { origin }, from);
      await archiver.base(from, { origin });
      await archiver.write(to);
      return archiver;
    },
    save: async (writer: Writer, second: number, revision = second) =>
      put(second, revision, await originOf(writer, second)),
    saveUnlisted: (
      { identity }: Required<Pick<Writer, "identity">>,
      second: number,
      revision: number,
    ) => put(second, revision, { sequence: msOf(second), identity }),
    newest: async () =>
      (await runNewest({ cluster: { namespace: "shop", name: "orders" } }, jobOn(memory))).manifest
        ?.key,
  };
}

test("a revision in two histories needs no choice, unless the second is of a fork or a copied disk", async () => {
  const reached = async (writer: Writer): Promise<number> => {
    const { shop, archive } = storage();
    const { history } = await archive(original, 0, 30);
    await archive({ ...writer, continues: [history.id] }, 25, 40);
    return await reach(shop, { targetRevision: 28 });
  };
  assert.equal(await reached(original), 28);
  await assert.rejects(reached(fork), ambiguous);
  await assert.rejects(reached({ ...original, places: ["there"] }), ambiguous);
});

test("a refusal calls a history empty only if its log has no write after its empty base", async () => {
  const { shop, archive } = storage();
  const emptied = { identity: { id: "b" }, line: { id: "b", since: msOf(40) }, places: ["b"] };
  await archive({ ...original, keys: 0 }, 0, 60);
  await archive({ ...emptied, keys: 0 }, 40, 40);
  await assert.rejects(reach(shop), ({ message }: Error) => {
    assert.match(message, /revisions 0 to 60 \([^)]*\)[;.]/);
    assert.match(message, /revisions 40 to 40 \([^)]*\) and 0 keys/);
    return true;
  });
});

test("two histories of one cluster do not count as diverged after the loss of a record", async () => {
  const { memory, shop, archive } = storage();
  const first = await archive(original, 0, 30);
  const { history } = await archive(original, 31, 60);
  await first.write(50);
  await memory.delete(historyKey(prefix, history.id));
  assert.equal(await reach(shop), 60);
});

for (const how of ["archive", "save"] as const) {
  test(`an older cluster that returns to ${how} has diverged from its copy, until a restored one saves`, async () => {
    const bucket = storage();
    await bucket.archive(original, 0, 30);
    await bucket.archive(restored("b", 40), 40, 50);
    await bucket[how](original, 60, 70);
    await assert.rejects(bucket.newest(), ambiguous);
    const { key } = await bucket.save(restored("c", 80), 80);
    assert.equal(await bucket.newest(), key);
  });
}

test("each of two archivers may store two segments late, and no more", async () => {
  const { shop, archive } = storage();
  const first = await archive(original, 0, 30);
  const second = first.twin();
  await archive(restored("b", 40), 40, 50);
  for (const last of [31, 33]) await first.write(last);
  for (const last of [32, 34]) await second.write(last);
  assert.equal(await reach(shop), 50);
  await first.write(35);
  await assert.rejects(reach(shop), ambiguous);
});

test("a backup with later writes is the newest, although its Job could not list and its clock was behind", async () => {
  for (const how of ["archive", "save"] as const) {
    const bucket = storage();
    await bucket[how](original, 20, 30);
    const { key } = bucket.saveUnlisted(original, 10, 35);
    assert.equal(await bucket.newest(), key, how);
  }
});

test("a backup whose Job could not list does not join a later fork", async () => {
  const { shop, save, saveUnlisted, newest } = storage();
  await save(original, 0);
  saveUnlisted(original, 30, 30);
  const { key } = await save(fork, 40, 20);
  const sizes = (await readGraph(shop)).lines.map(({ backups }) => backups.length);
  assert.deepEqual([sizes, await newest()], [[2, 1], key]);
});

test("an emptied cluster of another name is no successor, although it names its ancestors", async () => {
  const newestBeside = async (writer: Writer) => {
    const { memory, save, newest } = storage();
    await save(original, 30);
    const origin = { sequence: msOf(40), ...writer };
    const other = madeManifest(msOf(40), { lineage: "dr", ancestors: [lineage], origin });
    store(memory, { ...other, key: other.key.replace(prefix, "dr/orders/") });
    return await newest();
  };
  assert.ok(await newestBeside({ identity: { id: "b" } }));
  await assert.rejects(newestBeside({ identity: { id: "b", isLate: true } }), ambiguous);
});

test("a data directory that is rolled back a second time returns to the first line only with proof", async () => {
  const { shop, save } = storage();
  await save(original, 30);
  await save(fork, 40, 20);
  const { lines } = await readGraph(shop);
  const continued = (ofFirst: "None" | "Same") =>
    continuedLine(running, lines, async ({ id }) => (id === "a" ? ofFirst : "Other"));
  assert.deepEqual([await continued("None"), await continued("Same")], [undefined, lines[0]]);
});

test("a data directory that has returned to the first line stays there when nothing can be compared", async () => {
  const { shop, save } = storage();
  await save(original, 30);
  await save(fork, 40);
  await save(original, 50);
  const { lines } = await readGraph(shop);
  assert.equal((await continuedLine(running, lines, async () => "None"))?.id, "a");
});

test("a fork whose copied disk has taken its line over returns to the first line only with proof", async () => {
  const { shop, save } = storage();
  await save(original, 30);
  await save(fork, 40, 20);
  await save({ ...fork, places: ["there"] }, 50);
  const { lines } = await readGraph(shop);
  const continued = async (ofFork: "None" | "Other") =>
    (await continuedLine(running, lines, async ({ id }) => (id === "a" ? "None" : ofFork)))?.id;
  assert.deepEqual([await continued("None"), await continued("Other")], ["a.2", undefined]);
});

test("a fork keeps its line although its Job that could not list has joined a copied disk's", async () => {
  const { shop, save } = storage();
  await save(original, 30);
  await save(fork, 40);
  await save({ ...original, places: ["there"] }, 50);
  await save({ identity: original.identity, places: original.places }, 60);
  const { lines } = await readGraph(shop);
  assert.equal((await continuedLine(running, lines, async () => "Same"))?.id, "a.2");
});

/** The line that the cluster at the original's address continues. It has revision 50, and the stored entries through `sharedIndex`. */
async function lineOfHolder(
  t: TestContext,
  shop: ArchiveStore,
  retainedHistories: readonly MadeArchiver[],
  sharedIndex: number,
): Promise<string | undefined> {
  const { lines } = await readGraph(shop);
  const own = { ...running, retainedHistories: retainedHistories.map(({ history }) => history.id) };
  const client = {
    kv: { get: async () => ({ header: { revision: 50 } }) },
    // A compaction has left no hash to compare.
    maintenance: { hashKv: async () => ({ compactRevision: 50 }) },
  } as unknown as Client;
  const asked = {
    client,
    store: shop,
    signal: t.signal,
    nowMs: Date.now,
    member: { endpoint: "here", clusterId: 1n, revision: 50, applied: 50, possiblyStale: false },
  };
  t.mock.method(
    ArchiveClient.prototype,
    "follow",
    async function* (endpoint: string, { after }: Partial<quoinpb.FollowRequest>) {
      if ((after?.index ?? 0) <= sharedIndex) yield {};
      throw new RpcError(
        9,
        "etcdserver: the member's log has another entry at that index",
        endpoint,
      );
    },
  );
  return (await continuedLine(own, lines, (it, how) => compare(own, it, asked, how)))?.id;
}

test("a hold that a fork has inherited leads back to the first line only with that line's last entry", async (t) => {
  const { shop, archive } = storage();
  const stale = await archive(original, 0, 10);
  await archive(original, 11, 30);
  const forked = await archive(fork, 40, 50);
  const continued = (sharedIndex: number) => lineOfHolder(t, shop, [stale, forked], sharedIndex);
  assert.deepEqual(
    [await continued(29), await continued(30), await continued(50)],
    [undefined, "a", "a.2"],
  );
});

test("a rolled-back data directory with an old hold forks if it lacks the end of a later history", async (t) => {
  const { shop, archive } = storage();
  const stale = await archive(original, 0, 10);
  await archive(original, 11, 30);
  const continued = (sharedIndex: number) => lineOfHolder(t, shop, [stale], sharedIndex);
  assert.deepEqual([await continued(29), await continued(30)], [undefined, "a"]);
});

test("the original keeps its line although a copied disk has begun a later history there", async (t) => {
  const continued = async (copyPlace: string, lastIndex?: number) => {
    const { shop, archive } = storage();
    const retainedHistories = await archive(original, 0, 10);
    await archive({ ...original, places: [copyPlace] }, 11, 30);
    if (lastIndex !== undefined) await retainedHistories.write(lastIndex);
    return await lineOfHolder(t, shop, [retainedHistories], 20);
  };
  assert.equal(await continued("there", 20), "a");
  assert.equal(await continued("there"), "a", "while its archiver pauses");
  assert.equal(await continued("here", 20), "a", "if the copy has the same addresses");
});

test("a rolled-back data directory with its hold forks if it lacks a backup beyond the log", async (t) => {
  const continued = async (revision: number) => {
    const { shop, archive, save } = storage();
    const retainedHistories = await archive(original, 0, 10);
    await save(original, 20, revision);
    return await lineOfHolder(t, shop, [retainedHistories], 50);
  };
  assert.deepEqual([await continued(51), await continued(50)], [undefined, "a"]);
});

test("a fork's inherited hold does not lead back to a line whose last backup it lacks", async (t) => {
  const { shop, archive, save } = storage();
  const retainedHistories = await archive(original, 0, 10);
  await save(original, 20, 60);
  await save(fork, 40, 55);
  assert.equal(await lineOfHolder(t, shop, [retainedHistories], 50), undefined);
});

test("the original keeps its line although a copied disk has saved a later revision there", async (t) => {
  const continued = async (copyPlace: string, lastIndex?: number) => {
    const { shop, archive, save } = storage();
    const retainedHistories = await archive(original, 0, 10);
    await save({ ...original, places: [copyPlace] }, 20, 60);
    if (lastIndex !== undefined) await retainedHistories.write(lastIndex);
    return await lineOfHolder(t, shop, [retainedHistories], 50);
  };
  assert.equal(await continued("there"), "a", "while its archiver pauses");
  assert.equal(await continued("here", 30), "a", "if the copy has the same addresses");
});

test("a copied disk's backup does not hide an earlier one whose writes a rollback has removed", async (t) => {
  const { shop, archive, save } = storage();
  const retainedHistories = await archive(original, 0, 10);
  await save(original, 20, 60);
  await save({ ...original, places: ["there"] }, 30, 40);
  assert.equal(await lineOfHolder(t, shop, [retainedHistories], 50), undefined);
});

test("the original keeps its line after a copied disk with its addresses has stored there and forked", async (t) => {
  const { shop, archive } = storage();
  const retainedHistories = await archive(original, 0, 10);
  await archive(original, 11, 30);
  await retainedHistories.write(20);
  await archive(fork, 40, 50);
  assert.equal(await lineOfHolder(t, shop, [retainedHistories], 20), "a");
});

test("the backup of a Job that could not list does not lead a fork back to the first line", async (t) => {
  const entry = { index: 20, term: 1, checksum: 1, prior: 0 };
  const continued = async (line?: BackupOrigin["line"]) => {
    const { shop, save } = storage();
    await save(original, 10);
    await save({ identity: original.identity, entry, ...(line && { line }) }, 20);
    await save(fork, 40, 60);
    return await lineOfHolder(t, shop, [], 20);
  };
  assert.deepEqual([await continued(), await continued(original.line)], [undefined, "a"]);
});

test("merging does not hide that a log has outlived a diverged one whose start a wrong clock has dated ahead", async () => {
  const merged = async (ends: readonly number[]) => {
    const { shop, archive } = storage();
    const first = await archive(original, 0, 10);
    const known = { parents: [], others: (await readArchive(shop)).histories.map(endOf) };
    const aheadMs = startMs + 8 * dayMs;
    const origin = {
      ...newOrigin("history", await readArchive(shop), aheadMs, known),
      ...restored("b", 20),
    };
    const second = await MadeArchiver.begin(shop, { origin, beginTime: iso(aheadMs) }, 20);
    await second.base(20, { origin });
    await second.write(30);
    for (const end of ends) await first.write(end);
    assert.equal((await mergeSegments(shop, first.history, { nowMs: msOf(600) })).written, 1);
    return shop;
  };
  const outlived = await merged([25, 40, 50, 60]);
  await assert.rejects(reach(outlived), ambiguous);
  await assert.rejects(reach(outlived, { targetTime: iso(msOf(25)) }), ambiguous);
  assert.equal(await reach(outlived, { targetTime: iso(msOf(45)) }), 45);
  assert.equal(await reach(await merged([12, 14])), 30, "a stopping archiver is still no rival");
});

test("a cluster of another name is no successor if the ancestor that it names is stored under its own name", async () => {
  const { memory, save, newest } = storage();
  const { key } = await save(original, 30);
  const child = madeManifest(msOf(40), { lineage: "child", ancestors: [lineage] });
  for (const it of [child, madeManifest(msOf(50))])
    store(memory, { ...it, key: it.key.replace(prefix, "dr/orders/"), ancestors: [lineage] });
  assert.equal(await newest(), key);
});

test("a cluster that keeps writing beside a second drill has diverged, although that drill has superseded the first", async () => {
  for (const sign of ["log", "backup"]) {
    const { archive, save, newest } = storage();
    const first = await archive(original, 0, 30);
    await archive(restored("b", 31), 31, 40);
    await first.write(45);
    await save(restored("c", 50), 50);
    await (sign === "log" ? first.write(60) : save(original, 60));
    await save(restored("c", 50), 70);
    await assert.rejects(newest(), ambiguous, sign);
  }
});

test("retention leaves the log of another line whose only base is damaged", async () => {
  const { memory, shop, archive } = storage();
  await archive(original, 0, 30);
  const [base = assert.fail()] = (await readArchive(shop)).backups;
  await memory.delete(base.key);
  const theirs = memory.keys;
  const own = await archive(restored("b", 40), 40, 50);
  for (const last of [60, 70, 80, 90]) await own.write(last);
  const scope = { prefix, lineage, schedule, history: own.history.id, windowMs: 40_000 };
  await prune(memory, scope, { keepLast: 1 }, msOf(90));
  assert.deepEqual(
    theirs.filter((key) => !memory.objects.has(key)),
    [],
  );
});
