// One case for each check of a data directory. mutants.ts names these tests.

import assert from "node:assert/strict";
import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { type Index, type MemberId, term } from "../../../src/core/types.ts";
import { createDisk } from "../../../src/io/index.ts";
import type { Engine } from "../../../src/ports/index.ts";
import { readDataDir } from "../../../src/server/boot/data-dir.ts";
import { importReceived, storeReceived } from "../../../src/server/snapshots/install.ts";
import { isEngineDamage, openRocksEngine } from "../../../src/storage/backend/index.ts";
import { inspectFolder } from "../../../src/storage/backend/rocks-folder.ts";
import { Snapshotter } from "../../../src/storage/snapshot/index.ts";
import { fragmentsOf, readRecords } from "../../../src/storage/tables/log-file.ts";
import { RecordWriter } from "../../../src/storage/wal/format.ts";
import { readLog } from "../../../src/storage/wal/index.ts";
import { memberPorts, put } from "../../server/rig.ts";
import { fragmentStarts, frameStarts } from "./cases.ts";
import {
  type Files,
  isEngineLog,
  isManifest,
  isSegment,
  isTable,
  pathsOf,
  readFiles,
  writeFiles,
} from "./files.ts";
import { live } from "./life.ts";

const folder = mkdtempDisposableSync(join(tmpdir(), "quoin-checks-"));
after(() => folder.remove());
const dir = join(folder.path, "case");

/** Writes the files with one of them changed or, for undefined, missing. */
function damage(files: Files, path: string, change: (bytes: Buffer) => Buffer | undefined): void {
  const changed = change(Buffer.from(files.get(path) as Buffer));
  const others = [...files].filter(([other]) => other !== path);
  writeFiles(dir, new Map(changed === undefined ? others : [...others, [path, changed]]));
}

const flip = (at: number, bits: number) => (bytes: Buffer) =>
  bytes.fill((bytes[at] as number) ^ bits, at, at + 1);

/** Runs `make` once, for the first test that needs its result. */
function once<T>(make: () => Promise<T>): () => Promise<T> {
  let made: Promise<T> | undefined;
  return () => (made ??= make());
}

/** `flushed` has the rows a and b in two tables, and c in a log. `flushing` has not yet named the table of b. */
const engines = once(async () => {
  const source = join(folder.path, "engine");
  const engine = await openRocksEngine(source);
  const write = (key: string) =>
    engine.write([{ kind: "put", key: Buffer.from(key), value: Buffer.of(1) }]);
  await write("a");
  await engine.flush();
  await write("b");
  const before = readFiles(source);
  await engine.flush();
  await write("c");
  await engine.close();
  const flushed = readFiles(source);
  const undone = [...before].filter(([path]) => isEngineLog(path) || isManifest(path));
  const manifest = pathsOf(flushed, isManifest)[0] as string;
  return { flushed, flushing: new Map([...flushed, ...undone]), manifest };
});

async function keysOf(opening: Promise<Engine>): Promise<string> {
  const engine = await opening;
  const chunks = await Array.fromAsync(
    engine.scan({ gte: Buffer.from("a"), lt: Buffer.from("z") }),
  );
  await engine.close();
  return chunks
    .flat()
    .map(([key]) => Buffer.from(key))
    .join("");
}

const refusesFolder = (reason: RegExp): Promise<void> =>
  assert.rejects(
    inspectFolder(dir),
    (error: Error) => isEngineDamage(error) && reason.test(error.message),
  );

test("a MANIFEST record of an unknown type is refused before RocksDB can spin on it", async () => {
  const { flushed, manifest } = await engines();
  damage(flushed, manifest, (bytes) => flip((fragmentStarts(bytes)[2] as number) + 6, 4)(bytes));
  await refusesFolder(/type 5/);
});

test("a MANIFEST record with a wrong checksum is refused", async () => {
  const { flushed, manifest } = await engines();
  damage(flushed, manifest, flip(20, 1));
  await refusesFolder(/checksum/);
});

test("a shortened MANIFEST is refused, and RocksDB deletes no table", async () => {
  const { flushed, manifest } = await engines();
  const starts = fragmentStarts(flushed.get(manifest) as Buffer);
  // The last two records belong to the second flush.
  const lost = starts.at(-2) as number;
  for (const change of [
    flip(lost + 5, 4),
    (it: Buffer) => it.subarray(0, lost),
    (it: Buffer) => it.fill(0, lost),
  ]) {
    damage(flushed, manifest, change);
    await assert.rejects(keysOf(openRocksEngine(dir)), /does not name the table/);
    assert.deepEqual(pathsOf(readFiles(dir), isTable), pathsOf(flushed, isTable));
  }
});

