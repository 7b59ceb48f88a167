/**
 * A backup is a stray if it belongs to no history although there may have been one. Without an ID,
 * it may be of an emptied cluster that has kept its lineage. Does no I/O.
 */

import { backupParentOf } from "../archive/index.ts";
import { shortHash } from "../object-keys.ts";
import type { Manifest } from "../types.ts";

/** The parents of a cluster that is restored from this backup, nearest first. */
export function pastOf(backup: Manifest): string[] {
  const { archive, origin, key, quoinVersion } = backup;
  // Since 0.4, a backup lacks these ends only if the Job could not list the storage.
  const isStray = origin ? origin.others?.length !== 0 : quoinVersion !== "0.1.0";
  const stray = isStray ? [`stray-${shortHash(key)}`] : [];
  const own = archive?.histories.length ? archive.histories : [...stray, backupParentOf(backup)];
  return [...new Set([...own, ...(origin?.parents ?? [])])];
}

/** The parents that prove descent. After a stray backup, a lineage does not. */
export const provingIn = (parents: readonly string[]): readonly string[] =>
  parents.some((id) => id.startsWith("stray-"))
    ? parents.filter((id) => !id.startsWith("backup-"))
    : parents;
