// What a restore to a time or a revision makes of other clusters, and a plain restore of an emptied one.

import assert from "node:assert/strict";
import { test } from "node:test";
import { writeRejection } from "../../../src/backup/archive/rejections.ts";
import type { ArchiveTarget } from "../../../src/backup/archive-types.ts";
import { runNewest } from "../../../src/backup/look-up/newest.ts";
import { ownHistories, readGraph } from "../../../src/backup/reading/index.ts";
import { msOf, original, restored, TestBucket, type Writer } from "./bucket.ts";

const cluster = { namespace: "shop", name: "orders" };

const lookUp = ({ job }: TestBucket, target: ArchiveTarget, lineage?: string) =>
  runNewest({ cluster, target, ...(lineage && { lineage }) }, job);

/** A cluster that began empty. It has the lineage of `original`. */
const emptied = (id: string, second: number): Writer => ({
  origin: { identity: { id }, line: { id, since: msOf(second) }, places: ["here"] },
});

const stranger = (second: number): Writer => ({ ...emptied("s", second), lineage: "other" });

const pointsAt: Record<string, (second: number) => ArchiveTarget> = {
  time: (second) => ({ targetTime: new Date(msOf(second)).toISOString() }),
  revision: (second) => ({ targetRevision: second }),
};

for (const [kind, at] of Object.entries(pointsAt)) {
  test(`a ${kind} is refused if another cluster has saved before and after it`, async () => {
    const bucket = new TestBucket();
    const before = await bucket.save(original, 10);
    const { history } = await bucket.archive(stranger(20), 20, 30);
    await bucket.save(original, 40);
    const message = new RegExp(`--key=${before.key} .*\\. --history=${history.id} `);
    await assert.rejects(lookUp(bucket, at(25)), { code: "AmbiguousSource", message });

    for (const chosen of [
      await lookUp(bucket, { ...at(25), history: history.id }),
      await lookUp(bucket, at(25), "other"),
    ])
      assert.deepEqual([chosen.point?.history, chosen.warning], [history.id, undefined]);
  });

  test(`a ${kind} warns of a cluster that only stopped storing, or began later`, async () => {
    for (const second of [10, 40]) {
      const bucket = new TestBucket();
      const save = () => bucket.save(stranger(second), second);
      const earlier = second < 20 ? await save() : undefined;
      await bucket.archive(emptied("b", 20), 20, 30);
      const { key } = earlier ?? (await save());
      assert.match((await lookUp(bucket, at(25))).warning ?? "", new RegExp(`--key=${key} `));
    }
  });

  test(`a ${kind} in a restored copy warns of its parent`, async () => {
    const bucket = new TestBucket();
    const { key } = await bucket.save(original, 10);
    await bucket.archive(restored("b", 20, ["a"]), 20, 30);
    assert.match((await lookUp(bucket, at(25))).warning ?? "", new RegExp(`--key=${key} `));
  });

  test(`a ${kind} warns of a restored copy, which may have run long before its first backup`, async () => {
    const bucket = new TestBucket();
    await bucket.archive(original, 10, 20);
    const { key } = await bucket.save(restored("b", 30, ["a"]), 30);
    assert.match((await lookUp(bucket, at(15))).warning ?? "", new RegExp(`--key=${key} `));
  });

  test(`a ${kind} before, between or after restores in place has no warning`, async () => {
    const bucket = new TestBucket();
    await bucket.archive(original, 10, 20);
    await bucket.archive(restored("b", 30, ["a"], true), 30, 40);
    await bucket.archive(restored("c", 50, ["b", "a"], true), 50, 60);
    for (const second of [15, 35, 55])
      assert.equal((await lookUp(bucket, at(second))).warning, undefined);
  });

  test(`a ${kind} warns of a copy under another name that had begun, and has outlived its source`, async () => {
    const bucket = new TestBucket();
    await (await bucket.archive(original, 10, 20)).write(40);
    const moved = { ...restored("b", 25, ["a"]), prefix: "dr/orders/" };
    await bucket.save(moved, 25);
    assert.equal((await lookUp(bucket, at(35))).warning, undefined);
    await bucket.save(moved, 50);
    assert.match((await lookUp(bucket, at(35))).warning ?? "", /--cluster=dr\/orders /);
    assert.equal((await lookUp(bucket, at(12))).warning, undefined);
  });
}

test("a point in a damaged segment of a replaced cluster is tried", async () => {
  const bucket = new TestBucket();
  const { id } = (await bucket.archive(original, 10, 20)).history;
  await bucket.save(restored("b", 30, ["a"], true), 30);
  const [history] = (await bucket.graph()).own.contents.histories;
  await writeRejection(bucket.placeOf(), id, history!.segments.at(-1)!);
  assert.equal((await lookUp(bucket, { targetRevision: 15 })).point?.history, id);
});

test("a running cluster's histories are told from a twin's by the data's ID", async () => {
  const bucket = new TestBucket();
  const own = (await bucket.archive(original, 10, 40)).history;
  const twin = (await bucket.archive(stranger(20), 20, 50)).history;
  const graph = await readGraph(bucket.placeOf());
  const find = (dataId?: string, history?: string) => {
    const found = ownHistories(graph, { clusterId: own.clusterID, dataId, history });
    return [found.histories.map(({ id }) => id), found.isAmbiguous];
  };
  assert.deepEqual(find("a"), [[own.id], false]);
  assert.deepEqual(find("a", twin.id), [[], false]);
  assert.deepEqual(find(undefined), [[own.id, twin.id], true]);
  // The user may have named the twin's history.
  assert.deepEqual(find(undefined, twin.id), [[twin.id], true]);
});

const withoutId = (id: string, second: number, more = {}): Writer => ({
  origin: { line: { id, since: msOf(second), ...more }, places: ["here"] },
});

const emptyStarts = {
  "its ID": [original, emptied("e", 20)],
  "its writer": [withoutId("a", 0), withoutId("e", 20, { isNew: true })],
} as const;

for (const [witness, [first, second]] of Object.entries(emptyStarts)) {
  for (const kind of ["backup", "log"] as const) {
    test(`a cluster that ${witness} shows as emptied is refused under the same lineage, with a ${kind}`, async () => {
      const bucket = new TestBucket();
      const store = async (writer: Writer, at: number): Promise<string> =>
        kind === "log"
          ? `--history=${(await bucket.archive(writer, at, at + 5)).history.id}`
          : `--key=${(await bucket.save(writer, at)).key}`;
      const message = new RegExp(` ${await store(first, 10)} .*\\. ${await store(second, 20)} `);
      await assert.rejects(bucket.newest(), { code: "AmbiguousSource", message });

      const { key } = await bucket.save(restored("c", 30, ["a"], true), 30);
      assert.equal((await bucket.newest()).manifest?.key, key);
    });
  }
}

test("a rolled-back data directory is not taken for an emptied one", async () => {
  const bucket = new TestBucket();
  await bucket.save(original, 10);
  const line = { id: "a.2", since: msOf(20) };
  const { key } = await bucket.save({ origin: { ...original.origin, line } }, 20, { revision: 5 });
  assert.equal((await bucket.newest()).manifest?.key, key);
});
