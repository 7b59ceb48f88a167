import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { after, test } from "node:test";
import { deflateRawSync, gzipSync, zstdCompressSync } from "node:zlib";
import { makeSnapshot } from "../../../rigs/storage/made-snapshot.ts";
import { snapshotFileWork } from "../../../src/assembly/offline/snapshot-work.ts";
import { decompressed } from "../../../src/backup/stream.ts";

const dir = fs.mkdtempSync(join(tmpdir(), "quoin-packed-"));
after(() => fs.rmSync(dir, { recursive: true, force: true }));
const plainPath = join(dir, "plain");
await makeSnapshot(plainPath, { keys: 300, valueBytes: 2000 });
const plain = fs.readFileSync(plainPath);
const work = snapshotFileWork();
const ignore = (): void => undefined;

/** A zip's first entry, and `restBytes` in place of the other entries and the directory. */
function zip(method: number, data: Buffer, restBytes: number, flags = 0): Buffer {
  const header = Buffer.alloc(30);
  header.write("PK\x03\x04");
  header.writeUInt16LE(flags, 6);
  header.writeUInt16LE(method, 8);
  if (flags === 0) header.writeUInt32LE(data.byteLength, 18);
  header.writeUInt16LE(4, 26);
  header.writeUInt16LE(5, 28);
  return Buffer.concat([header, Buffer.from("s.dbextra"), data, randomBytes(restBytes)]);
}

function stored(name: string, bytes: Buffer): string {
  fs.writeFileSync(join(dir, name), bytes);
  return join(dir, name);
}

const restore = (path: string): Promise<number> =>
  work.restore(
    {
      path,
      dataDir: `${path}.data`,
      walDir: undefined,
      name: "m",
      initialCluster: "m=http://m:1",
      peerUrls: ["http://m:1"],
      initialClusterToken: "t",
      skipHashCheck: false,
      revisionBump: 0,
      markCompacted: false,
    },
    ignore,
    new AbortController().signal,
  );

const packed: Record<string, Buffer> = {
  gzip: gzipSync(plain),
  zstd: zstdCompressSync(plain),
  "zip with its sizes after the data": zip(8, deflateRawSync(plain), 100, 8),
  "zip with more entries": zip(8, deflateRawSync(plain), 3 << 20),
  "zip without compression": zip(0, plain, 1 << 20),
};

for (const [name, bytes] of Object.entries(packed)) {
  test(`status, restore and a backup's download read ${name}`, async () => {
    const path = stored(name, bytes);
    assert.deepEqual(await work.status(path, ignore), await work.status(plainPath, ignore));
    assert.equal(await restore(path), 301);
    assert.deepEqual(fs.globSync("**/quoin-unpacked.*", { cwd: `${path}.data` }), []);
    const hashes: string[] = [];
    const chunks = await Array.fromAsync(
      decompressed(Readable.from([bytes]), (it) => hashes.push(it.sha256)),
    );
    assert.ok(Buffer.concat(chunks).equals(plain));
    assert.deepEqual(hashes, [createHash("sha256").update(bytes).digest("hex")]);
  });

  test(`a restore refuses a cut-off ${name}, and leaves nothing`, async () => {
    const path = stored(`cut ${name}`, bytes.subarray(0, 200));
    await assert.rejects(restore(path), { code: "corrupt", message: /cut (g?zip|zstd)/ });
    assert.equal(fs.existsSync(`${path}.data`), false);
  });
}

test("a zip that cannot be read is called a zip", async () => {
  const unreadable = [zip(8, plain, 0, 1), zip(14, plain, 0), zip(0, Buffer.alloc(0), 99)];
  for (const bytes of [...unreadable, Buffer.from("PK\x03\x04")]) {
    await assert.rejects(work.status(stored("odd", bytes), ignore), /is a zip file.*Unpack it/);
  }
});

test("status names TMPDIR if it cannot unpack there", async (t) => {
  const { env } = process;
  const before = tmpdir();
  env["TMPDIR"] = join(dir, "absent");
  t.after(() => Object.assign(env, { TMPDIR: before }));
  await assert.rejects(work.status(stored("small", gzipSync(plain)), ignore), /Set TMPDIR/);
});

test("a copy of member/snap/db is called a folder, with the command that recovers", async () => {
  const path = join(dir, "db");
  fs.mkdirSync(path);
  await assert.rejects(restore(path), /is a folder.*force-new/);
  await assert.rejects(work.status(path, ignore), /is a folder.*force-new/);
});
