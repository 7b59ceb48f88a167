import assert from "node:assert/strict";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { makeSnapshot } from "../../../rigs/storage/made-snapshot.ts";
import { createDisk, noFaults } from "../../../src/io/index.ts";
import type { Disk } from "../../../src/ports/index.ts";
import { openRocksEngine } from "../../../src/storage/backend/index.ts";
import { restoreSnapshot } from "../../../src/storage/snapshot/index.ts";
import { Wal } from "../../../src/storage/wal/index.ts";

const quiet = { debug() {}, info() {}, warn() {}, error() {}, child: () => quiet };

test("restoreSnapshot builds the log in a folder that exists, as a mounted disk's does", async (t) => {
  const dir = fs.mkdtempSync(join(tmpdir(), "quoin-target-"));
  t.after(() => fs.rmSync(dir, { recursive: true, force: true }));
  const path = join(dir, "made.db");
  await makeSnapshot(path, { keys: 10, valueBytes: 10 });
  const walDir = join(dir, "mounted");
  fs.mkdirSync(join(walDir, "lost+found"), { recursive: true });
  fs.mkdirSync(join(walDir, "restoring.0123abcd"));
  const { ino } = fs.statSync(walDir);
  const disk = createDisk();
  const restore = (dataDir: string, change: Partial<Disk> = {}): Promise<unknown> =>
    restoreSnapshot({
      disk: { ...disk, ...change },
      logger: quiet,
      faults: noFaults,
      openEngine: openRocksEngine,
      path,
      dataDir: join(dir, dataDir),
      walDir,
      name: "m1",
      initialCluster: "m1=http://127.0.0.1:1",
      initialClusterToken: "t",
      peerUrls: ["http://127.0.0.1:1"],
    });
  // The log is in place when the member's own rename fails.
  const rename = (from: string, to: string): Promise<void> =>
    to.endsWith("/member") ? Promise.reject(new Error("refused")) : disk.rename(from, to);
  await assert.rejects(restore("none", { rename }), /refused/);
  assert.deepEqual(fs.readdirSync(walDir), ["lost+found"]);
  await restore("first");
  const names = ["0000000000000000-0000000000000000.wal", "lost+found"];
  assert.deepEqual(fs.readdirSync(walDir), names);
  assert.equal(await Wal.exists(disk, walDir), true);
  assert.equal(fs.statSync(walDir).ino, ino);
  await assert.rejects(restore("second"), { code: "exists", message: /exists: it holds 0000/ });
  assert.deepEqual(fs.readdirSync(walDir), names);
});

test("restoreSnapshot takes --wal-dir in any spelling and place", async (t) => {
  const dir = fs.mkdtempSync(join(tmpdir(), "quoin-target-"));
  const before = process.cwd();
  process.chdir(dir);
  t.after(() => {
    process.chdir(before);
    fs.rmSync(dir, { recursive: true, force: true });
  });
  await makeSnapshot("made.db", { keys: 1, valueBytes: 10 });
  // A killed restore left this folder.
  fs.mkdirSync("d4/log.restoring.0123abcd", { recursive: true });
  const disk = createDisk();
  const walDirs = ["journal", "log/", `${dir}/d2/member/wal`, "./d3/member/log/", "d4/log", "d5"];
  for (const [i, walDir] of walDirs.entries()) {
    await restoreSnapshot({
      disk,
      logger: quiet,
      faults: noFaults,
      openEngine: openRocksEngine,
      path: "made.db",
      dataDir: `d${i}`,
      walDir,
      name: "m1",
      initialClusterToken: "t",
      initialCluster: "m1=http://127.0.0.1:1",
      peerUrls: ["http://127.0.0.1:1"],
    });
    assert.equal(await Wal.exists(disk, walDir), true, walDir);
    assert.equal(fs.existsSync(`d${i}/member/snap/db`), true, walDir);
  }
  assert.deepEqual(fs.globSync("**/*restoring*"), []);
});
