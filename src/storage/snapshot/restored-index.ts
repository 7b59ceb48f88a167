// Builds the key index during a restore, so that the first boot reads no rows.

import { checkpointOf, decodeKeyValue, History } from "../../core/mvcc/index.ts";
import type { Revision } from "../../core/types.ts";
import type { Disk } from "../../ports/index.ts";
import type { BackendMeta } from "../backend/index.ts";
import { crc32c } from "../wal/index.ts";
import { indexPathOf, writeIndex } from "./index-file.ts";

/** The index is given up when the process uses this share of its memory. */
const memoryShareMax = 0.75;
const rowsBetweenChecks = 4096;

/** Also catches the rows that would fail the first boot, with or without an index. */
export class RestoredIndex {
  readonly #memoryBytes: number;
  #history: History | undefined = new History();

  /** 0 means no limit. */
  constructor(memoryBytes = process.constrainedMemory()) {
    this.#memoryBytes = memoryBytes || Number.POSITIVE_INFINITY;
  }

  /** Undefined if the index was given up. */
  get history(): History | undefined {
    return this.#history;
  }

  /** Like History's `add`. */
  add(main: Revision, sub: number, tombstone: boolean, encoded: Uint8Array): void {
    const isDue = this.#history !== undefined && this.#history.rowCount % rowsBetweenChecks === 0;
    if (isDue && process.memoryUsage.rss() > memoryShareMax * this.#memoryBytes) {
      this.#history = undefined;
    }
    try {
      if (this.#history === undefined) decodeKeyValue(encoded);
      else this.#history.add(main, sub, tombstone, encoded);
    } catch (cause) {
      throw new RangeError("a row is not a KeyValue", { cause });
    }
  }

  /** Writes a durable checkpoint for the engine in `dir`. Resolves to false if the index was given up. */
  async save(disk: Disk, dir: string, meta: BackendMeta, signal?: AbortSignal): Promise<boolean> {
    if (this.#history === undefined) return false;
    await saveHistory(disk, dir, this.#history, meta, signal);
    return true;
  }
}

/** Writes a durable checkpoint of exactly the rows that the closed engine in `dir` has. */
export async function saveHistory(
  disk: Disk,
  dir: string,
  history: History,
  meta: BackendMeta,
  signal?: AbortSignal,
): Promise<void> {
  const file = await disk.open(indexPathOf(dir), { create: true });
  await writeIndex(file, checkpointOf(history, meta.revision, meta.finishedCompactRevision), {
    crc32c,
    rows: history.rowCount,
    keysOfTurn: Number.POSITIVE_INFINITY,
    nextTurn: async () => signal?.throwIfAborted(),
  }).finally(() => file.close());
  await disk.syncDir(dir);
}
