// Checks that etcd's tools and server accept snapshots whose size is fixed before rows are read.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import {
  type Index,
  index,
  type LeaseId,
  revision,
  type Version,
} from "../../../src/core/types.ts";
import { createClock, createDisk } from "../../../src/io/index.ts";
import { mvccpb } from "../../../src/proto/index.ts";
import { Backend, openRocksEngine } from "../../../src/storage/backend/index.ts";
import { exportSnapshot, snapshotStatus } from "../../../src/storage/snapshot/index.ts";
import { type CheckedBolt, checkBolt } from "../../storage/snapshot/check-bolt.ts";
import { skipWithoutEtcd, startEtcd, temporaryFolder, tool } from "./real-etcd.ts";

const quiet = { debug() {}, info() {}, warn() {}, error() {}, child: () => quiet };
const disk = createDisk();
const faults = { hit: () => undefined };

/** A history from revision 2 on. Each revision is one put or one deletion. */
interface History {
  readonly keys: number;
  readonly puts: number;
  valueBytes(i: number): number;
  isDeletion(i: number): boolean;
}

const keyOf = (h: History, i: number): Buffer =>
  Buffer.from(`/registry/${String(i % h.keys).padStart(7, "0")}`);

/** Writes the history as a member does, and makes its snapshot in `file`. */
async function madeSnapshot(dir: string, h: History, file: string): Promise<CheckedBolt> {
  const engine = await openRocksEngine(path.join(dir, "engine"));
  const onFatal = (error: Error): void => assert.fail(error);
  const backend = await Backend.open({
    engine,
    clock: createClock(),
    faults,
    logger: quiet,
    onFatal,
  });
  const versions = new Map<number, { created: number; version: number }>();
  for (let i = 0; i < h.puts; i++) {
    const at = revision(i + 2);
    const key = keyOf(h, i);
    const before = versions.get(i % h.keys);
    if (h.isDeletion(i) && before !== undefined) {
      versions.delete(i % h.keys);
      backend.put(at, 0, true, mvccpb.encodeKeyValue({ ...tombstone, key }));
    } else {
      const { created, version } = before ?? { created: at, version: 0 };
      versions.set(i % h.keys, { created, version: version + 1 });
      const value = Buffer.alloc(h.valueBytes(i), `${i} `);
      const revisions = { createRevision: revision(created), modRevision: at };
      const more = { version: (version + 1) as Version, lease: 0n as LeaseId };
      backend.put(at, 0, false, mvccpb.encodeKeyValue({ key, value, ...revisions, ...more }));
    }
    backend.setMeta({ appliedIndex: index(i + 1), revision: at });
    backend.commit();
    if (backend.backpressure) await backend.relieved();
  }
  backend.setMeta({ appliedIndex: (h.puts + 1) as Index });
  backend.commit();
  const view = await backend.view();
  const snapshot = await exportSnapshot(view);
  const out = fs.openSync(file, "w");
  for await (const chunk of snapshot.chunks({ withSha256: true })) fs.writeSync(out, chunk);
  fs.closeSync(out);
  assert.equal(fs.statSync(file).size, snapshot.sizeBytes + 32, "as many bytes as announced");
  await view.release();
  await backend.close();
  const checked = checkBolt(fs.readFileSync(file).subarray(0, -32));
  assert.deepEqual(checked.problems, []);
  assert.equal(checked.rows.get("key"), h.puts);
  return checked;
}

const tombstone = {
  value: new Uint8Array(0),
  createRevision: revision(0),
  modRevision: revision(0),
  version: 0 as Version,
  lease: 0n as LeaseId,
};

const histories: Record<string, History> = {
  "100,000 keys of different sizes": {
    keys: 100_000,
    puts: 100_000,
    valueBytes: (i) => (i * 7919) % 1200,
    isDeletion: () => false,
  },
  "values larger than a leaf": {
    keys: 300,
    puts: 300,
    valueBytes: (i) => (i % 3 === 0 ? 10 : 60_000 + i * 1500),
    isDeletion: () => false,
  },
  "no key": { keys: 1, puts: 0, valueBytes: () => 0, isDeletion: () => false },
  "a tombstone for almost every key": {
    keys: 50_000,
    puts: 100_000,
    valueBytes: () => 20,
    isDeletion: (i) => i >= 50_000 && i % 100 !== 0,
  },
};

for (const [name, history] of Object.entries(histories)) {
  test(`a snapshot with ${name} is sound, and a real etcd goes on from it`, {
    skip: skipWithoutEtcd,
  }, async (t) => {
    const dir = temporaryFolder(t);
    const file = path.join(dir, "ours.db");
    const { free, pages } = await madeSnapshot(dir, history, file);
    assert.ok(free <= 4 + pages / 40, `${free} of ${pages} pages are free`);
    const status = JSON.parse(tool("etcdutl", ["snapshot", "status", file, "-w", "json"]));
    assert.deepEqual(await snapshotStatus(disk, file), status);
    assert.equal(status.totalSize, pages * 4096);

    const dataDir = path.join(dir, "restored");
    const [port] = await freePorts(1);
    const peerUrl = `http://127.0.0.1:${port}`;
    const cluster = [`--initial-cluster=m1=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`];
    tool("etcdutl", [
      "snapshot",
      "restore",
      file,
      `--data-dir=${dataDir}`,
      "--name=m1",
      ...cluster,
    ]);
    const etcd = await startEtcd(t, dataDir, { peerUrl });
    const count = (): number => {
      const fields = etcd.ctl("get", "", "--prefix", "--count-only", "-w", "fields");
      return Number(/"Count" : (\d+)/.exec(fields)?.[1]);
    };
    assert.equal(count(), status.totalKey);
    // New rows go to the last leaf; a compaction takes rows out of all of them.
    if (history.puts > 0) etcd.ctl("del", "/registry/0000001");
    for (let i = 0; i < 4; i++) etcd.ctl("put", `after${i}`, "x".repeat(i * 7000));
    const { revision: newest } = JSON.parse(etcd.ctl("get", "x", "-w", "json")).header;
    etcd.ctl("compact", "--physical", String(newest));
    const left = count();
    const saved = path.join(dir, "theirs.db");
    etcd.ctl("snapshot", "save", saved);
    await etcd.stop();
    const theirs = checkBolt(fs.readFileSync(saved).subarray(0, -32), false);
    assert.deepEqual(theirs.problems, [], "what etcd made of the pages");
    assert.equal(theirs.rows.get("key"), left);
  });
}
