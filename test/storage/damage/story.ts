// Runs a member through random writes, and keeps its data directory as each way of ending would leave it.

import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import RocksDB from "rocksdb-native";
import { seededRandom } from "../../../rigs/random.ts";
import { index } from "../../../src/core/types.ts";
import { createDisk } from "../../../src/io/index.ts";
import type { Random } from "../../../src/ports/index.ts";
import type { Member, MemberOptions } from "../../../src/server/index.ts";
import type { BackendMeta } from "../../../src/storage/backend/index.ts";
import {
  prepareEngineDir,
  restoreSnapshot,
  Snapshotter,
  seal,
  swapEngineDir,
  writePast,
} from "../../../src/storage/snapshot/index.ts";
import { Wal } from "../../../src/storage/wal/index.ts";
import { memberPorts } from "../../server/rig.ts";
import {
  type Files,
  isEngineLog,
  isManifest,
  isTable,
  pathsOf,
  readFiles,
  writeFiles,
} from "./files.ts";
import { live, walSegmentBytes } from "./life.ts";
import { Model, type State } from "./model.ts";

export interface Moment {
  readonly files: Files;
  /** How many writes were acknowledged. */
  readonly writes: number;
  /** Tables of an unfinished flush or merge. Every open deletes them. */
  readonly leftovers: readonly string[];
  /** Set if the WAL ends with a torn write. */
  readonly torn?: { readonly path: string; readonly from: number };
}

export interface Crash extends Moment {
  /** The files after one more write, which a power loss can tear. */
  readonly next: Files;
}

export interface Story {
  readonly options: Partial<MemberOptions>;
  /** The state after each number of writes. */
  readonly states: readonly State[];
  readonly stops: readonly Moment[];
  readonly crashes: readonly Crash[];
  /** Killed while it installed a snapshot. */
  readonly install: Moment;
  /** The writes before the restore, or 0. Their crashes belong to another data directory. */
  readonly restoredAt: number;
}

const lives = 3;
const crashesOfLife = 4;

export async function tell(seed: number, folder: string): Promise<Story> {
  const random = seededRandom(seed);
  const dataDir = join(folder, "story");
  const snapshot = join(folder, "saved.db");
  rmSync(dataDir, { recursive: true, force: true });
  // A start with a checkpoint reads few rows, so it finds damage in a table only later.
  const options = { snapshotCount: 40, checkpointRows: random.below(2) === 0 ? 10 : undefined };
  const model = new Model(random);
  const states = [model.state];
  const stops: Moment[] = [];
  const crashes: Crash[] = [];
  const write = async (member: Member, count: number): Promise<void> => {
    for (let i = 0; i < count; i++) {
      await model.step(member);
      states.push(model.state);
    }
  };
  const momentOf = async (files: Files, writes: number): Promise<Moment> => ({
    files,
    writes,
    leftovers: await leftoversIn(files, join(folder, "opened")),
  });
  let meta!: BackendMeta;
  let restoredAt = 0;
  for (let life = 1; life <= lives; life++) {
    const isRestored = life === 1 && random.below(3) === 0;
    meta = await live(dataDir, options, async (member) => {
      for (let i = 0; i < crashesOfLife; i++) {
        await write(member, 5 + random.below(30));
        const flushing = random.below(3) === 0 ? await flush(member, dataDir) : undefined;
        await write(member, 3);
        // The engine is written in the background, so it may lack the last writes.
        await (await member.state.backend.view()).release();
        await write(member, random.below(4));
        const files = readFiles(dataDir);
        await write(member, 1);
        const next = readFiles(dataDir);
        crashes.push({ ...(await momentOf(flushing?.(files) ?? files, states.length - 2)), next });
      }
      await save(member, snapshot);
      return member.state.backend.meta;
    });
    if (isRestored) {
      await restore(snapshot, dataDir);
      restoredAt = states.length - 1;
    } else if (life === 1) await renameEngine(dataDir, random);
    stops.push(await momentOf(readFiles(dataDir), states.length - 1));
  }
  const [old, newest] = stops.slice(-2) as [Moment, Moment];
  const received = random.below(2) === 0 ? engineOf(newest.files) : readFileSync(snapshot);
  writeFiles(dataDir, old.files);
  await beginInstall(dataDir, meta, received);
  const install = { files: readFiles(dataDir), writes: newest.writes, leftovers: old.leftovers };
  return { options, states, stops, crashes, install, restoredAt };
}

