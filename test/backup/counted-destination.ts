// An in-memory storage that counts requests as a bucket with versions would get them.

import { isInRange } from "../../src/backup/object-keys.ts";
import type { ListingRange, StoredObject } from "../../src/backup/types.ts";
import { MemoryDestination } from "./memory-destination.ts";

const pageKeys = 1000;

export interface Requests {
  lists: number;
  reads: number;
}

/** A listing costs a request for each thousand objects and delete markers that it passes. */
export class CountedDestination extends MemoryDestination {
  override isVersioned = true;
  override nowMs = 1;
  #requests: Requests = { lists: 0, reads: 0 };

  async requestsOf(work: () => Promise<unknown>): Promise<Requests> {
    this.#requests = { lists: 0, reads: 0 };
    await work();
    return { ...this.#requests };
  }

  override read(key: string, version?: string): AsyncIterable<Uint8Array> {
    this.#requests.reads++;
    return super.read(key, version);
  }

  override readSmall(key: string, maxBytes: number): Promise<Uint8Array | undefined> {
    this.#requests.reads++;
    return super.readSmall(key, maxBytes);
  }

  override list(prefix: string, range: ListingRange = {}): AsyncIterable<StoredObject> {
    this.#countPages(prefix, range);
    return super.list(prefix, range);
  }

  override folders(prefix: string): Promise<string[]> {
    this.#countPages(prefix, { isShallow: true });
    return super.folders(prefix);
  }

  /** A bucket knows no end of a range. It goes on to the first object beyond it. */
  #countPages(prefix: string, { before, ...range }: ListingRange): void {
    const isPassed = (key: string): boolean =>
      key.startsWith(prefix) && isInRange(key, prefix, range);
    const live = [...this.objects.keys()].filter(isPassed);
    const end = live.filter((key) => before !== undefined && key >= before).sort()[0];
    const passed = [...live, ...[...this.hidden.keys()].filter(isPassed)].filter(
      (key) => end === undefined || key <= end,
    );
    this.#requests.lists += Math.max(1, Math.ceil(passed.length / pageKeys));
  }
}
