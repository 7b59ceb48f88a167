/**
 * Keeps parsed records within a process, so that a listing is not followed by a read of each.
 * Terms: src/backup/DESIGN.md#terms
 */

import type { Destination, HiddenObject, StoredObject } from "../types.ts";

interface CachedRecord {
  readonly object: StoredObject;
  readonly value: unknown;
}

/** By storage, folder and key. A folder has only records that were in its last listing. */
const caches = new WeakMap<Destination, Map<string, Map<string, CachedRecord>>>();

/** Calls `read` unless the listed object has been read before. `read` gives undefined if it is gone. */
export type CachedRead<T> = (
  object: HiddenObject,
  read: () => Promise<T | undefined>,
) => Promise<T | undefined>;

/**
 * `listed` has the keys of a new listing of `folder`, whose records are all parsed as `T`. An
 * object that was replaced or undeleted has another size or time, and is read again.
 */
export function cachedReads<T>(
  destination: Destination,
  folder: string,
  listed: ReadonlySet<string>,
): CachedRead<T> {
  const folders = caches.getOrInsert(destination, new Map());
  const records = folders.getOrInsert(folder, new Map());
  for (const key of records.keys()) if (!listed.has(key)) records.delete(key);
  return async (object, read) => {
    // Without a time, a replacement would not show. A hidden version needs a permission of its own.
    if (object.modifiedMs === 0 || object.version !== undefined) return await read();
    const cached = records.get(object.key);
    if (cached !== undefined && isSameObject(cached.object, object)) return cached.value as T;
    const value = await read();
    if (value !== undefined) records.set(object.key, { object, value });
    return value;
  };
}

export const isSameObject = (a: StoredObject, b: StoredObject): boolean =>
  a.key === b.key && a.sizeBytes === b.sizeBytes && a.modifiedMs === b.modifiedMs;

/** A disk can damage a record and keep its size and time. So a program that runs for long calls this now and then. */
export function forgetRecords(destination: Destination): void {
  caches.delete(destination);
}
