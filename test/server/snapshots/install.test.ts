/** Tests replacing the engine with a received snapshot. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { mkdir, readdir, rm, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { Readable } from "node:stream";
import { test } from "node:test";
import { createGunzip } from "node:zlib";
import { until } from "../../../rigs/until.ts";
import type { RangeResult } from "../../../src/core/mvcc/index.ts";
import type { Message } from "../../../src/core/raft/index.ts";
import { type LeaseId, revision } from "../../../src/core/types.ts";
import { createClock, createDisk } from "../../../src/io/index.ts";
import type { Cancel, Engine } from "../../../src/ports/index.ts";
import { rpcpb } from "../../../src/proto/index.ts";
import type { Member, MemberPorts } from "../../../src/server/index.ts";
import { cloneRocksEngine, openRocksEngine } from "../../../src/storage/backend/index.ts";
import { answer, TestCluster } from "../cluster.ts";
import { get, put, tempDir } from "../rig.ts";

const settings = { snapshotCount: 20, snapshotCatchupEntries: 5 };

/** First byte of the keys under which an engine has revisions. */
const revisionKind = 0x6b;

const engines = async (dir: string, member: Member): Promise<string[]> =>
  (await readdir(join(dir, member.options.name, "member", "snap"))).filter((n) => /^db/.test(n));

function putLeased(member: Member, key: string, lease: bigint): Promise<unknown> {
  const request = rpcpb.newPutRequest({ key: Buffer.from(key), lease: lease as LeaseId });
  return answer((reply) => member.proposals.put(request, rpcpb.encodePutRequest(request), reply));
}

function remove(member: Member, key: string): Promise<unknown> {
  const request = rpcpb.newDeleteRangeRequest({ key: Buffer.from(key) });
  const encoded = rpcpb.encodeDeleteRangeRequest(request);
  return answer((reply) => member.proposals.deleteRange(request, encoded, reply));
}

/** What a member answers about keys, leases and the history above the last compaction. */
async function stateOf({ kv, reads, state }: Member) {
  const everything = { key: Buffer.of(0), rangeEnd: Buffer.of(0), serializable: true };
  const history = [];
  for (let at = kv.compactRevision + 1; at <= kv.revision; at++) {
    const request = rpcpb.newRangeRequest({ ...everything, revision: revision(at) });
    const { kvs } = await answer<RangeResult>((reply) => reads.range(request, reply));
    const rows = createHash("sha256");
    for (const encoded of kvs) rows.update(encoded);
    const { hash, compactRevision } = await reads.hashKv(at);
    history.push({ at, keys: kvs.length, rows: rows.digest("hex"), hash, compactRevision });
  }
  const leases = state.lessor.records().map((record) => ({
    ...record,
    keys: [...state.lessor.attached(record.id)].sort(),
  }));
  return { keyCount: kv.keyCount, history, leases: leases.sort((a, b) => (a.id < b.id ? -1 : 1)) };
}

/** Three members, of which `behind` needs a snapshot when it reconnects. */
async function withOneBehind(cluster: TestCluster, change: Partial<MemberPorts> = {}) {
  const members = await cluster.form(3);
  const leader = await until("a leader", () => members.find((m) => m.isLeader));
  // More than one read of the engine, and more than one piece of a snapshot.
  const old = "old".padEnd(2000);
  await Promise.all(Array.from({ length: 100 }, (_, i) => put(leader, `k${i}`, old)));
  const followers = members.filter((m) => m !== leader);
  const [first, third] = followers as [Member, Member];
  await until("the follower to be in step", () => first.kv.revision === leader.kv.revision);
  const numberOf = (m: Member): number => Number(m.options.name.slice(1));
  let behind = first;
  if (Object.keys(change).length > 0) {
    await cluster.stop(first);
    behind = await cluster.start(numberOf(first), [1, 2, 3], "new", change);
    await until("the follower to be back", () => behind.kv.revision === leader.kv.revision);
  }
  cluster.wires.cutOff.add(behind.id);
  for (let i = 0; i < 60; i++) await put(leader, "k0", `v${i}`);
  // After a restart, they have only the log since the last cut.
  for (const m of [leader, third]) await cluster.stop(m);
  const others: Member[] = [];
  for (const m of [leader, third]) others.push(await cluster.start(numberOf(m), [1, 2, 3], "new"));
  const back = (): boolean => cluster.wires.cutOff.delete(behind.id);
  return { behind, others, back };
}

