// Reads rows from a snapshot of the engine, skipping a partly written revision.

import { assert } from "../../lib/assert.ts";
import type { EngineCopy, EngineScans, Row, ScanRange } from "../../ports/index.ts";
import { kindRange, revRange, revRow } from "./keys.ts";
import type { BackendMeta, BackendOptions, RevRow, RowId, RowKind } from "./types.ts";

interface ViewOwner {
  readonly measures: BackendOptions["measures"];
  readonly isRetired: () => boolean;
  readonly onReleased: () => void;
}

/** A consistent view of the rows and meta at one applied index. The caller must release it. */
export class BackendView {
  readonly meta: BackendMeta;
  readonly #snapshot: EngineScans;
  readonly #owner: ViewOwner;
  #released = false;

  constructor(snapshot: EngineScans, meta: BackendMeta, owner: ViewOwner) {
    this.#snapshot = snapshot;
    this.#owner = owner;
    this.meta = meta;
    if (owner.measures !== undefined) owner.measures.openViews++;
  }

  /** True if the backend was replaced, and its engine stays open only for views. */
  get isRetired(): boolean {
    return this.#owner.isRetired();
  }

  /** Only a bulk view can have one. */
  copy(): EngineCopy | undefined {
    return this.#snapshot.copy?.();
  }

  /** `passing`: as in ScanRange. */
  scan(kind: RowKind, passing = false): AsyncIterable<readonly Row[]> {
    assert(!this.#released, "a view is read after its release");
    const { unfinished } = this.meta;
    const range =
      kind !== "rev" || !unfinished
        ? kindRange(kind)
        : revRange({ main: 0, sub: 0 }, { main: unfinished, sub: 0 });
    return scanRange(this.#snapshot, { ...range, passing });
  }

  /** Revisions in [from, to), ascending. A value is valid only until the next chunk is requested. */
  async *scanRev(from: RowId, to?: RowId): AsyncGenerator<readonly RevRow[]> {
    assert(!this.#released, "a view is read after its release");
    const { unfinished } = this.meta;
    const isBeyond = unfinished && (to === undefined || to.main > unfinished);
    const end = isBeyond ? { main: unfinished, sub: 0 } : to;
    if (end !== undefined && end.main < from.main) return;
    for await (const chunk of this.#snapshot.scan({ ...revRange(from, end), passing: true })) {
      yield chunk.map(([key, value]) => revRow(key, value));
    }
  }

  async release(): Promise<void> {
    if (this.#released) return;
    this.#released = true;
    const { measures, onReleased } = this.#owner;
    if (measures !== undefined) measures.openViews--;
    try {
      await this.#snapshot.release();
    } finally {
      onReleased();
    }
  }
}

/** Rows of a kind, their keys without the kind's byte. */
export const scanKind = (reads: EngineScans, kind: RowKind): AsyncGenerator<readonly Row[]> =>
  scanRange(reads, kindRange(kind));

async function* scanRange(reads: EngineScans, range: ScanRange): AsyncGenerator<readonly Row[]> {
  for await (const chunk of reads.scan(range)) {
    yield chunk.map(([key, value]): Row => [key.subarray(1), value]);
  }
}
