/** Tells a standby whether a history has its source's data, where no ID can tell. Does no I/O. */

import { type ArchivedHistory, ancestryOf, backupParentOf } from "../archive/index.ts";
import type { Manifest } from "../types.ts";
import { pastOf, provingIn } from "./strays.ts";

/** `manifest` is of the standby's base. `followed` has the followed history and its parents. */
export function isRelatedWithoutId(
  history: ArchivedHistory,
  manifest: Manifest,
  followed: readonly string[],
  all: readonly ArchivedHistory[],
): boolean {
  const parents = history.origin?.parents;
  if (parents === undefined) {
    // An older release names no parents, so only a cluster that began empty shows.
    const [first] = history.bases;
    if (first === undefined || history.record?.cause !== "Replaced") return true;
    // An entry raises the revision by one at most, so a higher revision was restored.
    return first.manifest.revision > first.index + 1;
  }
  // A backup that names only its lineage may be from before the archive began.
  if (provingIn(parents).at(-1) === backupParentOf(manifest)) return true;
  const known = provingIn([...followed, ...pastOf(manifest)]);
  return provingIn(ancestryOf(history, all)).some((id) => known.includes(id));
}
