/**
 * Keeps rows from compaction for watchers that are behind through no fault of their clients. Such a
 * watcher is "owed" its events (src/core/mvcc/DESIGN.md#watchers-that-a-compaction-spares).
 */
import type { Revision } from "../../types.ts";
import type { Pin } from "../types.ts";
import type { Watcher } from "./stream.ts";

interface PinnedStore {
  readonly compactRevision: () => number;
  /** Keeps what can be read at a revision from physical compaction. */
  readonly pin: (at: Revision) => Pin;
}

/** A watcher is owed until its stream's `takenBytes` or `nowMs` reach these values. */
interface Until {
  readonly bytes: number;
  readonly ms: number;
}

const forever: Until = { bytes: Number.POSITIVE_INFINITY, ms: Number.POSITIVE_INFINITY };

export class OwedWatchers {
  readonly #store: PinnedStore;
  readonly #until = new Map<Watcher, Until>();
  /** Pins the revision before the oldest event that they need. */
  #pin: Pin | undefined;

  constructor(store: PinnedStore) {
    this.#store = store;
  }

  /** The lowest revision that can be read for the watcher. */
  readableFrom(watcher: Watcher): number {
    const compacted = this.#store.compactRevision();
    const pinned = this.#until.has(watcher) ? this.#pin?.revision : undefined;
    return Math.min(compacted, pinned ?? compacted);
  }

  /** Owes the events from `revision` on, unless a compaction has taken them already. The first `until` stays. */
  add(watcher: Watcher, revision: number, until: Until = forever): void {
    const from = this.readableFrom(watcher);
    if (revision < from) return;
    this.#until.getOrInsert(watcher, until);
    const at = Math.max(revision - 1, from);
    if (this.#pin === undefined || at < this.#pin.revision) this.#pinAt(at);
  }

  /** The watcher has caught up. */
  delete(watcher: Watcher): void {
    this.#until.delete(watcher);
  }

  /** Advances the pin as watchers catch up. Waiting until none is owed could take forever. */
  advance(): void {
    if (this.#pin === undefined) return;
    let next = Number.POSITIVE_INFINITY;
    for (const [watcher, { bytes, ms }] of this.#until) {
      const { stream } = watcher;
      const isSlow =
        stream.full || stream.isUnread || stream.takenBytes >= bytes || stream.nowMs >= ms;
      if (watcher.state !== "unsynced" || isSlow) this.#until.delete(watcher);
      else next = Math.min(next, watcher.nextRevision);
      if (next - 1 <= this.#pin.revision) return;
    }
    if (this.#until.size > 0) this.#pinAt(next - 1);
    else this.clear();
  }

  clear(): void {
    this.#until.clear();
    this.#pin?.release();
    this.#pin = undefined;
  }

  #pinAt(revision: number): void {
    this.#pin?.release();
    this.#pin = this.#store.pin(revision as Revision);
  }
}