test("an engine that a crash has interrupted in a flush opens whole, whatever part of the edit was written", async () => {
  const { flushed, flushing, manifest } = await engines();
  const whole = flushed.get(manifest) as Buffer;
  for (let size = flushing.get(manifest)!.length; size <= whole.length; size += 11) {
    damage(flushing, manifest, () => whole.subarray(0, size));
    assert.equal(await keysOf(openRocksEngine(dir)), "abc");
  }
});

test("a missing table is refused", async () => {
  const { flushed } = await engines();
  damage(flushed, pathsOf(flushed, isTable)[0] as string, () => undefined);
  await refusesFolder(/which is missing/);
});

test("an engine without CURRENT is refused", async () => {
  damage((await engines()).flushed, "CURRENT", () => undefined);
  await refusesFolder(/no file CURRENT/);
});

test("a CURRENT that names no MANIFEST is refused", async () => {
  damage((await engines()).flushed, "CURRENT", flip(9, 1));
  await refusesFolder(/does not name a MANIFEST/);
});

for (const readOnly of [false, true]) {
  test(`RocksDB's logs are not replayed across a gap, ${readOnly ? "by a reader" : "by a member"}`, async () => {
    const { flushing } = await engines();
    damage(flushing, pathsOf(flushing, isEngineLog)[0] as string, () => Buffer.alloc(0));
    const before = readFiles(dir);
    assert.equal(await keysOf(openRocksEngine(dir, { readOnly })), "a");
    if (readOnly)
      assert.deepEqual(
        pathsOf(before, isEngineLog).map((it) => readFileSync(join(dir, it))),
        pathsOf(before, isEngineLog).map((it) => before.get(it)),
      );
  });
}

test("RocksDB's logs are dropped if one has a record of an unknown type", async () => {
  const { flushing } = await engines();
  damage(flushing, pathsOf(flushing, isEngineLog)[1] as string, flip(6, 4));
  assert.match((await inspectFolder(dir))?.flaw ?? "", /type 5/);
  assert.equal(await keysOf(openRocksEngine(dir)), "a");
});

/** The flaw of a file with one record in three blocks. */
function flawOf(change: (bytes: Buffer) => Buffer): Promise<string | undefined> {
  const path = join(folder.path, "records");
  writeFileSync(path, change(Buffer.concat([...fragmentsOf(Buffer.alloc(70_000, 1))])));
  return readRecords(path, 0, () => undefined);
}

test("zeros may end a file of RocksDB's records, but no record may follow them", async () => {
  assert.equal(await flawOf((bytes) => bytes.fill(0, 32_768)), undefined);
  assert.match((await flawOf((bytes) => bytes.fill(0, 0, 512))) ?? "", /follows zeros/);
});

test("a record of RocksDB may pass the end of its file, but not the end of its block", async () => {
  assert.equal(await flawOf((bytes) => bytes.subarray(0, 40_000)), undefined);
  assert.match((await flawOf(flip(5, 128))) ?? "", /too long/);
});

const segment = "member/wal/0000000000000000-0000000000000000.wal";

/** Reads a segment with these records and zeros after them. `change` gets the beginning of each of them. */
function readChanged(
  write: (writer: RecordWriter) => void,
  change: (bytes: Buffer, starts: number[]) => void,
) {
  const writer = new RecordWriter(0);
  writer.crcRecord();
  writer.metadata(Buffer.of(8, 1, 16, 1));
  writer.snapshot({ index: 0 as Index, term: term(0), confState: undefined });
  write(writer);
  change(writer.bytes, frameStarts(writer.bytes).slice(3));
  writeFiles(dir, new Map([[segment, writer.bytes]]));
  return readLog(createDisk(), join(dir, "member/wal"), (valid) => valid[0]!);
}

const entry = (index: number, data: Buffer) =>
  ({ type: 0, term: term(2), index: index as Index, data }) as const;
const hardState = (commit: number) => ({
  term: term(2),
  vote: 0n as MemberId,
  commit: commit as Index,
});

test("a WAL record whose changed length reaches into the zeros is no torn write", async () => {
  const reading = readChanged(
    (writer) => writer.entry(entry(1, Buffer.from("value"))),
    (bytes, [first]) => flip((first as number) + 1, 16)(bytes),
  );
  await assert.rejects(reading, { name: "WalError", kind: "corrupt" });
});

test("a WAL record whose length has become zero is not the end of the log", async () => {
  const reading = readChanged(
    (writer) => writer.entry(entry(1, Buffer.from("value"))),
    (bytes, [first = 0]) => bytes.fill(0, first, first + 8),
  );
  await assert.rejects(reading, /has no length/);
});

test("a changed WAL record that merely ends with zeros in a new sector is no torn write", async () => {
  const reading = readChanged(
    (writer) => {
      writer.entry(entry(1, Buffer.alloc(600).fill(1, 0, 300)));
      writer.entry(entry(2, Buffer.from("value")));
    },
    (bytes) => flip(200, 1)(bytes),
  );
  await assert.rejects(reading, /checksum is wrong/);
});

