import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { GCProfiler } from "node:v8";
import { rowGarbageCounter } from "../../src/assembly/memory/row-garbage.ts";
import { openRocksEngine } from "../../src/storage/backend/index.ts";

test("rowGarbageCounter collects after many buffers, and leaves no global `gc`", () => {
  const countGarbage = rowGarbageCounter();
  const profiler = new GCProfiler();
  profiler.start();
  for (let i = 0; i < 800; i++) countGarbage(1000);
  const collections = profiler.stop().statistics.length;
  assert.ok(collections >= 100 && collections < 200, `${collections} collections`);
  assert.equal(globalThis.gc, undefined);
});

test("RocksEngine reports the buffers of gets and scans, also those of a snapshot", async (t) => {
  const dir = mkdtempSync(join(tmpdir(), "quoin-rocks-"));
  t.after(() => rmSync(dir, { recursive: true, force: true }));
  let buffers = 0;
  const engine = await openRocksEngine(join(dir, "db"), {
    scanRows: 10,
    onBuffers: (count) => (buffers += count),
  });
  const keys = Array.from({ length: 100 }, (_, i) => Buffer.from([1, i]));
  await engine.write(keys.map((key) => ({ kind: "put", key, value: key })));
  await engine.getMany(keys);
  const snapshot = engine.snapshot();
  for await (const _ of snapshot.scan({ gte: Buffer.from([1]), lt: Buffer.from([2]) }));
  await snapshot.release();
  await engine.close();
  assert.equal(buffers, 300);
});