test("a snapshot that nobody reads on does not hold up the install of another state", async () => {
  await using dir = await tempDir();
  await using cluster = new TestCluster(dir.path, settings);
  const { behind, back } = await withOneBehind(cluster);
  const source = await behind.reads.snapshot();
  const chunks = source.chunks()[Symbol.asyncIterator]();
  const file = [(await chunks.next()).value as Uint8Array];
  const revision = behind.kv.revision;
  assert.equal(source.isReplaced(), false);
  back();
  await until("the new state", () => behind.kv.revision > revision);
  await until("the last put", async () => (await get(behind, "k0", true)) === "v59");
  assert.equal(source.isReplaced(), true);
  assert.equal((await engines(dir.path, behind)).length, 2);
  for (let next = await chunks.next(); !next.done; next = await chunks.next()) {
    file.push(next.value);
  }
  const hash = file.pop() as Uint8Array;
  const sum = createHash("sha256");
  for (const chunk of file) sum.update(chunk);
  assert.deepEqual(Buffer.from(hash), sum.digest());
  assert.equal(source.facts().revision, revision);
  await source.release();
  await until("the old engine to go", async () => (await engines(dir.path, behind)).length === 1);
});

test("a full disk holds an install up, and the old state is served until there is space", async () => {
  await using dir = await tempDir();
  await using cluster = new TestCluster(dir.path, settings);
  const disk = createDisk();
  let free = 1000;
  let asked = 0;
  const freeBytes = async (): Promise<number> => {
    asked++;
    return free;
  };
  const { behind, back } = await withOneBehind(cluster, { disk: { ...disk, freeBytes } });
  const revision = behind.kv.revision;
  back();
  await until("the disk to be looked at", () => asked > 0);
  assert.match((await get(behind, "k0", true)) ?? "", /^old/);
  assert.equal(behind.kv.revision, revision);
  free = Number.MAX_SAFE_INTEGER;
  await until("the new state", () => behind.kv.revision > revision);
  await until("the last put", async () => (await get(behind, "k0", true)) === "v59");
});

test("a snapshot that comes during an install is refused where it would take that one's space", async () => {
  await using dir = await tempDir();
  await using cluster = new TestCluster(dir.path, settings);
  cluster.wires.hasEtcdsSnapshots = true;
  const disk = createDisk();
  let goOn = (): void => undefined;
  const held = new Promise<void>((resolve) => {
    goOn = resolve;
  });
  let importing = false;
  const openEngine = async (path: string): Promise<Engine> => {
    importing = /db\.[0-9a-f]+$/.test(path);
    if (importing) await held;
    return await openRocksEngine(path);
  };
  // Enough space for the new engine, but not for another file of that size.
  const freeBytes = async (snap: string): Promise<number> => {
    const [name] = (await readdir(snap)).filter((n) => n.endsWith(".snap.db"));
    const bytes = name === undefined ? 0 : (await stat(join(snap, name))).size;
    return 2 ** 24 + 2 * bytes;
  };
  const change = { openEngine, disk: { ...disk, freeBytes } };
  const { behind, back } = await withOneBehind(cluster, change);
  back();
  await until("an import", () => importing);
  const message = {
    from: 5n,
    snapshot: { data: new Uint8Array(0), metadata: { index: 1e6 } },
  } as unknown as Message;
  const next = behind.receiveSnapshot(message, Readable.from([Buffer.from("the next")]));
  const refusal = await next.catch((error: Error) => error.message);
  goOn();
  await until("the last put", async () => (await get(behind, "k0", true)) === "v59");
  assert.match(refusal ?? "taken", /no space/);
});

