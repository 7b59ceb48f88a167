// Stores the state machine's rows: a memory tier in front of an asynchronously written engine.

import type { Index, Revision } from "../../core/types.ts";
import { type Hit, pause, type Reclaim, type Row } from "../../ports/index.ts";
import { EngineDamage } from "./damage.ts";
import { kindRange, revKeyBytes, revRowKey, rowKey } from "./keys.ts";
import { decodeMeta } from "./meta.ts";
import { RowSizes } from "./row-sizes.ts";
import { MemoryTier } from "./tier.ts";
import {
  BackendError,
  type BackendMeta,
  type BackendOptions,
  type Logged,
  type RemovedRow,
  type RevRow,
  type RowId,
  type RowKind,
} from "./types.ts";
import { BackendView, scanKind } from "./view.ts";
import { WriteBehind } from "./write-behind.ts";

type PlainKind = Exclude<RowKind, "rev" | "meta">;

const defaultTierBytes = 256 * 1024 * 1024;
/** Rows per read from the engine. The first read is smaller, since their size is unknown. */
const fetchRows = 1024;
const firstFetchRows = 32;
/** Later reads are sized for about this many bytes. */
const fetchBytes = 4 * 1024 * 1024;
/** 8 MiB. A compaction reads the sizes of older rows. */
const sizedRowsMax = 2 ** 19;
/** How long `close` waits for a merge. */
const mergeGraceMs = 1000;

/**
 * A row is visible to `get` as soon as it is put, unless it is a tombstone. `commit` ends a unit, which
 * covers one or more applied entries. Units reach the engine whole and in order
 * (src/storage/backend/DESIGN.md#write-order). Returned values stay valid and may be kept.
 */
export class Backend {
  readonly #options: BackendOptions;
  readonly #tier: MemoryTier;
  readonly #writes: WriteBehind;
  readonly #putSizes = new RowSizes(sizedRowsMax);
  #meta: BackendMeta;
  #metaChanged = false;
  /** Ahead of `#meta.logicalBytes` until the next commit. */
  #logicalBytes: number;
  /** Ahead of `#meta.rows` until the next commit. Undefined while the count is unknown. */
  #rows: number | undefined;
  /** Views that are open or being opened. Each resolves at its release. */
  readonly #views = new Set<PromiseWithResolvers<void>>();
  #whenUnread: (() => void) | undefined;
  #isRetired = false;
  #isReclaiming = false;
  /** Since the backend was opened. */
  #deletedRows = 0;
  /** Size of the revision being written in parts. Left out of the meta until it is complete. */
  #unfinishedBytes = 0;
  #unfinishedRows = 0;
  /** Sequence number of the last row that was put without entering the tier. */
  #uncachedSeq = 0;
  #asleep: Promise<void> | undefined;
  /** Rows in the first read of a fetch. Fewer after large rows, because more of them tend to follow. */
  #firstRows = firstFetchRows;

  private constructor(options: BackendOptions, rows: readonly Row[]) {
    this.#options = options;
    this.#tier = new MemoryTier(options.tierBytesMax ?? defaultTierBytes, options.slabBytes);
    // The first unit deletes a revision that a crash left unfinished. Until then views skip it.
    this.#meta = whole(decodeMeta(rows));
    this.#logicalBytes = this.#meta.logicalBytes;
    this.#rows = this.#meta.rows;
    this.#writes = new WriteBehind(options, rows);
  }

  /** Reads meta; rejects with BackendError when a newer Quoin wrote the rows. */
  static async open(options: BackendOptions): Promise<Backend> {
    const rows: Row[] = [];
    for await (const chunk of options.engine.scan(kindRange("meta"))) {
      for (const [key, value] of chunk) rows.push([key.subarray(1), value]);
    }
    return new Backend(options, rows);
  }

  /** As of the last `setMeta`. */
  get meta(): BackendMeta {
    return this.#meta;
  }

  /** From now on, a unit reaches the engine only when the log has its entries. */
  writeAfter(logged: Logged): void {
    this.#writes.logged = logged;
  }

  /** Reads from memory only. On undefined, `prefetch` the row. */
  get(main: number, sub: number): Uint8Array | undefined {
    return this.#tier.get(main, sub);
  }

