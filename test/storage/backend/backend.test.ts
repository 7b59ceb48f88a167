import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type Index,
  index,
  type MemberId,
  type Revision,
  revision,
  type Term,
} from "../../../src/core/types.ts";
import type { Clock } from "../../../src/ports/index.ts";
import {
  Backend,
  type BackendOptions,
  isEngineDamage,
  type RevRow,
} from "../../../src/storage/backend/index.ts";
import { MemoryEngine } from "../memory-engine.ts";

const quiet = { debug() {}, info() {}, warn() {}, error() {}, child: () => quiet };

/** A clock whose timers the test fires. */
class ManualClock implements Clock {
  due: (() => void)[] = [];
  nowMs = (): number => 0;
  wallMs = (): number => 0;
  after(_ms: number, f: () => void): () => void {
    this.due.push(f);
    return () => {
      this.due = this.due.filter((g) => g !== f);
    };
  }
  soon(f: () => void): void {
    setImmediate(f);
  }
}

async function open(more: Partial<BackendOptions> = {}) {
  const engine = (more.engine as MemoryEngine | undefined) ?? new MemoryEngine();
  const clock = new ManualClock();
  const fatal: Error[] = [];
  const backend = await Backend.open({
    engine,
    clock,
    faults: { hit: () => undefined },
    logger: quiet,
    onFatal: (error) => fatal.push(error),
    ...more,
  });
  return { engine, clock, fatal, backend };
}

const bytes = (text: string): Uint8Array => Buffer.from(text);
const text = (value: Uint8Array | undefined): string | undefined =>
  value && Buffer.from(value).toString();

async function revisions(rows: AsyncIterable<readonly RevRow[]>): Promise<string[]> {
  const all: string[] = [];
  for await (const chunk of rows) {
    for (const r of chunk) all.push(`${r.main}_${r.sub}${r.tombstone ? "t" : ""}=${text(r.value)}`);
  }
  return all;
}

test("Backend.get sees a row at once, and after a restart by prefetch", async () => {
  const { backend, engine } = await open();
  backend.put(2, 0, false, bytes("a"));
  assert.equal(text(backend.get(2, 0)), "a");
  assert.equal(backend.get(2, 1), undefined);
  backend.setMeta({ appliedIndex: 5 as Index, revision: 2 as Revision });
  backend.commit();
  assert.equal(await backend.fence(), 5);

  const again = (await open({ engine })).backend;
  assert.equal(again.get(2, 0), undefined);
  await again.prefetch([{ main: 2, sub: 0 }]);
  assert.equal(text(again.get(2, 0)), "a");
  assert.equal(again.meta.appliedIndex, 5);
  assert.equal(again.meta.revision, 2);
  await assert.rejects(again.prefetch([{ main: 3, sub: 0 }]), { name: "BackendError" });
});

test("Backend.meta of a new engine is that of an empty store", async () => {
  const { backend } = await open();
  assert.deepEqual(backend.meta, {
    appliedIndex: 0,
    appliedTerm: 0,
    confState: undefined,
    revision: 1,
    scheduledCompactRevision: 0,
    finishedCompactRevision: 0,
    logicalBytes: 0,
    rows: 0,
  });
});

test("Backend keeps meta whole across a restart", async () => {
  const { backend, engine } = await open();
  const meta = {
    appliedIndex: (2 ** 40) as Index,
    appliedTerm: 7 as Term,
    confState: {
      voters: [0xfedcba9876543210n, 1n] as MemberId[],
      learners: [0x8000000000000001n] as MemberId[],
      votersOutgoing: [],
      learnersNext: [],
      autoLeave: false,
    },
    revision: 99 as Revision,
    scheduledCompactRevision: 50 as Revision,
    finishedCompactRevision: 40 as Revision,
  };
  backend.setMeta(meta);
  backend.commit();
  await backend.fence();
  assert.deepEqual((await open({ engine })).backend.meta, { ...meta, logicalBytes: 0, rows: 0 });
});