test("an entry whose type has changed is not read as a hard state", async () => {
  const reading = readChanged(
    (writer) => {
      writer.hardState(hardState(0));
      writer.entry(entry(1, Buffer.from("value")));
    },
    (bytes, [, second]) => flip((second as number) + 9, 1)(bytes),
  );
  await assert.rejects(reading, /the term falls/);
});

test("a hard state whose type has changed is not read as an entry", async () => {
  const reading = readChanged(
    (writer) => {
      for (const index of [1, 2]) writer.entry(entry(index, Buffer.from("value")));
      writer.hardState(hardState(1));
    },
    (bytes, [, , third]) => flip((third as number) + 9, 1)(bytes),
  );
  await assert.rejects(reading, /has no term/);
});

/** A member after twenty puts. In `behind`, a power loss has taken them from the engine. */
const members = once(async () => {
  const source = join(folder.path, "member");
  await live(source, {}, async () => undefined);
  const empty = readFiles(source);
  await live(source, {}, async (member) => {
    for (let i = 0; i < 20; i++) await put(member, `k${i}`, "v".repeat(300));
  });
  const stopped = readFiles(source);
  return {
    stopped,
    behind: new Map([...empty, ...[...stopped].filter(([path]) => isSegment(path))]),
  };
});

const start = (): Promise<number> => live(dir, {}, async (member) => member.kv.revision);
const zeroSector = (at: number) => (bytes: Buffer) => bytes.fill(0, at, at + 512);

test("a start refuses a log that is shorter than its engine before it cuts the log", async () => {
  damage((await members()).stopped, segment, zeroSector(2048));
  const before = readFiles(dir).get(segment);
  await assert.rejects(start(), { code: "mismatch" });
  assert.deepEqual(readFiles(dir).get(segment), before);
});

test("a start refuses a log with another entry at the engine's applied index", async () => {
  const { stopped } = await members();
  writeFiles(dir, stopped);
  const engine = await openRocksEngine(join(dir, "member/snap/db"));
  await engine.write([
    { kind: "put", key: Buffer.from("zterm"), value: Buffer.of(0, 0, 0, 0, 0, 0, 0, 9) },
  ]);
  await engine.close();
  await assert.rejects(start(), { code: "mismatch", message: /of term 9/ });
});

test("the only voter refuses a gap in its log that later commits follow", async () => {
  const { behind } = await members();
  const bytes = behind.get(segment) as Buffer;
  const recordStart = frameStarts(bytes).find((at) => at > 2048) as number;
  for (const change of [zeroSector(2048), (it: Buffer) => it.fill(0, recordStart, 3072)]) {
    damage(behind, segment, change);
    await assert.rejects(start(), { code: "corrupt", message: /has a gap/ });
  }
});

test("a recovery refuses such a gap too, and does not drop the later writes", async () => {
  damage((await members()).behind, segment, zeroSector(2048));
  const openEngineReadOnly = (path: string) => openRocksEngine(path, { readOnly: true });
  const read = readDataDir(dir, { ...memberPorts(), openEngineReadOnly });
  await assert.rejects(read, { code: "damaged", message: /has a gap/ });
});

test("a start keeps a copy of the bytes after a torn write", async () => {
  const { behind } = await members();
  const last = frameStarts(behind.get(segment) as Buffer).at(-2) as number;
  damage(behind, segment, (bytes) =>
    bytes.fill(0, last, last + 512 - (last % 512)).fill("rest", last + 1024, last + 1028),
  );
  assert.equal(await start(), 20);
  assert.ok(readFileSync(join(dir, "member/wal/cut-off.broken")).includes("rest"));
});

test("a received snapshot file that has changed on the disk is not installed", async () => {
  writeFiles(dir, (await members()).stopped);
  const file = await live(dir, {}, async (member) => {
    const source = await member.reads.snapshot();
    const chunks = await Array.fromAsync(source.chunks());
    await source.release();
    // A leader sends no sha256.
    return Buffer.concat(chunks).subarray(0, -32);
  });
  const snapDir = join(dir, "member/snap");
  const ports = memberPorts();
  const snapshotter = new Snapshotter(ports.disk, ports.logger, snapDir);
  const received = { snapshotter, snapDir, at: 99 as Index };
  // Without space, it is stored as a file.
  const disk = { ...ports.disk, freeBytes: async () => 0 };
  await storeReceived(received, { ...ports, disk }, ReadableStream.from([file]));
  const install = () =>
    importReceived(received, ports, { stopping: undefined, withHistory: false });
  await install();
  const path = (await snapshotter.databasePath(received.at)) as string;
  writeFileSync(path, flip(file.indexOf("vvvv"), 1)(readFileSync(path)));
  await assert.rejects(install(), { code: "hash" });
});