  /** Each revision is put once. Do not modify `bytes` afterwards: large values are not copied. */
  put(main: number, sub: number, tombstone: boolean, bytes: Uint8Array): void {
    const seq = this.#writes.nextSeq();
    // Only compaction reads a tombstone's row. Caching those of a large delete would slow it down.
    const isCached = !tombstone || main !== this.#meta.unfinished;
    const row = isCached
      ? this.#tier.put(main, sub, tombstone, bytes, seq)
      : { key: revRowKey(main, sub, true), value: bytes };
    if (!isCached) this.#uncachedSeq = seq;
    this.#writes.add({ kind: "put", key: row.key, value: row.value });
    this.#putSizes.add(main, sub, row.value.byteLength);
    const size = row.key.byteLength - 1 + row.value.byteLength;
    this.#logicalBytes += size;
    if (this.#rows !== undefined) this.#rows++;
    if (main !== this.#meta.unfinished) return;
    this.#unfinishedBytes += size;
    this.#unfinishedRows++;
  }

  /** Notes that the row's key has a later revision. */
  replaced(main: number, sub: number): void {
    this.#tier.replaced(main, sub);
  }

  /** Drops older replaced rows from memory, even if there is room for them. They stay on disk. */
  evictReplaced(): void {
    this.#tier.evictStale(this.#writes.writtenSeq);
  }

  /**
   * Compares the stored totals with those counted at startup, and throws EngineDamage if both differ.
   * The first release maintains only the bytes, so one total alone is corrected. No row may be put or
   * removed during the count.
   */
  counted(rows: number, bytes: number): void {
    if (rows === this.#rows && bytes === this.#logicalBytes) return;
    if (this.#rows !== undefined && rows !== this.#rows && bytes !== this.#logicalBytes) {
      throw new EngineDamage(
        `it holds ${rows} revisions with ${bytes} bytes, but has recorded ${this.#rows} with ${this.#logicalBytes}`,
      );
    }
    this.#rows = rows;
    this.#logicalBytes = bytes;
    this.#metaChanged = true;
    this.commit();
  }

  /**
   * Deletes rows for physical compaction, skipping those that do not exist. Call `commit` after the
   * promise resolves. Rows that are `known` are not read, and must not have been removed before.
   */
  async remove(rows: readonly RemovedRow[], known?: RowSizes): Promise<void> {
    for (let from = 0; from < rows.length; from += fetchRows) {
      const some = rows.slice(from, from + fetchRows);
      const sizes = await this.#sizes(some, known);
      for (let i = 0; i < some.length; i++) {
        const row = some[i] as RemovedRow;
        const { main, sub, tombstone } = row;
        const size = sizes[i];
        if (size === undefined) continue;
        this.#tier.remove(main, sub);
        this.#putSizes.remove(row);
        this.#writes.nextSeq();
        this.#writes.add({ kind: "delete", key: revRowKey(main, sub, tombstone) });
        this.#logicalBytes -= rowBytes(size, tombstone);
        if (this.#rows !== undefined) this.#rows--;
        this.#deletedRows++;
      }
    }
  }

  /** How many of these rows `remove` would read for their sizes, unless they are `known`. */
  unsized(rows: readonly RowId[]): number {
    return rows.reduce((count, row) => count + (this.#sizeInMemory(row) === undefined ? 1 : 0), 0);
  }

  /** By how much `remove` would lower `meta.logicalBytes`. */
  async bytesOf(rows: readonly RemovedRow[]): Promise<number> {
    const sizes = await this.#sizes(rows);
    return sizes.reduce<number>(
      (sum, size, i) =>
        sum + (size === undefined ? 0 : rowBytes(size, rows[i]?.tombstone === true)),
      0,
    );
  }

  /** The value is kept, not copied. */
  putRow(kind: PlainKind, key: Uint8Array, value: Uint8Array): void {
    this.#writes.nextSeq();
    this.#writes.add({ kind: "put", key: rowKey(kind, key), value });
  }

  deleteRow(kind: PlainKind, key: Uint8Array): void {
    this.#writes.nextSeq();
    this.#writes.add({ kind: "delete", key: rowKey(kind, key) });
  }

  /** Part of the unit that the next `commit` ends. */
  setMeta(change: Partial<Omit<BackendMeta, "logicalBytes" | "rows">>): void {
    this.#meta = { ...this.#meta, ...change };
    this.#metaChanged = true;
  }

  /**
   * Starts a revision that is too large for one unit. Until `endParts`, each `commit` writes a part
   * that views and restarts ignore. All rows put meanwhile must belong to revision `main`.
   */
  beginParts(main: Revision): void {
    this.#meta = { ...this.#meta, unfinished: main };
    this.#metaChanged = true;
  }

  /** The next `commit` completes the revision. */
  endParts(): void {
    this.#meta = whole(this.#meta);
    this.#metaChanged = true;
    this.#unfinishedBytes = 0;
    this.#unfinishedRows = 0;
  }

  /** Ends a unit and queues it for the engine. Never waits. */
  commit(): void {
    const logicalBytes = this.#logicalBytes - this.#unfinishedBytes;
    const rows = this.#rows === undefined ? undefined : this.#rows - this.#unfinishedRows;
    if (logicalBytes !== this.#meta.logicalBytes || rows !== this.#meta.rows) {
      this.#meta = { ...this.#meta, logicalBytes, rows };
    }
    const { faults } = this.#options;
    const before = faults.hit("beforeWritebackBuf");
    this.#writes.seal(this.#meta, this.#metaChanged);
    const after = faults.hit("afterWritebackBuf");
    if (typeof before === "object" || typeof after === "object") this.#sleep([before, after]);
    this.#metaChanged = false;
    this.#tier.evict(this.#writes.writtenSeq);
  }

  /** Set while a failpoint in `commit` sleeps. Reads and writes must wait for it. */
  get asleep(): Promise<void> | undefined {
    return this.#asleep;
  }

  #sleep(hits: readonly Hit[]): void {
    const asleep = Promise.all([this.#asleep, ...hits]).then(() => {
      if (this.#asleep === asleep) this.#asleep = undefined;
    });
    this.#asleep = asleep;
  }

  /**
   * Loads rows into memory. They stay for the event-loop turn in which this resolves, or longer
   * with `hold`. Stops once `bytesMax` are loaded, so the caller may have to ask for the rest.
   * Rejects if a row does not exist.
   */
  async prefetch(rows: readonly RowId[], bytesMax = Number.POSITIVE_INFINITY): Promise<void> {
    this.#tier.evict(this.#writes.writtenSeq);
    const release = this.#tier.hold();
    try {
      await this.#fetch(rows, bytesMax);
    } finally {
      release();
    }
  }

  async #fetch(rows: readonly RowId[], bytesMax: number): Promise<void> {
    this.#tier.beginPrefetch();
    const missing = rows.filter(({ main, sub }) => !this.#tier.has(main, sub));
    let bytes = 0;
    for (let from = 0; from < missing.length;) {
      const count = from === 0 ? this.#firstRows : rowsToFetch(from, bytes, bytesMax - bytes);
      const some = missing.slice(from, from + count);
      const keys = some.map(({ main, sub }) => revRowKey(main, sub, false));
      const values = await this.#options.engine.getMany(keys);
      for (let i = 0; i < some.length; i++) {
        const { main, sub } = some[i] as RowId;
        const value = values[i];
        if (value !== undefined) this.#tier.putFetched(main, sub, false, value);
        else if (!this.#tier.has(main, sub)) {
          throw new BackendError(
            `Revision ${main}_${sub} is in the key index but not in the database`,
          );
        }
        bytes += value?.byteLength ?? 0;
        if (missing.length > 1) {
          this.#firstRows = Math.min(firstFetchRows, rowsToFetch(from + i + 1, bytes));
        }
        if (bytes >= bytesMax) return;
      }
      from += some.length;
    }
  }

  /**
   * Keeps all rows fetched from now on in memory, even over budget, until the returned function is
   * called. For operations that may fetch more than once.
   */
  hold(): () => void {
    return this.#tier.hold();
  }

  /** True while dirty bytes exceed their limit or a failpoint sleeps. Applying must pause. */
  get backpressure(): boolean {
    return this.#asleep !== undefined || this.#writes.backpressure;
  }

  /** True from the dirty rows' limit until `relieved` resolves, which is at half of that limit. */
  get holdsBack(): boolean {
    return this.#writes.holdsBack;
  }

  /** The used share of the room for unwritten rows. Above 1, `backpressure` is on. */
  get dirtyShare(): number {
    return this.#writes.dirtyShare;
  }

  /** Resolves once `backpressure` is off. */
  relieved(): Promise<void> {
    return this.#asleep ?? this.#writes.relieved();
  }

  /**
   * Makes every committed unit durable and returns the durable applied index. See
   * src/storage/backend/DESIGN.md#the-fence.
   */
  async fence(): Promise<Index> {
    const meta = await this.#writes.drained();
    await this.#options.engine.flush();
    return meta.appliedIndex;
  }

  /** All rows of a kind in key order, as of the last `commit`. Not for `rev`. */
  async *scan(kind: Exclude<RowKind, "rev">): AsyncGenerator<readonly Row[]> {
    const view = await this.view();
    try {
      yield* view.scan(kind);
    } finally {
      await view.release();
    }
  }

  /** Like a view's `scanRev`. Everything committed before this call is among the rows. */
  async *scanRev(from: RowId, to?: RowId): AsyncGenerator<readonly RevRow[]> {
    const view = await this.view("bulk");
    try {
      yield* view.scanRev(from, to);
    } finally {
      await view.release();
    }
  }

  /**
   * Opens a view of at least everything committed before this call, with the matching meta. A "bulk"
   * view takes longer to open, and reads many rows faster.
   */
  async view(kind: "plain" | "bulk" = "plain"): Promise<BackendView> {
    const open = Promise.withResolvers<void>();
    this.#views.add(open);
    try {
      await this.#writes.drained();
      const { engine } = this.#options;
      const snapshot = kind === "bulk" ? await engine.bulkSnapshot() : engine.snapshot();
      try {
        const rows: Row[] = [];
        for await (const chunk of scanKind(snapshot, "meta")) rows.push(...chunk);
        return new BackendView(snapshot, decodeMeta(rows), {
          measures: this.#options.measures,
          isRetired: () => this.#isRetired,
          onReleased: () => this.#released(open),
        });
      } catch (error) {
        await snapshot.release();
        throw error;
      }
    } catch (error) {
      this.#released(open);
      throw error;
    }
  }

  /** Gauge: bytes not yet handed to the engine. */
  get dirtyBytes(): number {
    return this.#writes.dirtyBytes;
  }

  /** Gauge: bytes of the memory tier, dirty rows included. */
  get tierBytes(): number {
    return this.#tier.bytes;
  }

  /** Bytes the engine takes on disk. */
  sizeBytes(): Promise<number> {
    return this.#options.engine.sizeBytes();
  }

  get canReclaim(): boolean {
    return this.#options.engine.reclaim !== undefined;
  }

  /** Like `Engine.reclaim`, for the removals that are committed. May reject with NoRoomError. */
  async reclaim(kind: Reclaim["kind"]): Promise<boolean> {
    const request: Reclaim = {
      kind,
      range: kindRange("rev"),
      live: () => ({
        bytes: this.#logicalBytes,
        rows: this.#rows ?? 0,
        deletedRows: this.#deletedRows,
      }),
      readersGone: async () => {
        await Promise.all([this.#writes.drained(), ...Array.from(this.#views, (v) => v.promise)]);
      },
    };
    await this.#writes.drained();
    this.#isReclaiming = true;
    try {
      return (await this.#options.engine.reclaim?.(request)) ?? false;
    } finally {
      this.#isReclaiming = false;
    }
  }

  /**
   * Call when another backend replaces this one. Open views stay readable, and the engine is closed
   * after the last is released. `prefetch` may fail from now on.
   */
  async retire(): Promise<void> {
    this.#isRetired = true;
    await this.#writes.drained();
    if (this.#views.size > 0) {
      await new Promise<void>((resolve) => {
        this.#whenUnread = resolve;
      });
    }
    await this.#options.engine.close();
  }

  #released(view: PromiseWithResolvers<void>): void {
    this.#views.delete(view);
    view.resolve();
    if (this.#views.size === 0) this.#whenUnread?.();
  }

  /** Writes and flushes what is committed, then closes the engine. A long merge is left running. */
  async close(): Promise<void> {
    try {
      await this.#writes.drained();
      await this.#options.engine.flush();
    } finally {
      const { engine, clock } = this.#options;
      const closed = engine.close();
      await (this.#isReclaiming ? Promise.race([closed, pause(clock, mergeGraceMs)]) : closed);
    }
  }

  #sizeInMemory(row: RowId): number | undefined {
    return this.#putSizes.of(row) ?? this.#tier.get(row.main, row.sub)?.byteLength;
  }

  /** Bytes of the rows' values; undefined for rows that do not exist. */
  async #sizes(rows: readonly RemovedRow[], known?: RowSizes): Promise<(number | undefined)[]> {
    const sizes = rows.map((row) => known?.of(row) ?? this.#sizeInMemory(row));
    const missing = rows.flatMap((_, i) => (sizes[i] === undefined ? [i] : []));
    if (this.#writes.writtenSeq < this.#uncachedSeq) await this.#writes.drained(this.#uncachedSeq);
    let bytes = 0;
    let from = 0;
    do {
      const some = missing.slice(from, from + rowsToFetch(from, bytes));
      const keys = some.map((i) => {
        const row = rows[i] as RemovedRow;
        return revRowKey(row.main, row.sub, row.tombstone);
      });
      const values = await this.#options.engine.getMany(keys);
      some.forEach((i, n) => {
        sizes[i] = values[n]?.byteLength;
        bytes += sizes[i] ?? 0;
      });
      from += some.length;
    } while (from < missing.length);
    return sizes;
  }
}

const rowBytes = (valueBytes: number, tombstone: boolean): number =>
  valueBytes + revKeyBytes - 1 + (tombstone ? 1 : 0);

/** How many rows to read next, after `rows` rows with `bytes` bytes, if `wanted` more bytes will do. */
function rowsToFetch(rows: number, bytes: number, wanted = fetchBytes): number {
  if (rows === 0) return firstFetchRows;
  return Math.min(fetchRows, Math.ceil((Math.min(wanted, fetchBytes) * rows) / bytes));
}

const whole = ({ unfinished: _, ...meta }: BackendMeta): BackendMeta => meta;
