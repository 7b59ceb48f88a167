import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";
import { LoopDisk, obstacle } from "../../rigs/machine/loop-disk.ts";
import { createClock, createDisk } from "../../src/io/index.ts";
import { Backend, openRocksEngine } from "../../src/storage/backend/index.ts";
import { Wal, type WalSnapshot } from "../../src/storage/wal/index.ts";

const quiet = { debug() {}, info() {}, warn() {}, error() {}, child: () => quiet };
const faults = { hit: () => undefined };

test("after a power loss the WAL has all it acknowledged and the engine all below the fence", {
  skip: obstacle(),
}, async (t) => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "quoin-power-"));
  const disk = new LoopDisk(folder, 256 * 1024 * 1024);
  const mounted = await disk.up();
  const child = spawn(
    process.execPath,
    [path.join(import.meta.dirname, "power-writer.ts"), `${mounted}/member`],
    {
      stdio: ["ignore", "pipe", "ignore"],
    },
  );
  const exited = new Promise((resolve) => child.on("exit", resolve));
  t.after(async () => {
    child.kill("SIGKILL");
    await exited;
    await disk.down();
    fs.rmSync(folder, { recursive: true });
  });
  let durable = 0;
  let fenced = 0;
  let cut = false;
  let rest = "";
  for await (const chunk of child.stdout) {
    const lines = (rest + String(chunk)).split("\n");
    rest = lines.pop() as string;
    for (const line of lines) {
      if (line.startsWith("W")) durable = Number(line.slice(2));
      else fenced = Number(line.slice(2));
    }
    if (!cut && durable >= 1700 && fenced > 0) {
      disk.cutPower(mounted);
      cut = true;
    }
  }
  child.kill("SIGKILL");
  await exited;
  await disk.down();
  const dir = `${await disk.up()}/member`;

  const options = { disk: createDisk(), faults, logger: quiet, nowMs: () => 0 };
  const oldest = (valid: readonly WalSnapshot[]): WalSnapshot => valid[0] as WalSnapshot;
  const { wal, contents } = await Wal.open(options, `${dir}/wal`, oldest);
  await wal.close();
  const last = contents.entries.length;
  assert.ok(last >= durable, `the log ends at ${last}, ${durable} was acknowledged`);
  const engine = await openRocksEngine(`${dir}/snap/db`);
  const clock = createClock();
  const onFatal = (error: Error): void => assert.fail(error);
  const backend = await Backend.open({ engine, clock, faults, logger: quiet, onFatal });
  const applied = backend.meta.appliedIndex;
  assert.ok(applied >= fenced, `applied ${applied}, the fence had reached ${fenced}`);
  assert.ok(applied <= last, `applied ${applied} is beyond the log's ${last}`);
  let next = 2;
  for await (const rows of backend.scanRev({ main: 0, sub: 0 })) {
    for (const row of rows) {
      assert.equal(row.main, next++);
      assert.deepEqual(Buffer.from(row.value), contents.entries[row.main - 2]?.data);
    }
  }
  assert.equal(next - 2, applied, "rows are those of the applied index, without a hole");
  await backend.close();
  t.diagnostic(`entries ${last} (acknowledged ${durable}), applied ${applied}, fence ${fenced}`);
});