test("an install that runs out of space leaves nothing, and the next start takes it up", async () => {
  await using dir = await tempDir();
  await using cluster = new TestCluster(dir.path, settings);
  cluster.wires.hasEtcdsSnapshots = true;
  let failed = 0;
  const openEngine = async (path: string): Promise<Engine> => {
    const engine = await openRocksEngine(path);
    if (!/db\.[0-9a-f]+$/.test(path)) return engine;
    engine.write = async () => {
      failed++;
      throw Object.assign(new Error("no space left on device"), { code: "ENOSPC" });
    };
    return engine;
  };
  const { behind, others, back } = await withOneBehind(cluster, { openEngine });
  back();
  await until("an import to fail", async () => {
    return failed > 0 && (await engines(dir.path, behind)).join() === "db";
  });
  assert.match((await get(behind, "k0", true)) ?? "", /^old/);
  await cluster.stop(behind);
  const number = Number(behind.options.name.slice(1));
  // There is no space for both states, so the old one is deleted.
  const disk = createDisk();
  const freeBytes = async (snap: string): Promise<number> =>
    (await disk.exists(join(snap, "db"))) ? 1000 : Number.MAX_SAFE_INTEGER;
  const change = { disk: { ...disk, freeBytes } };
  const again = await cluster.start(number, [1, 2, 3], "new", change);
  await until("the last put", async () => (await get(again, "k0", true)) === "v59");
  assert.equal((await engines(dir.path, again)).length, 1);
  await until("to be in step", () => again.kv.revision === others[0]?.kv.revision);
});

test("an import that runs out of space once is begun anew, and the state is whole", async () => {
  await using dir = await tempDir();
  await using cluster = new TestCluster(dir.path, settings);
  cluster.wires.hasEtcdsSnapshots = true;
  let imports = 0;
  const openEngine = async (path: string): Promise<Engine> => {
    const engine = await openRocksEngine(path);
    if (!/db\.[0-9a-f]+$/.test(path) || ++imports > 1) return engine;
    engine.write = async () => {
      throw Object.assign(new Error("no space left on device"), { code: "ENOSPC" });
    };
    return engine;
  };
  const clock = createClock();
  // Skip the 5 s wait for space.
  const after = (ms: number, f: () => void): Cancel => clock.after(ms === 5000 ? 0 : ms, f);
  const change = { openEngine, clock: { ...clock, after } };
  const { behind, others, back } = await withOneBehind(cluster, change);
  back();
  await until("the last put", async () => (await get(behind, "k0", true)) === "v59");
  assert.ok(imports > 1);
  await until("to be in step", () => behind.kv.revision === others[0]?.kv.revision);
  assert.deepEqual(await stateOf(behind), await stateOf(others[0] as Member));
});

for (const sender of ["Quoin's", "etcd's"]) {
  test(`${sender} installed state is what a restart reads from its engine, without reading that`, async () => {
    await using dir = await tempDir();
    // A compaction that is half done for as long as this test takes.
    const compaction = { batch: 5, sleepMs: 3_600_000 };
    await using cluster = new TestCluster(dir.path, { ...settings, compaction });
    cluster.wires.hasEtcdsSnapshots = sender === "etcd's";
    const scans: string[] = [];
    const openEngine = async (path: string): Promise<Engine> => {
      const engine = await openRocksEngine(path);
      const snapshot = engine.snapshot.bind(engine);
      engine.snapshot = () => {
        const pinned = snapshot();
        const scan = pinned.scan.bind(pinned);
        pinned.scan = (range) => {
          if (range.gte[0] === revisionKind) scans.push(path);
          return scan(range);
        };
        return pinned;
      };
      return engine;
    };
    const { behind, others, back } = await withOneBehind(cluster, { openEngine });
    const leader = await until("a leader", () => others.find((m) => m.isLeader));
    for (const id of [7n, 8n] as LeaseId[]) {
      await answer((reply) => leader.proposals.leaseGrant(id, 3600, reply));
    }
    for (let i = 0; i < 20; i++) await putLeased(leader, `k${i}`, i % 2 === 0 ? 7n : 8n);
    await put(leader, "k2", "no lease any more");
    const at = await put(leader, "k4", "again");
    await remove(leader, "k6");
    await answer((reply) => leader.proposals.compact(at - 10, false, reply));
    await remove(leader, "k8");
    scans.length = 0;
    back();
    await until("to be in step", () => behind.kv.revision === leader.kv.revision);
    assert.deepEqual(scans, []);
    const installed = await stateOf(behind);
    assert.deepEqual(installed, await stateOf(leader));
    assert.deepEqual(
      installed.leases.map((l) => l.keys.length),
      [6, 10],
    );
    await cluster.stop(behind);
    const again = await cluster.start(Number(behind.options.name.slice(1)), [1, 2, 3], "new");
    await until("to be in step again", () => again.kv.revision === leader.kv.revision);
    assert.deepEqual(await stateOf(again), installed);
  });
}

