// Frees the space of removed rows in a real RocksDB.

import assert from "node:assert/strict";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { createClock, createLogger, noFaults } from "../../../src/io/index.ts";
import { Backend, openRocksEngine } from "../../../src/storage/backend/index.ts";

const mib = 2 ** 20;

async function open(t: TestContext, memtableBytes = mib) {
  const dir = fs.mkdtempSync(join(tmpdir(), "quoin-reclaim-"));
  const merges: Promise<void>[] = [];
  const engine = await openRocksEngine(dir, { memtableBytes, onMerge: (it) => merges.push(it) });
  const ports = { clock: createClock(), faults: noFaults, logger: createLogger() };
  const backend = await Backend.open({ ...ports, engine, onFatal: assert.ifError });
  backend.counted(0, 0);
  t.after(async () => {
    await engine.close();
    fs.rmSync(dir, { recursive: true });
  });
  const put = (rows: number, valueBytes: number): void => {
    for (let main = 1; main <= rows; main++) {
      backend.put(main, 0, false, Buffer.alloc(valueBytes, main));
      backend.commit();
    }
  };
  const remove = async (rows: number): Promise<void> => {
    const ids = Array.from({ length: rows }, (_, i) => ({ main: i + 1, sub: 0, tombstone: false }));
    await backend.remove(ids);
    backend.commit();
  };
  const fileBytes = (): number =>
    fs
      .readdirSync(dir)
      .filter((name) => /\.(sst|log)$/.test(name))
      .reduce((sum, name) => sum + fs.statSync(join(dir, name)).size, 0);
  return { engine, backend, merges, put, remove, fileBytes };
}

for (const [rows, valueBytes] of [
  [100_000, 12],
  [3000, 4100],
  [12, mib],
] as const) {
  test(`rows of ${valueBytes} bytes and leases are not taken for garbage`, async (t) => {
    const { backend, merges, put } = await open(t);
    for (let i = 0; i < 30_000; i++) backend.putRow("lease", Buffer.from(`${i}`), Buffer.alloc(20));
    put(rows, valueBytes);
    await backend.reclaim("asked");
    assert.equal(await backend.reclaim("asked"), false);
    assert.equal(merges.length, 0);
  });
}

test("a third of garbage is merged only on request, and only once", async (t) => {
  const { backend, merges, put, remove, fileBytes } = await open(t, 32 * mib);
  put(192, mib / 16);
  await backend.fence();
  await remove(64);
  assert.equal(await backend.reclaim("automatic"), false);
  assert.equal(await backend.reclaim("asked"), true);
  assert.ok(fileBytes() < 8.1 * mib, `${fileBytes()} bytes`);
  assert.equal(await backend.reclaim("asked"), false);
  assert.equal(merges.length, 1);
});

test("rows that are only in RocksDB's log need no merge", async (t) => {
  const { backend, merges, put, remove, fileBytes } = await open(t, 32 * mib);
  put(128, mib / 16);
  await remove(128);
  await backend.reclaim("asked");
  assert.ok(fileBytes() < mib / 10, `${fileBytes()} bytes`);
  assert.equal(merges.length, 0);
});

test("garbage that is moved to the bottom level in one table is freed", async (t) => {
  const { backend, put, remove, fileBytes } = await open(t, 32 * mib);
  put(128, mib / 16);
  const view = await backend.view();
  await remove(128);
  await backend.fence();
  await view.release();
  await backend.reclaim("asked");
  assert.ok(fileBytes() < mib / 10, `${fileBytes()} bytes`);
});

for (const kind of ["plain", "bulk"] as const) {
  test(`the merge waits for an older ${kind} view, which keeps its rows`, async (t) => {
    const { backend, merges, put, remove, fileBytes } = await open(t, 4 * mib);
    put(128, mib / 16);
    await backend.fence();
    const view = await backend.view(kind);
    await remove(128);
    const reclaimed = backend.reclaim("asked");
    await backend.fence();
    assert.equal((await Array.fromAsync(view.scan("rev"))).flat().length, 128);
    assert.equal(merges.length, 0);
    await view.release();
    await reclaimed;
    assert.ok(fileBytes() < mib / 10, `${fileBytes()} bytes`);
  });
}

test("a closed engine refuses", async (t) => {
  const { backend } = await open(t);
  await backend.retire();
  await assert.rejects(backend.reclaim("asked"), /closed/);
});