/**
 * Flushes the engine. Resolves with what turns later files into those of a crash just before the flush's
 * edit of the MANIFEST: two logs, and a table without a name. It cannot if a cut or a merge has come between.
 */
async function flush(
  member: Member,
  dataDir: string,
): Promise<(later: Files) => Files | undefined> {
  await (await member.state.backend.view()).release();
  const before = readFiles(dataDir);
  await member.state.backend.fence();
  return (later) => {
    const added = (matches: (path: string) => boolean): number =>
      pathsOf(later, matches).filter((path) => !before.has(path)).length;
    const isAlone =
      added(isTable) === 1 &&
      added(isEngineLog) === 1 &&
      added((path) => path.endsWith(".snap")) === 0 &&
      pathsOf(before, isTable).every((path) => later.has(path));
    const undone = [...before].filter(([path]) => isEngineLog(path) || isManifest(path));
    return isAlone ? new Map([...later, ...undone]) : undefined;
  };
}

/** Asks RocksDB which tables the sound files need. */
async function leftoversIn(files: Files, dir: string): Promise<string[]> {
  writeFiles(dir, files);
  const db = new RocksDB(join(dir, dirname(pathsOf(files, isManifest)[0] as string)), {
    readOnly: true,
  });
  await db.ready();
  const listing = String(await db.getProperty("rocksdb.sstables"));
  await db.close();
  return pathsOf(files, isTable).filter(
    (it) => !listing.includes(` ${Number.parseInt(basename(it), 10)}:`),
  );
}

/** The engine's files, by their names. */
function engineOf(files: Files): Files {
  const dir = dirname(pathsOf(files, isManifest)[0] as string);
  const paths = pathsOf(files, (it) => dirname(it) === dir && !/LO(G|CK)|quoin/.test(it));
  return new Map(paths.map((path) => [basename(path), files.get(path) as Buffer]));
}

/** Takes the steps before the import (src/storage/snapshot/DESIGN.md#installing-a-received-snapshot). */
async function beginInstall(
  dataDir: string,
  meta: BackendMeta,
  received: Files | Buffer,
): Promise<void> {
  const ports = memberPorts();
  const marker = { index: meta.appliedIndex, term: meta.appliedTerm, confState: meta.confState };
  const snapshotter = new Snapshotter(ports.disk, ports.logger, join(dataDir, "member", "snap"));
  await snapshotter.saveDatabase(marker.index, async (file, dir) => {
    if (Buffer.isBuffer(received)) {
      // A leader sends the file without its sha256.
      await file.write([received.subarray(0, -32)], 0);
      await seal(file);
      return "file";
    }
    mkdirSync(dir);
    for (const [name, bytes] of received) writeFileSync(join(dir, name), bytes);
    return "engine";
  });
  await snapshotter.save({
    data: Buffer.alloc(0),
    metadata: { ...marker, confState: meta.confState! },
  });
  const options = { ...ports, nowMs: () => 0, segmentBytes: walSegmentBytes };
  const { wal, contents } = await Wal.open(
    options,
    join(dataDir, "member", "wal"),
    (all) => all.at(-1)!,
  );
  await wal.saveSnapshot(marker, true);
  await wal.save({ ...contents.hardState, term: marker.term, commit: marker.index }, []);
  await wal.close();
}

async function save(member: Member, path: string): Promise<void> {
  const source = await member.reads.snapshot();
  writeFileSync(path, Buffer.concat(await Array.fromAsync(source.chunks())));
  await source.release();
}

async function restore(path: string, dataDir: string): Promise<void> {
  rmSync(dataDir, { recursive: true });
  const url = "http://127.0.0.1:1";
  await restoreSnapshot({
    ...memberPorts(),
    path,
    dataDir,
    name: "m1",
    initialClusterToken: "restored",
    initialCluster: `m1=${url}`,
    peerUrls: [url],
  });
}

/** Gives half of the directories the files that an installed snapshot and an archiver leave. */
async function renameEngine(dataDir: string, random: Random): Promise<void> {
  if (random.below(2) === 0) return;
  const disk = createDisk();
  const snapDir = join(dataDir, "member", "snap");
  renameSync(join(snapDir, "db"), await prepareEngineDir(disk, snapDir, index(1)));
  await swapEngineDir(disk, snapDir, index(1));
  await writePast(disk, snapDir, ["history"]);
  writeFileSync(join(snapDir, "quoin-hold-history"), "");
}
