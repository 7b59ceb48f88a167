import assert from "node:assert/strict";
import { test } from "node:test";
import { likeEtcds, makeBolt } from "../../../rigs/storage/made-snapshot.ts";
import { History } from "../../../src/core/mvcc/index.ts";
import type { Row } from "../../../src/ports/index.ts";
import { authpb, leasepb, mvccpb } from "../../../src/proto/index.ts";
import { encodeRevisionKey, revRow } from "../../../src/storage/backend/keys.ts";
import {
  Arrival,
  type ImportChanges,
  importArrival,
  importSnapshot,
  SnapshotError,
} from "../../../src/storage/snapshot/index.ts";
import { MemoryDisk } from "../memory-disk.ts";
import { MemoryEngine } from "../memory-engine.ts";

const path = "/made.db";
const everything = { gte: Buffer.from([0]), lt: Buffer.from([255]) };

function row(main: number, sub: number, key: string, tombstone = false, valueBytes = 1): Row {
  const kv = mvccpb.newKeyValue({ key: Buffer.from(key), value: Buffer.alloc(valueBytes, "v") });
  return [encodeRevisionKey(main, sub, tombstone), mvccpb.encodeKeyValue(kv)];
}

/** Several leaves. */
const manyRows = Array.from({ length: 5000 }, (_, i) =>
  row(2 + (i >> 1), i & 1, `k${i % 99}`, i % 7 === 0),
);

const boltOf = (revisions: readonly Row[], roles: readonly Row[] = []): Promise<Buffer> =>
  makeBolt([
    ["authRoles", roles],
    ["key", revisions],
    ["lease", [[Buffer.alloc(8, 1), leasepb.encodeLease(leasepb.newLease({ ttl: 5 }))]]],
    ["meta", []],
  ]);

function targetOf(engine: MemoryEngine): Parameters<typeof importSnapshot>[2] {
  return {
    dir: "/engine",
    openEngine: async () => engine,
    loadEngine: async (_, prefix, chunks) => {
      for await (const rows of chunks) {
        await engine.write(
          rows.map(([key, value]) => ({ kind: "put", key: Uint8Array.of(prefix, ...key), value })),
        );
      }
    },
  };
}

async function rowsIn(engine: MemoryEngine): Promise<Row[]> {
  const rows = (await Array.fromAsync(engine.scan(everything))).flat();
  return rows.map(([key, value]) => [Buffer.from(key), Buffer.from(value)]);
}

async function fromFile(bolt: Buffer, changes: ImportChanges = {}): Promise<Row[]> {
  const disk = new MemoryDisk();
  const engine = new MemoryEngine();
  await (await disk.open(path, { create: true })).write([bolt], 0);
  await importSnapshot(disk, path, targetOf(engine), changes);
  return await rowsIn(engine);
}

