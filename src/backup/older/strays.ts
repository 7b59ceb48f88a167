/**
 * A backup is a stray if it belongs to no history although there may have been one. Without an ID,
 * it may be of an emptied cluster that has kept its lineage. Does no I/O.
 */

import { shortHash } from "../object-keys.ts";
import type { Manifest } from "../types.ts";

/** What a backup without a history adds to the parents of its restore. */
export function strayMarksOf({ origin, key, quoinVersion }: Manifest): string[] {
  // Since 0.4, a backup lacks these ends only if the Job could not list the storage.
  const isStray = origin ? origin.others?.length !== 0 : quoinVersion !== "0.1.0";
  return isStray ? [`stray-${shortHash(key)}`] : [];
}

/** The parents that prove descent. After a stray backup, a lineage does not. */
export const provingIn = (parents: readonly string[]): readonly string[] =>
  parents.some((id) => id.startsWith("stray-"))
    ? parents.filter((id) => !id.startsWith("backup-"))
    : parents;
