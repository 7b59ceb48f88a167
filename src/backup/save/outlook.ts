/** Tells after a save what a restore would now do, so that bad news does not wait for the disaster. Does no I/O. */

import type { ArchiveContents } from "../archive/index.ts";
import { ambiguityIn } from "../choice/choose.ts";
import { type Line, linesIn } from "../choice/lines.ts";
import { newestOf } from "../choice/sentences.ts";
import type { Manifest } from "../types.ts";

export interface Outlook {
  readonly warning?: string;
  readonly remark?: string;
}

const besideParent =
  "This cluster is a restored copy, and a restore now takes its data. If its parent still serves, give the copy a name of its own, and delete its backups under this one.";
const fromAnotherName =
  "This cluster was restored. If its parent has another name in this storage, a restore of that name refuses to choose until the parent stores again.";

export function outlookOf(before: ArchiveContents, manifest: Manifest): Outlook {
  const { key, sizeBytes } = manifest;
  const objects = {
    key,
    artifact: { key, sizeBytes, modifiedMs: 0 },
    isHidden: false,
    records: [],
  };
  const added = { ...objects, kind: "manifest", manifest, isForeign: false } as const;
  const contents = { ...before, backups: [...before.backups, added] };
  const ambiguity = ambiguityIn(contents);
  if (ambiguity !== undefined) return { warning: ambiguity };
  const lines = linesIn(contents);
  const own = lines.find(({ backups }) => backups.includes(manifest));
  const isKept = (it: Line): boolean =>
    it !== own && it.backups.length > 0 && !own?.replaces?.includes(it.id);
  const other = lines.findLast(isKept);
  if (own === undefined) return {};
  const isFirst = lines.length === 1 && own.backups.length === 1;
  if (isFirst && manifest.origin?.identity?.parents) return { remark: fromAnotherName };
  if (other === undefined) return {};
  const kept = `Retention leaves the other backups of this name until you delete them: ${newestOf(other)}.`;
  if (own.replaces?.length) return { remark: kept };
  if (own.parent !== undefined) return { remark: `${besideParent} ${kept}` };
  return {
    warning:
      "This cluster lacks the data that was saved before, as after an emptied disk or a folder that was put back. " +
      `A restore now takes this cluster's data. ${kept}`,
  };
}