test("Backend writes only whole units, and joins those that wait into one batch", async () => {
  const { backend, engine, clock } = await open();
  backend.put(2, 0, false, bytes("a"));
  backend.setMeta({ appliedIndex: 1 as Index });
  backend.commit();
  backend.put(3, 0, false, bytes("b"));
  backend.setMeta({ appliedIndex: 2 as Index });
  backend.commit();
  backend.put(4, 0, false, bytes("not committed"));
  backend.setMeta({ appliedIndex: 3 as Index });
  assert.equal(engine.batches, 0);
  assert.equal(clock.due.length, 1);
  for (const f of clock.due.splice(0)) f();
  assert.equal(await backend.fence(), 2);
  assert.equal((await open({ engine })).backend.meta.appliedIndex, 2);
  assert.equal(engine.batches, 1);
  assert.deepEqual(await revisions(backend.scanRev({ main: 0, sub: 0 })), ["2_0=a", "3_0=b"]);
  backend.commit();
  assert.deepEqual(await revisions(backend.scanRev({ main: 3, sub: 0 }, { main: 5, sub: 0 })), [
    "3_0=b",
    "4_0=not committed",
  ]);
});

test("Backend never has rows without their meta after a crash", async () => {
  for (let lost = 0; lost <= 6; lost++) {
    const { backend, engine } = await open({ batchBytes: 1 });
    for (let i = 1; i <= 6; i++) {
      backend.put(i + 1, 0, false, bytes(`v${i}`));
      backend.setMeta({ appliedIndex: i as Index, revision: (i + 1) as Revision });
      backend.commit();
      if (i === 2) await backend.fence();
    }
    await backend.view();
    engine.crash(lost);
    const again = (await open({ engine })).backend;
    const rows = await revisions(again.scanRev({ main: 0, sub: 0 }));
    assert.equal(again.meta.appliedIndex, Math.max(2, 6 - lost));
    assert.equal(rows.length, again.meta.appliedIndex);
    assert.equal(again.meta.revision, again.meta.appliedIndex + 1);
  }
});

test("Backend.view pins rows and meta together", async () => {
  const { backend } = await open();
  backend.put(2, 0, false, bytes("a"));
  backend.putRow("lease", bytes("12345678"), bytes("l"));
  backend.setMeta({ appliedIndex: 1 as Index });
  backend.commit();
  const view = await backend.view();
  backend.put(3, 0, true, bytes("b"));
  backend.deleteRow("lease", bytes("12345678"));
  backend.setMeta({ appliedIndex: 2 as Index });
  backend.commit();
  await backend.fence();
  assert.equal(view.meta.appliedIndex, 1);
  assert.deepEqual(await revisions(view.scanRev({ main: 0, sub: 0 })), ["2_0=a"]);
  const leases = [];
  for await (const chunk of view.scan("lease")) leases.push(...chunk);
  assert.deepEqual(
    leases.map(([k, v]) => `${text(k)}=${text(v)}`),
    ["12345678=l"],
  );
  await view.release();
  for await (const chunk of backend.scan("lease")) assert.fail(`${chunk.length} leases`);
  assert.deepEqual(await revisions(backend.scanRev({ main: 3, sub: 0 })), ["3_0t=b"]);
});

test("Backend.remove deletes rows from memory and engine and counts their bytes off", async () => {
  const { backend, engine } = await open();
  backend.put(2, 0, false, bytes("abc"));
  backend.put(3, 0, true, bytes("k"));
  backend.commit();
  assert.equal(backend.meta.logicalBytes, 17 + 3 + 18 + 1);
  assert.equal(backend.meta.rows, 2);
  await backend.fence();
  const again = (await open({ engine })).backend;
  await again.remove([
    { main: 2, sub: 0, tombstone: false },
    { main: 3, sub: 0, tombstone: true },
    { main: 9, sub: 0, tombstone: false },
  ]);
  again.commit();
  assert.equal(again.meta.logicalBytes, 0);
  assert.equal(again.meta.rows, 0);
  assert.deepEqual(await revisions(again.scanRev({ main: 0, sub: 0 })), []);
});

test("Backend.counted corrects the row count after an older version wrote", async () => {
  const { backend, engine } = await open();
  backend.put(2, 0, false, bytes("abc"));
  backend.commit();
  await backend.fence();
  await engine.write([{ kind: "delete", key: bytes("zquoin_rows") }]);

  const again = (await open({ engine })).backend;
  assert.equal(again.meta.rows, undefined);
  again.put(3, 0, false, bytes("d"));
  again.commit();
  assert.equal((await again.view()).meta.rows, undefined);
  again.counted(2, 17 + 3 + 17 + 1);
  const { batches } = engine;
  assert.equal((await again.view()).meta.rows, 2);
  assert.equal(engine.batches, batches + 1);
  again.counted(2, 17 + 3 + 17 + 1);
  await again.view();
  assert.equal(engine.batches, batches + 1, "nothing to mend");
});

