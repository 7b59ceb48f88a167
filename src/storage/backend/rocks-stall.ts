// Ends the wait for a merge that has no room (src/storage/backend/DESIGN.md#freeing-space).

import type RocksDB from "rocksdb-native";
import { count, MergeStuck } from "./rocks-space.ts";

const pollMs = 1000;
/** RocksDB tries a merge again each second, but only if it failed for lack of space. */
const failuresMax = 5;

/**
 * With 20 unmerged tables RocksDB lets a flush wait for a merge, and with 36 a write. If that merge has no
 * room, the call waits for ever and reports nothing. This rejects instead, while the call stays pending.
 */
export async function failIfMergeLacksRoom<T>(
  db: RocksDB,
  call: Promise<T>,
  onFailedMerge: () => Promise<void>,
): Promise<T> {
  const stuck = Promise.withResolvers<never>();
  let errorsAtFirst: number | undefined;
  const poll = async (): Promise<void> => {
    const errors = await count(db, "background-errors");
    errorsAtFirst ??= errors;
    if (errors - errorsAtFirst >= failuresMax) stuck.reject(new MergeStuck());
    else if (errors > errorsAtFirst) await onFailedMerge();
  };
  // A poll fails only once the engine is closed, which ends the call too.
  const timer = setInterval(() => void poll().catch(() => undefined), pollMs).unref();
  try {
    return await Promise.race([call, stuck.promise]);
  } finally {
    clearInterval(timer);
  }
}
