// A map for entries that come and go by the thousand each second.

const setsPerCopyMin = 1024;

/**
 * When V8 rehashes a Map, the old table keeps its entries and points to the new one. Once one table is
 * in the old generation, that chain makes every later entry survive until a full collection. Copying
 * the map now and then breaks the chain.
 */
export class ChurnMap<K, V extends object> {
  #map = new Map<K, V>();
  #setsLeft = setsPerCopyMin;

  get size(): number {
    return this.#map.size;
  }

  get(key: K): V | undefined {
    return this.#map.get(key);
  }

  has(key: K): boolean {
    return this.#map.has(key);
  }

  set(key: K, value: V): void {
    if (--this.#setsLeft === 0) {
      this.#map = new Map(this.#map);
      this.#setsLeft = Math.max(setsPerCopyMin, 4 * this.#map.size);
    }
    this.#map.set(key, value);
  }

  delete(key: K): void {
    this.#map.delete(key);
  }

  /** In the order of insertion. Keys that are added or deleted meanwhile are left out. */
  *values(): Generator<V> {
    for (const key of [...this.#map.keys()]) {
      const value = this.#map.get(key);
      if (value !== undefined) yield value;
    }
  }
}