test("Backend.counted refuses an engine that has lost or gained rows", async () => {
  const { backend, engine } = await open();
  backend.put(2, 0, false, bytes("abc"));
  backend.put(3, 0, false, bytes("d"));
  backend.commit();
  await backend.fence();
  const again = (await open({ engine })).backend;
  assert.throws(() => again.counted(1, 17 + 3), isEngineDamage);
  assert.throws(() => again.counted(3, 17 + 3 + 17 + 1 + 17), isEngineDamage);
  assert.equal((await again.view()).meta.rows, 2, "the record stays for the next start");
});

test("Backend holds back while too much is dirty, and never evicts dirty rows", async () => {
  const engine = new MemoryEngine();
  let openGate = (): void => {};
  engine.gate = new Promise((resolve) => {
    openGate = resolve;
  });
  const { backend } = await open({ engine, dirtyBytesMax: 1_000_000, tierBytesMax: 300_000 });
  for (let i = 0; i < 1500; i++) {
    backend.put(i + 2, 0, false, Buffer.alloc(1000, i));
    backend.commit();
  }
  assert.equal(backend.backpressure, true);
  for (let i = 0; i < 1500; i++) assert.equal(backend.get(i + 2, 0)?.[999], i & 255);
  const relieved = backend.relieved();
  openGate();
  await relieved;
  assert.equal(backend.backpressure, false);
  await backend.fence();
  assert.equal(backend.dirtyBytes, 0);
  for (let i = 0; i < 40; i++) backend.commit();
  await backend.prefetch([]);
  assert.ok(backend.tierBytes < 1_000_000, `${backend.tierBytes}`);
});

test("Backend holds applying back until half of its dirty rows are written", async () => {
  const { backend, engine } = await open({ dirtyBytesMax: 10_000, batchBytes: 1 });
  const first = Promise.withResolvers<void>();
  engine.gate = first.promise;
  const add = (main: number): void => {
    backend.put(main, 0, false, Buffer.alloc(3000));
    backend.commit();
  };
  add(2);
  const written = backend.fence();
  for (const main of [3, 4, 5]) add(main);
  const relieved = backend.relieved();
  await new Promise(setImmediate);
  const rest = Promise.withResolvers<void>();
  engine.gate = rest.promise;
  first.resolve();
  await written;
  assert.deepEqual([backend.backpressure, backend.holdsBack], [false, true]);
  rest.resolve();
  await relieved;
  assert.equal(backend.holdsBack, false);
});

test("Backend keeps prefetched rows long enough, however small its budget", async () => {
  const engine = new MemoryEngine();
  const first = await open({ engine });
  for (let i = 0; i < 2000; i++) first.backend.put(i + 2, 0, false, Buffer.alloc(1000, i));
  first.backend.commit();
  await first.backend.fence();
  const { backend } = await open({ engine, tierBytesMax: 1 });
  const rows = (from: number) =>
    Array.from({ length: 500 }, (_, i) => ({ main: from + i, sub: 0 }));
  await backend.prefetch(rows(2));
  await backend.prefetch(rows(1002));
  for (const { main, sub } of [...rows(2), ...rows(1002)]) {
    assert.equal(backend.get(main, sub)?.[0], (main - 2) & 255);
  }
});

test("Backend stops once a write has failed", async () => {
  const { backend, engine, fatal } = await open();
  engine.failure = new Error("disk full");
  backend.put(2, 0, false, bytes("a"));
  backend.commit();
  await assert.rejects(backend.fence(), /disk full/);
  await assert.rejects(backend.view(), /disk full/);
  assert.deepEqual(
    fatal.map((e) => e.message),
    ["disk full"],
  );
});

test("Backend.open refuses rows of a newer format", async () => {
  const { backend, engine } = await open();
  backend.setMeta({ appliedIndex: 1 as Index });
  backend.commit();
  await backend.fence();
  for await (const chunk of engine.scan({ gte: Buffer.from("z"), lt: Buffer.from("{") })) {
    const row = chunk.find(([key]) => text(key)?.endsWith("quoin_format"));
    assert.ok(row);
    await engine.write([{ kind: "put", key: row[0], value: Buffer.from([200]) }]);
  }
  await assert.rejects(open({ engine }), /newer Quoin.*format 200/);
});

