/**
 * Decides for a standby whether a history has its source's data, if the IDs cannot decide that.
 * Does no I/O.
 * Terms: src/backup/graph/DESIGN.md#terms
 */

import type { ArchivedHistory } from "../../archive/index.ts";
import type { Manifest } from "../../types.ts";
import { ancestryOf } from "../logs.ts";
import { lineageRefOf, parentRefsOf, refsProvingDescent } from "../parents.ts";

/** `base` is the standby's. `followed` has the followed history and its parents. */
export function sharesAncestryWithoutId(
  history: ArchivedHistory,
  base: Manifest,
  followed: readonly string[],
  all: readonly ArchivedHistory[],
): boolean {
  const parents = history.origin?.parents;
  if (parents === undefined) {
    // An older release records no parents. Its history counts as related, unless its cluster has
    // started empty.
    const [first] = history.bases;
    if (first === undefined || history.record?.cause !== "Replaced") return true;
    // An entry raises the revision by one at most, so a higher revision was restored.
    return first.manifest.revision > first.index + 1;
  }
  // A backup that names only its lineage may be from before the archive began.
  if (refsProvingDescent(parents).at(-1) === lineageRefOf(base)) return true;
  const known = refsProvingDescent([...followed, ...parentRefsOf(base)]);
  return refsProvingDescent(ancestryOf(history, all)).some((id) => known.includes(id));
}
