// The Engine port in memory and virtual time.

import { fromLatin1, toLatin1 } from "../../../src/lib/bytes/bytes.ts";
import type { Engine, EngineSnapshot, Row, ScanRange, WriteOp } from "../../../src/ports/index.ts";
import type { SimRandom } from "../random.ts";
import type { Actor, World } from "../world.ts";

type Rows = Map<string, Uint8Array>;

/** What the engine has on disk; outlives the process. A crash drops a suffix of the batches. */
export class EngineFiles {
  #flushed: Rows = new Map();
  /** Batches since the last flush, oldest first. */
  #batches: (readonly WriteOp[])[] = [];

  /** A table has rotted, so every read fails its checksum. */
  isCorrupt = false;

  copy(): EngineFiles {
    const copy = new EngineFiles();
    copy.#flushed = this.load();
    return copy;
  }

  add(ops: readonly WriteOp[]): void {
    this.#batches.push(ops);
  }

  get count(): number {
    return this.#batches.length;
  }

  get unflushedBytes(): number {
    return this.#batches.reduce((sum, ops) => sum + bytesOf(ops), 0);
  }

  flush(count: number): void {
    for (const ops of this.#batches.splice(0, count)) applyOps(this.#flushed, ops);
  }

  crash(random: SimRandom): void {
    this.#batches.length = random.below(this.#batches.length + 1);
  }

  load(): Rows {
    const rows = new Map(this.#flushed);
    for (const ops of this.#batches) applyOps(rows, ops);
    return rows;
  }
}

export interface SimSnapshot extends EngineSnapshot {
  /** The lengths of each row's key and value. Like the sizes of files, they need no read. */
  lengths(): [number, number][];
}

/** Mean times of the engine, microseconds. */
export interface EngineTimes {
  writeUs: number;
  flushUs: number;
  readUs: number;
}

export const calmEngine: EngineTimes = { writeUs: 50, flushUs: 500, readUs: 20 };

/** The troubles of the engines on one machine. They may be changed at any time. */
export interface EngineFaults {
  /** Writes and flushes do not complete before this virtual time. */
  writesStallUntilUs: number;
  readsStallUntilUs: number;
  /** The next call of this kind fails with EIO. */
  failNext: "write" | "flush" | "read" | undefined;
  /** Takes space on the disk. Returns false if the disk is full. */
  readonly take: (bytes: number) => boolean;
  /** Called when a call is delayed, or fails because of `failNext`. */
  readonly onTrouble: (trouble: "stall" | "failure" | "close waits") => void;
}

export const calmEngineFaults = (): EngineFaults => ({
  writesStallUntilUs: 0,
  readsStallUntilUs: 0,
  failNext: undefined,
  take: () => true,
  onTrouble: () => undefined,
});

/** The engine itself or one of its snapshots. */
interface Session {
  isClosed: boolean;
}

/**
 * Batches become durable in order. A flush guarantees it, and a crash may keep unflushed ones.
 *
 * With `faults`, the engine is also as strict as RocksDB (engine.test.ts compares them). Closing
 * waits for open iterators, a closed engine rejects calls, and a failed write fails all later ones.
 */
export class SimEngine implements Engine {
  readonly #world: World;
  readonly #actor: Actor;
  readonly #files: EngineFiles;
  readonly #times: EngineTimes;
  readonly #faults: EngineFaults | undefined;
  readonly #random: SimRandom;
  readonly #rows: Rows;
  readonly #session: Session = { isClosed: false };
  #sorted: string[] | undefined;
  #writing = false;
  #writeError: Error | undefined;
  #iterators = 0;
  readonly #whenUnread: (() => void)[] = [];

  constructor(
    world: World,
    actor: Actor,
    files: EngineFiles,
    times: EngineTimes = calmEngine,
    faults?: EngineFaults,
  ) {
    this.#world = world;
    this.#actor = actor;
    this.#files = files;
    this.#times = times;
    this.#faults = faults;
    this.#random = world.random.fork(`engine/${actor.name}/${actor.generation}`);
    this.#rows = files.load();
  }

  async write(ops: readonly WriteOp[]): Promise<void> {
    if (this.#writing) throw new Error("the engine takes one batch at a time");
    this.#checkOpen(this.#session);
    this.#writing = true;
    const copy = ops.map(copyOp);
    await this.#wait("engine write", this.#times.writeUs, this.#faults?.writesStallUntilUs);
    this.#writing = false;
    this.#checkWritable("write", bytesOf(copy));
    this.#files.add(copy);
    applyOps(this.#rows, copy);
    this.#sorted = undefined;
  }

  async flush(): Promise<void> {
    this.#checkOpen(this.#session);
    const { count, unflushedBytes } = this.#files;
    await this.#wait("engine flush", this.#times.flushUs, this.#faults?.writesStallUntilUs);
    this.#checkWritable("flush", unflushedBytes);
    this.#files.flush(Math.min(count, this.#files.count));
  }

  getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return this.#getMany(this.#session, this.#rows, keys);
  }

  scan(range: ScanRange): AsyncIterable<readonly Row[]> {
    this.#sorted ??= [...this.#rows.keys()].sort();
    // A scan does not see later writes.
    return this.#scan(this.#session, new Map(this.#rows), this.#sorted, range);
  }

  snapshot(): SimSnapshot {
    this.#checkOpen(this.#session);
    const session: Session = { isClosed: false };
    const rows = new Map(this.#rows);
    let sorted: string[] | undefined;
    return {
      getMany: (keys) => this.#getMany(session, rows, keys),
      scan: (range) => {
        sorted ??= [...rows.keys()].sort();
        return this.#scan(session, rows, sorted, range);
      },
      lengths: () => Array.from(rows, ([key, value]) => [key.length, value.length]),
      release: () => {
        session.isClosed = true;
        return Promise.resolve();
      },
    };
  }

  /** Takes as long as a flush, so that the snapshot may hold later batches. It promises no durability. */
  async bulkSnapshot(): Promise<SimSnapshot> {
    this.#checkOpen(this.#session);
    await this.#wait("engine bulk snapshot", this.#times.flushUs);
    return this.snapshot();
  }

  async sizeBytes(): Promise<number> {
    this.#checkOpen(this.#session);
    let bytes = 0;
    for (const [key, value] of this.#rows) bytes += key.length + value.length;
    return bytes;
  }

  async close(): Promise<void> {
    this.#session.isClosed = true;
    if (this.#faults !== undefined && this.#iterators > 0) {
      this.#faults.onTrouble("close waits");
      await new Promise<void>((resolve) => this.#whenUnread.push(resolve));
    }
    await this.#wait("engine close", this.#times.flushUs);
    if (this.#writeError === undefined) this.#files.flush(this.#files.count);
  }

  async #getMany(
    session: Session,
    rows: Rows,
    keys: readonly Uint8Array[],
  ): Promise<(Uint8Array | undefined)[]> {
    if (keys.length > 0) this.#checkOpen(session);
    const values = keys.map((k) => rows.get(toLatin1(k)));
    await this.#wait("engine read", this.#times.readUs, this.#faults?.readsStallUntilUs);
    if (keys.length > 0) this.#checkReadable();
    return values;
  }

  async *#scan(session: Session, rows: Rows, sorted: readonly string[], range: ScanRange) {
    this.#checkOpen(session);
    const from = toLatin1(range.gte);
    const to = toLatin1(range.lt);
    const keys = sorted.filter((k) => k >= from && k < to);
    if (range.reverse) keys.reverse();
    const chunk = range.chunkRows ?? 512;
    const isPassing = this.#faults !== undefined && range.passing === true;
    this.#iterators++;
    try {
      for (let i = 0; i < keys.length; i += chunk) {
        await this.#wait("engine scan", this.#times.readUs, this.#faults?.readsStallUntilUs);
        this.#checkReadable();
        const part: Row[] = keys.slice(i, i + chunk).map((k) => {
          const value = rows.get(k) as Uint8Array;
          return [fromLatin1(k), isPassing ? new Uint8Array(value) : value];
        });
        yield part;
        // A caller that has kept one of these values now has wrong bytes.
        if (isPassing) for (const [, value] of part) value.fill(0xdd);
      }
    } finally {
      if (--this.#iterators === 0) for (const resolve of this.#whenUnread.splice(0)) resolve();
    }
  }

  #checkOpen(session: Session): void {
    if (this.#faults === undefined) return;
    if (session.isClosed || this.#session.isClosed) throw new Error("RocksDB session is closed");
  }

  #checkReadable(): void {
    if (this.#files.isCorrupt) throw engineError("Corruption: block checksum mismatch");
    if (this.#fails("read")) throw engineError("IO error: Input/output error");
  }

  #checkWritable(call: "write" | "flush", bytes: number): void {
    if (this.#writeError !== undefined) throw this.#writeError;
    if (this.#fails(call)) this.#writeError = engineError("IO error: Input/output error");
    else if (this.#faults?.take(bytes) === false) {
      this.#writeError = engineError("IO error: No space left on device");
    }
    if (this.#writeError !== undefined) throw this.#writeError;
  }

  #fails(call: "write" | "flush" | "read"): boolean {
    if (this.#faults?.failNext !== call) return false;
    this.#faults.failNext = undefined;
    this.#faults.onTrouble("failure");
    return true;
  }

  #wait(label: string, meanUs: number, stallUntilUs = 0): Promise<void> {
    const stallUs = Math.max(0, stallUntilUs - this.#world.nowUs);
    if (stallUs > 0) this.#faults?.onTrouble("stall");
    return new Promise((resolve) => {
      this.#world.after(stallUs + 1 + this.#random.geometric(meanUs), this.#actor, label, resolve);
    });
  }
}

/** The binding reports EIO for every failure of the disk, also for a full one. */
const engineError = (message: string): Error => Object.assign(new Error(message), { code: "EIO" });

const bytesOf = (ops: readonly WriteOp[]): number =>
  ops.reduce((sum, op) => sum + (op.kind === "put" ? op.key.length + op.value.length : 32), 0);

function applyOps(rows: Rows, ops: readonly WriteOp[]): void {
  for (const op of ops) {
    if (op.kind === "put") rows.set(toLatin1(op.key), op.value);
    else if (op.kind === "delete") rows.delete(toLatin1(op.key));
    else {
      const from = toLatin1(op.from);
      const to = toLatin1(op.to);
      for (const key of rows.keys()) if (key >= from && key < to) rows.delete(key);
    }
  }
}

/** Not `slice`, which does not copy a Buffer. */
const copyOf = (bytes: Uint8Array): Uint8Array => new Uint8Array(bytes);

function copyOp(op: WriteOp): WriteOp {
  if (op.kind === "put") return { kind: "put", key: copyOf(op.key), value: copyOf(op.value) };
  if (op.kind === "delete") return { kind: "delete", key: copyOf(op.key) };
  return { kind: "deleteRange", from: copyOf(op.from), to: copyOf(op.to) };
}
