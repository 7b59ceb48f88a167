import assert from "node:assert/strict";
import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { Engines } from "../../src/assembly/disk/engines.ts";
import { ReserveFile } from "../../src/assembly/disk/space-reserve.ts";
import { HeldFolders } from "../../src/io/index.ts";
import type { Engine } from "../../src/ports/index.ts";
import { isEngineDamage } from "../../src/storage/backend/index.ts";
import { memberPorts, tempDir } from "../server/rig.ts";

const mismatch = Object.assign(new Error("block checksum mismatch"), { code: "EIO" });
const key = (text: string): Buffer => Buffer.from(text);

const createEngines = (): Engines =>
  new Engines({
    held: new HeldFolders(),
    logger: memberPorts().logger,
    canWaitForSpace: () => false,
    reserve: new ReserveFile(memberPorts().logger),
    hasBooted: () => false,
    onFatal: assert.ifError,
  });

/** Leaves one live row, and a table of rows that a later table deletes. */
async function fill(engine: Engine): Promise<void> {
  const value = Buffer.alloc(1000, "deleted");
  await engine.write(
    Array.from({ length: 500 }, (_, i) => ({ kind: "put", key: key(`b${i}`), value })),
  );
  await engine.flush();
  await engine.write([
    { kind: "deleteRange", from: key("b"), to: key("c") },
    { kind: "put", key: key("a"), value: key("live") },
  ]);
  await engine.flush();
  await engine.close();
}

async function keysOf(engine: Engine): Promise<string[]> {
  try {
    const keys: string[] = [];
    for await (const rows of engine.scan({ gte: key("a"), lt: key("z") })) {
      for (const [found] of rows) keys.push(Buffer.from(found).toString());
    }
    return keys;
  } finally {
    await engine.close();
  }
}

const tablesOf = async (dir: string): Promise<string[]> =>
  (await readdir(dir)).filter((name) => name.endsWith(".sst")).sort();

test("after an exit for damage, every start finds damage in deleted rows", async () => {
  await using dir = await tempDir();
  const engines = createEngines();
  await fill(await engines.open(dir.path));
  const table = join(dir.path, (await tablesOf(dir.path))[0] as string);
  const bytes = await readFile(table);
  await writeFile(table, bytes.fill(0xff, bytes.length >> 1, (bytes.length >> 1) + 8));
  assert.deepEqual(await keysOf(await engines.open(dir.path)), ["a"], "a scan does not notice");
  engines.beforeExit(mismatch);
  await assert.rejects(createEngines().open(dir.path), isEngineDamage);
  await assert.rejects(createEngines().open(dir.path), isEngineDamage);
});

test("after a false alarm, one start checks the engine and goes on", async () => {
  await using dir = await tempDir();
  const engines = createEngines();
  await fill(await engines.open(dir.path));
  const before = await tablesOf(dir.path);
  engines.beforeExit(mismatch);
  assert.deepEqual(await keysOf(await createEngines().open(dir.path)), ["a"]);
  const checked = await tablesOf(dir.path);
  assert.ok(checked.every((name) => !before.includes(name)));
  assert.deepEqual(await keysOf(await createEngines().open(dir.path)), ["a"]);
  assert.deepEqual(await tablesOf(dir.path), checked);
});
