import assert from "node:assert/strict";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { type TestContext, test } from "node:test";
import { crc32c } from "@node-rs/crc32";
import { makeBolt } from "../../../rigs/storage/made-snapshot.ts";
import { encodeKeyValue } from "../../../src/core/mvcc/index.ts";
import { noLease } from "../../../src/core/types.ts";
import { createDisk } from "../../../src/io/index.ts";
import type { Row } from "../../../src/ports/index.ts";
import { encodeRevisionKey, metaOfBucket } from "../../../src/storage/backend/index.ts";
import { rowKey } from "../../../src/storage/backend/keys.ts";
import { BackendView } from "../../../src/storage/backend/view.ts";
import { hashDatabase, snapshotHash, snapshotStatus } from "../../../src/storage/snapshot/index.ts";
import { MemoryEngine } from "../memory-engine.ts";

const keys = 6000;
const compactRevision = keys + 1;

/** Each key is written once, and half of them again after the compaction. The file takes many reads. */
const revisions = Array.from({ length: 1.5 * keys }, (_, i): Row => {
  const n = i % keys;
  const value = Buffer.alloc(i % 100 === 0 ? 5000 : 700, `${i},`);
  const kv = encodeKeyValue(Buffer.from(`k${n}`), n + 2, i + 2, i < keys ? 1 : 2, value, noLease);
  return [encodeRevisionKey(i + 2, 0, false), kv];
});

const meta = ["finishedCompactRev", "scheduledCompactRev"].map(
  (name): Row => [Buffer.from(name), encodeRevisionKey(compactRevision, 0, false)],
);

const sumOf = (name: string, rows: readonly Row[], seed = 0): number =>
  rows.reduce((sum, [key, value]) => crc32c(value, crc32c(key, sum)), crc32c(name, seed));

async function fileOf(t: TestContext, rows: readonly Row[]): Promise<string> {
  const dir = fs.mkdtempDisposableSync(`${tmpdir()}/quoin-hashes-`);
  t.after(() => dir.remove());
  const path = `${dir.path}/made.db`;
  const buckets = [["key", rows] as const, ["meta", meta] as const];
  fs.writeFileSync(path, await makeBolt(buckets));
  return path;
}

test("the hashes of a file that is larger than the read buffers cover the right rows", async (t) => {
  const path = await fileOf(t, revisions);
  const disk = createDisk();
  for (const again of [10, keys / 2]) {
    const revision = compactRevision + again;
    assert.deepEqual(await snapshotHash(disk, path, { revision }), {
      hash: sumOf("key", revisions.slice(again, keys + again)),
      hashRevision: revision,
      compactRevision,
    });
  }
  const { hash, totalKey } = await snapshotStatus(disk, path);
  assert.deepEqual([hash, totalKey], [sumOf("meta", meta, sumOf("key", revisions)), keys]);
});

test("hashDatabase covers the names of all buckets, and their rows", async () => {
  const rows = revisions.slice(0, 200);
  const engine = new MemoryEngine();
  await engine.write(rows.map(([key, value]) => ({ kind: "put", key: rowKey("rev", key), value })));
  const owner = { measures: undefined, isRetired: () => false, onReleased: () => undefined };
  const view = new BackendView(engine.snapshot(), metaOfBucket([]), owner);
  const upToKeys = sumOf("key", rows, crc32c("alarmauthauthRolesauthUserscluster"));
  assert.equal(
    await hashDatabase(view, crc32c),
    crc32c("leasemembersmembers_removedmeta", upToKeys),
  );
});

test("snapshotHash reuses its read buffers", async (t) => {
  const path = await fileOf(t, revisions);
  const allocate = t.mock.method(Buffer, "allocUnsafeSlow");
  await snapshotHash(createDisk(), path);
  const bytes = allocate.mock.calls.reduce((sum, call) => sum + call.arguments[0], 0);
  assert.ok(bytes < fs.statSync(path).size, `${bytes} bytes were allocated`);
});

test("snapshotHash names a damaged row far into the file", async (t) => {
  const [key, value] = revisions[keys]!;
  const cases: [Row, string][] = [
    [[key, value.subarray(0, -1)], "KeyValue: truncated"],
    [
      [Buffer.concat([key, Buffer.from("x")]), value],
      `${Buffer.from(key).toString("hex")}78 is not a revision key`,
    ],
  ];
  for (const [row, what] of cases) {
    const path = await fileOf(t, revisions.with(keys, row));
    const expected = { code: "corrupt", message: `${path} is damaged: ${what}` };
    await assert.rejects(snapshotHash(createDisk(), path), expected);
  }
});