test("Backend.beginParts: a revision in parts counts once it is whole, for views and after a crash", async () => {
  const main = revision(9);
  for (const lost of [0, 1, 2]) {
    const engine = new MemoryEngine();
    const { backend } = await open({ engine });
    backend.put(8, 0, false, bytes("before"));
    backend.setMeta({ revision: revision(8), appliedIndex: index(3) });
    backend.commit();
    await backend.fence();
    const before = backend.meta;
    backend.beginParts(main);
    for (let sub = 0; sub < 6; sub++) {
      backend.put(main, sub, false, bytes(`${sub}`));
      // Compaction commits whenever it has removed something.
      if (sub % 2 === 1) {
        backend.commit();
        const view = await backend.view();
        assert.deepEqual(await revisions(view.scanRev({ main: 0, sub: 0 })), ["8_0=before"]);
        assert.deepEqual(await revisions(view.scanRev({ main: 9, sub: 0 })), []);
        let rows = 0;
        for await (const chunk of view.scan("rev")) rows += chunk.length;
        assert.equal(rows, 1);
        assert.equal(view.meta.logicalBytes, before.logicalBytes);
        assert.equal(view.meta.rows, 1);
        await view.release();
      }
    }
    engine.crash(lost);
    const again = (await open({ engine })).backend;
    assert.deepEqual(again.meta, before);
    assert.deepEqual(await revisions(again.scanRev({ main: 0, sub: 0 })), ["8_0=before"]);
    // Write the revision again with fewer rows. No row of the first attempt may remain.
    again.beginParts(main);
    again.put(main, 0, false, bytes("again"));
    again.commit();
    again.endParts();
    again.put(main, 1, false, bytes("end"));
    again.setMeta({ revision: main, appliedIndex: index(4) });
    again.commit();
    await again.fence();
    const last = (await open({ engine })).backend;
    assert.deepEqual(await revisions(last.scanRev({ main: 0, sub: 0 })), [
      "8_0=before",
      "9_0=again",
      "9_1=end",
    ]);
    const size = "beforeagainend".length + 3 * 17;
    const { meta } = last;
    assert.deepEqual([meta.revision, meta.logicalBytes, meta.rows], [9, size, 3]);
  }
});

test("Backend.remove deletes a tombstone of a revision in parts that the engine lacks so far", async () => {
  const { backend } = await open();
  const main = revision(9);
  backend.beginParts(main);
  backend.put(main, 0, true, bytes("gone"));
  backend.endParts();
  backend.setMeta({ revision: main });
  const removed = backend.remove([{ main, sub: 0, tombstone: true }]);
  backend.commit();
  await removed;
  backend.commit();
  assert.deepEqual(await revisions(backend.scanRev({ main: 0, sub: 0 })), []);
  assert.equal(backend.meta.logicalBytes, 0);
});

test("Backend.prefetch reads few rows beyond its limit of bytes", async () => {
  for (const [size, count] of [
    [1 << 20, 64],
    [100_000, 400],
  ] as const) {
    const { backend: first, engine } = await open();
    const value = Buffer.alloc(size);
    let rows = Array.from({ length: count }, (_, i) => ({ main: i + 2, sub: 0 }));
    for (const { main } of rows) first.put(main, 0, false, value);
    first.commit();
    await first.fence();
    const { backend } = await open({ engine });
    const getMany = engine.getMany.bind(engine);
    let read = 0;
    engine.getMany = (keys) => {
      read += keys.length;
      return getMany(keys);
    };
    while (rows.length > 0) {
      await backend.prefetch(rows, 4 << 20);
      rows = rows.filter(({ main }) => backend.get(main, 0) === undefined);
    }
    // The very first read knows no size, and takes 32 rows.
    assert.ok(read <= count + 32, `read ${read} rows for ${count}`);
  }
});

test("Backend.remove reads no row that was put since the start, and removes it only once", async () => {
  const { backend, engine } = await open({ tierBytesMax: 1 << 20 });
  const rows = Array.from({ length: 40 }, (_, i) => ({ main: 2, sub: i, tombstone: false }));
  for (const { main, sub } of rows) backend.put(main, sub, false, Buffer.alloc(200 + 5000 * sub));
  backend.commit();
  await backend.fence();
  backend.commit();
  assert.equal(backend.get(2, 0), undefined);
  const getMany = engine.getMany.bind(engine);
  let read = 0;
  engine.getMany = (keys) => {
    read += keys.length;
    return getMany(keys);
  };
  for (const expectedReads of [0, rows.length]) {
    await backend.remove(rows);
    backend.commit();
    await backend.fence();
    assert.deepEqual([read, backend.meta.logicalBytes, backend.meta.rows], [expectedReads, 0, 0]);
  }
});
