import assert from "node:assert/strict";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { makeSnapshot } from "../../../rigs/storage/made-snapshot.ts";
import { createDisk, noFaults } from "../../../src/io/index.ts";
import { openRocksEngine } from "../../../src/storage/backend/index.ts";
import { restoreSnapshot } from "../../../src/storage/snapshot/index.ts";
import { silent } from "../../server/rig.ts";

const openFiles = (dir: string): string[] =>
  fs
    .readdirSync("/proc/self/fd")
    .filter((fd) => fs.existsSync(`/proc/self/fd/${fd}`))
    .map((fd) => fs.readlinkSync(`/proc/self/fd/${fd}`))
    .filter((path) => path.startsWith(dir));

const optionsIn = (dir: string) => ({
  disk: createDisk(),
  logger: silent,
  faults: noFaults,
  openEngine: openRocksEngine,
  path: `${dir}/made.db`,
  dataDir: `${dir}/data`,
  name: "m1",
  initialClusterToken: "test",
  initialCluster: "m1=http://127.0.0.1:1",
  peerUrls: ["http://127.0.0.1:1"],
});

for (const text of ['{"voters"', "/made/0000000150", "members_removed", "consistent_index"]) {
  test(`a restore reports the wrong hash, and not the damage near ${text}`, async () => {
    using dir = fs.mkdtempDisposableSync(`${tmpdir()}/quoin-source-`);
    const options = optionsIn(dir.path);
    await makeSnapshot(options.path, { keys: 300, valueBytes: 500 });
    const bytes = fs.readFileSync(options.path);
    const at = bytes.indexOf(text);
    fs.writeFileSync(options.path, bytes.fill(0xff, at - 1, at + 1));
    await assert.rejects(restoreSnapshot(options), { code: "hash" });
    const stream = async function* (): AsyncGenerator<Uint8Array> {
      for (let from = 0; from < bytes.length; from += 5000) yield bytes.subarray(from, from + 5000);
      throw new Error("the stream's own check");
    };
    await assert.rejects(restoreSnapshot({ ...options, stream: stream() }), /own check/);
    assert.deepEqual([fs.readdirSync(dir.path), openFiles(dir.path)], [["made.db"], []]);
  });
}

test("a restore stops reading its stream when it is aborted", async () => {
  using dir = fs.mkdtempDisposableSync(`${tmpdir()}/quoin-source-`);
  const options = optionsIn(dir.path);
  await makeSnapshot(options.path, { keys: 5000, valueBytes: 100 });
  const bytes = fs.readFileSync(options.path);
  const stop = new AbortController();
  let read = 0;
  let isClosed = false;
  const stream = async function* (): AsyncGenerator<Uint8Array> {
    try {
      for (; read < bytes.length; read += 5000) {
        if (read > bytes.length / 3) stop.abort(new Error("enough"));
        yield bytes.subarray(read, read + 5000);
      }
    } finally {
      isClosed = true;
    }
  };
  await assert.rejects(
    restoreSnapshot({ ...options, stream: stream(), signal: stop.signal }),
    /enough/,
  );
  assert.ok(isClosed && read < bytes.length / 2, `${read} of ${bytes.length} bytes were read`);
  assert.deepEqual([fs.readdirSync(dir.path), openFiles(dir.path)], [["made.db"], []]);
});

test("a file with two durable writes at once leaves no descriptor open", async () => {
  using dir = fs.mkdtempDisposableSync(`${tmpdir()}/quoin-source-`);
  const file = await createDisk().open(`${dir.path}/table`, { create: true });
  await Promise.all([0, 1].map((at) => file.writeDurably([Buffer.of(at)], at)));
  assert.equal(openFiles(dir.path).length, 2);
  await file.close();
  assert.deepEqual(openFiles(dir.path), []);
});