test("Quoin's snapshot is loaded while it arrives, and the next start finishes its install", async () => {
  await using dir = await tempDir();
  await using cluster = new TestCluster(dir.path, settings);
  const cloned: string[] = [];
  const cloneEngine = async (from: string): Promise<void> => {
    cloned.push(from);
    throw Object.assign(new Error("no space left on device"), { code: "ENOSPC" });
  };
  const { behind, others, back } = await withOneBehind(cluster, { cloneEngine });
  back();
  const received = await until("the install", () => cloned[0]);
  assert.ok((await readdir(received)).some((name) => name.endsWith(".sst")));
  assert.match((await get(behind, "k0", true)) ?? "", /^old/);
  await cluster.stop(behind);
  const again = await cluster.start(Number(behind.options.name.slice(1)), [1, 2, 3], "new");
  await until("to be in step", () => again.kv.revision === others[0]?.kv.revision);
  assert.deepEqual(await stateOf(again), await stateOf(others[0] as Member));
  assert.deepEqual(
    (await readdir(dirname(received))).filter((name) => name.includes(".snap.db")),
    [],
  );
});

test("a member keeps its ID if the snapshot has an older record", async () => {
  await using dir = await tempDir();
  await using cluster = new TestCluster(dir.path, settings);
  const { behind, back } = await withOneBehind(cluster);
  const identity = { ...behind.state.backend.meta.identity!, id: "newer", index: 10_000 };
  behind.state.backend.setMeta({ identity });
  back();
  await until("the last put", async () => (await get(behind, "k0", true)) === "v59");
  const source = await behind.reads.snapshot();
  await source.release();
  assert.equal(source.id, "newer");
});

test("a member keeps its label key if the snapshot has none", async () => {
  await using dir = await tempDir();
  await using cluster = new TestCluster(dir.path, settings);
  const { behind, back } = await withOneBehind(cluster);
  const identity = { ...behind.state.backend.meta.identity!, labelKey: "own" };
  behind.state.backend.setMeta({ identity });
  back();
  await until("the last put", async () => (await get(behind, "k0", true)) === "v59");
  assert.equal(behind.state.backend.meta.identity?.labelKey, "own");
});

test("an install leaves the files of another transfer alone", async () => {
  await using dir = await tempDir();
  await using cluster = new TestCluster(dir.path, settings);
  let loading = "";
  const cloneEngine = async (from: string, to: string): Promise<void> => {
    // A second transfer of the same snapshot has begun.
    loading = `${from}.engine.tmp`;
    await mkdir(loading);
    await cloneRocksEngine(from, to);
  };
  const { behind, back } = await withOneBehind(cluster, { cloneEngine });
  back();
  await until("the last put", async () => (await get(behind, "k0", true)) === "v59");
  const left = (await readdir(dirname(loading))).filter((name) => name.includes(".snap.db"));
  assert.deepEqual(left, [basename(loading)]);
});

test("boot() finds the state without CURRENT, and writes that file again", async () => {
  await using dir = await tempDir();
  await using cluster = new TestCluster(dir.path, settings);
  const { behind, back } = await withOneBehind(cluster);
  const revision = behind.kv.revision;
  back();
  await until("the new state", () => behind.kv.revision > revision);
  await until("the old engine to go", async () => (await engines(dir.path, behind)).length === 1);
  await cluster.stop(behind);
  const snap = join(dir.path, behind.options.name, "member", "snap");
  await rm(join(snap, "CURRENT"));
  const number = Number(behind.options.name.slice(1));
  const again = await cluster.start(number, [1, 2, 3], "new");
  await until("the last put", async () => (await get(again, "k0", true)) === "v59");
  assert.ok((await readdir(snap)).includes("CURRENT"));
});

test("etcd's snapshot is refused if its database is ahead of its message", async () => {
  await using dir = await tempDir();
  await using cluster = new TestCluster(dir.path, settings);
  const [member] = (await cluster.form(1)) as [Member];
  const file = join(import.meta.dirname, "../../testdata/etcd-snapshots/etcd-3.5.db.gz");
  const receive = (index: number): Promise<void> => {
    const snapshot = { data: Buffer.from("{}"), metadata: { index } };
    return member.receiveSnapshot(
      { from: 5n, snapshot } as unknown as Message,
      createReadStream(file).pipe(createGunzip()),
    );
  };
  await assert.rejects(receive(5), /newer .*snapshot .*\b5/);
  await receive(1e6);
});