async function* inPieces(bytes: Buffer, size: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

async function fromStream(chunks: AsyncIterator<Uint8Array>) {
  const disk = new MemoryDisk();
  const engine = new MemoryEngine();
  const arrival = new Arrival(chunks, await disk.open(path, { create: true }), path);
  await arrival.reachRevisions();
  await importArrival(arrival, targetOf(engine));
  return { rows: await rowsIn(engine), taken: arrival.taken.ids.length };
}

test("importSnapshot gives the history every revision that the engine gets, in order", async () => {
  const seen: string[] = [];
  const history: Pick<History, "add"> = {
    add: (main, sub, tombstone, value) =>
      void seen.push(`${main}.${sub} ${tombstone} ${Buffer.from(value).toString("hex")}`),
  };
  const moreRevisions = (last: number): Row[] => [row(last + 1, 0, "more")];
  const rows = await fromFile(await boltOf(manyRows), { history, moreRevisions });
  const held = rows
    .filter(([key]) => key[0] === "k".charCodeAt(0))
    .map(([key, value]) => revRow(key, value))
    .map((it) => `${it.main}.${it.sub} ${it.tombstone} ${Buffer.from(it.value).toString("hex")}`);
  assert.equal(held.length, manyRows.length + 1);
  assert.deepEqual(seen, held);
});

test("importSnapshot gives the same rows when the disk reads into the buffers of earlier pages", async (t) => {
  const rows = Array.from({ length: 4000 }, (_, i) => row(2 + i, 0, `k${i}`, false, i));
  const bolt = await boltOf(rows);
  const disk = new MemoryDisk();
  const engine = new MemoryEngine();
  const file = await disk.open(path, { create: true });
  await file.write([bolt], 0);
  t.mock.method(disk, "open", async () => file);
  const spares = new Set<ArrayBufferLike>();
  t.mock.method(file, "read", async (at: number, length: number, spare?: Uint8Array) => {
    const bytes = bolt.subarray(at, at + length);
    if (spare === undefined) return bytes;
    spares.add(spare.buffer);
    spare.fill(255).set(bytes);
    return spare.subarray(0, bytes.length);
  });
  await importSnapshot(disk, path, targetOf(engine));
  assert.deepEqual(await rowsIn(engine), await fromFile(bolt));
  assert.ok(spares.size > 0 && spares.size < 16, `${spares.size} buffers for ${bolt.length} bytes`);
});

test("importSnapshot names the file when the history refuses a row", async () => {
  const bad: Row = [encodeRevisionKey(3, 0, false), Buffer.from([0x0a, 9])];
  const importing = fromFile(await boltOf([row(2, 0, "a"), bad]), { history: new History() });
  await assert.rejects(importing, { code: "corrupt", message: /^\/made\.db is damaged: / });
});

const cutShort = Buffer.from([0x0a, 9]);
for (const [bucket, key, value] of [
  ["alarm", cutShort, Buffer.alloc(0)],
  ["auth", Buffer.from("authRevision"), cutShort],
  ["authRoles", Buffer.from("role"), cutShort],
  ["authUsers", Buffer.from("user"), cutShort],
  ["cluster", Buffer.from("downgrade"), cutShort],
  ["lease", Buffer.alloc(8, 1), cutShort],
  ["members", Buffer.from("1"), cutShort],
  ["members_removed", Buffer.from("no ID"), Buffer.from("removed")],
] as const) {
  test(`importSnapshot refuses a row of ${bucket} that would stop the start`, async () => {
    const buckets: [string, Row[]][] = [
      [bucket, [[key, value]]],
      ["key", []],
      ["meta", []],
    ];
    const bolt = await makeBolt(buckets.sort(([a], [b]) => (a < b ? -1 : 1)));
    const message = new RegExp(`row ${key.toString("hex")} of the bucket ${bucket} `);
    await assert.rejects(fromFile(bolt), { code: "corrupt", message });
  });
}

test("importSnapshot refuses quotas that would stop the start", async () => {
  const importing = fromFile(await boltOf([]), { meta: (meta) => ({ ...meta, quotas: cutShort }) });
  await assert.rejects(importing, { code: "corrupt", message: /quotas by prefix/ });
});

test("importArrival loads Quoin's snapshot as it arrives, and etcd's afterwards", async () => {
  const bolt = await boltOf(manyRows);
  const expected = await fromFile(bolt);
  for (const size of [1000, 4096, 70_001, bolt.length]) {
    const { rows, taken } = await fromStream(inPieces(bolt, size));
    assert.deepEqual(rows, expected);
    assert.ok(taken > 3, `${taken} leaves`);
  }
  assert.deepEqual(await fromStream(likeEtcds([bolt])), { rows: expected, taken: 0 });
});

const name = encodeRevisionKey(1, 0, true);
for (const [what, revisions, roles, isTaken] of [
  ["no revisions", [], [], false],
  [
    "a role that is named like a revision",
    manyRows,
    [[name, authpb.encodeRole(authpb.newRole({ name }))]],
    false,
  ],
  [
    "a row that is too large to hold",
    [...manyRows, row(9000, 0, "large", false, 17 << 20), row(9001, 0, "last")],
    [],
    true,
  ],
] as const) {
  test(`importArrival gives the rows of the file: ${what}`, async () => {
    const bolt = await boltOf(revisions, roles);
    const { rows, taken } = await fromStream(inPieces(bolt, 1 << 20));
    assert.deepEqual(rows, await fromFile(bolt));
    assert.equal(taken > 0, isTaken);
  });
}

test("importArrival refuses a damaged or cut stream, unless the file gives the same rows", async () => {
  const bolt = await boltOf(manyRows.slice(0, 2600));
  const orRefusal = (rows: Promise<Row[]>): Promise<Row[] | "refused"> =>
    rows.catch((error: unknown) => {
      if (error instanceof SnapshotError) return "refused";
      throw error;
    });
  const streamed = (bytes: Buffer) =>
    orRefusal(fromStream(inPieces(bytes, 30_000)).then(({ rows }) => rows));
  let refusals = 0;
  for (let page = 0; page < bolt.length; page += 4096) {
    assert.equal(await streamed(bolt.subarray(0, page + 100)), "refused", `cut in ${page}`);
    if (page > 4096 && bolt.readUInt32LE(page) !== page / 4096) continue;
    // The page's header, its first two elements and its last.
    const last = 16 * bolt.readUInt16LE(page + 10);
    for (const at of [0, 8, 10, 11, 12, 15, 16, 20, 24, 28, 40, last + 8]) {
      const changed = Buffer.from(bolt);
      changed.writeUInt8(bolt.readUInt8(page + at) ^ 1, page + at);
      const rows = await streamed(changed);
      if (rows === "refused") refusals++;
      else assert.deepEqual(rows, await orRefusal(fromFile(changed)), `byte ${at} of ${page}`);
    }
  }
  assert.ok(refusals > 20, `${refusals} refusals`);
});

test("a snapshot that was bumped beyond revision 2^53 is refused with its revision", async () => {
  const [bumped, value] = row(2 ** 60, 0, "k");
  const bolt = await makeBolt([
    ["key", [...manyRows, [bumped, value]]],
    ["meta", [[Buffer.from("scheduledCompactRev"), bumped]]],
  ]);
  const refusal = /is 1152921504606846976, but Quoin counts only up to 2\^53-1/;
  await assert.rejects(fromFile(bolt), refusal);
  await assert.rejects(fromStream(inPieces(bolt, 30_000)), refusal);
  await assert.rejects(fromFile(await boltOf([[bumped, value]])), refusal);
});
