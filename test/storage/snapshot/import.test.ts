import assert from "node:assert/strict";
import { test } from "node:test";
import { makeBolt } from "../../../rigs/made-snapshot.ts";
import { History } from "../../../src/core/mvcc/index.ts";
import type { Row } from "../../../src/ports/index.ts";
import { mvccpb } from "../../../src/proto/index.ts";
import { encodeRevisionKey, revRow } from "../../../src/storage/backend/keys.ts";
import { importSnapshot } from "../../../src/storage/snapshot/index.ts";
import { MemoryDisk } from "../memory-disk.ts";
import { MemoryEngine } from "../memory-engine.ts";

const rev = { gte: Buffer.from("k"), lt: Buffer.from("l") };

const row = (main: number, sub: number, key: string, tombstone = false): Row => [
  encodeRevisionKey(main, sub, tombstone),
  mvccpb.encodeKeyValue(mvccpb.newKeyValue({ key: Buffer.from(key), value: Buffer.from("v") })),
];

async function fileOf(rows: readonly Row[]): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const file = await disk.open("/made.db", { create: true });
  await file.write(
    [
      await makeBolt([
        ["key", rows],
        ["meta", []],
      ]),
    ],
    0,
  );
  return disk;
}

test("importSnapshot gives the history every revision that the engine gets, in order", async () => {
  // More than one page, and more than one batch.
  const rows = Array.from({ length: 5000 }, (_, i) =>
    row(2 + (i >> 1), i & 1, `k${i % 99}`, i % 7 === 0),
  );
  const disk = await fileOf(rows);
  const engine = new MemoryEngine();
  const seen: string[] = [];
  const history: Pick<History, "add"> = {
    add: (main, sub, tombstone, value) =>
      void seen.push(`${main}.${sub} ${tombstone} ${Buffer.from(value).toString("hex")}`),
  };
  const moreRevisions = (last: number): Row[] => [row(last + 1, 0, "more")];
  await importSnapshot(disk, "/made.db", engine, { history, moreRevisions });
  const held: string[] = [];
  for await (const chunk of engine.scan(rev)) {
    for (const [key, value] of chunk) {
      const { main, sub, tombstone } = revRow(key, value);
      held.push(`${main}.${sub} ${tombstone} ${Buffer.from(value).toString("hex")}`);
    }
  }
  assert.equal(held.length, rows.length + 1);
  assert.deepEqual(seen, held);
});

test("importSnapshot names the file when the history refuses a row", async () => {
  const disk = await fileOf([
    row(2, 0, "a"),
    [encodeRevisionKey(3, 0, false), Buffer.from([0x0a, 9])],
  ]);
  const importing = importSnapshot(disk, "/made.db", new MemoryEngine(), {
    history: new History(),
  });
  await assert.rejects(importing, { code: "corrupt", message: /^\/made\.db is damaged: / });
});
